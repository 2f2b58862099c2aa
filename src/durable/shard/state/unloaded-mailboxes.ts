import type { StoredEntry } from '../../data/stored-entry.ts';
import { type ActorKey, keyOf, machineOf, uniqueName } from '../../messages/addresses.ts';
import { isBarrier } from '../../messages/operations.ts';

/** The entries of an actor that is not in memory. Their operations are read on demand. */
export interface UnloadedMailbox {
  readonly key: ActorKey;
  readonly sequences: number[];
  /** When the first entry was accepted, if that is a `start`. */
  readonly startMs: number | undefined;
  /** The sequence number of the last `start`, if there is one. */
  lastStart: number | undefined;
  /** Whether the last `start` or `stop` in the mailbox is a `stop`. */
  isStopped: boolean;
  /** Whether all entries can stay on disk for as long as the actor is paused. */
  canWait: boolean;
}

/** The mailboxes that wait for their actors to enter memory, by the unique names of those actors. */
export class UnloadedMailboxes {
  readonly #byName = new Map<string, UnloadedMailbox>();
  /** The machine that has waited longest for a load is first. */
  readonly #byMachine = new Map<string, Set<UnloadedMailbox>>();

  get size(): number {
    return this.#byName.size;
  }

  countOf(machine: string): number {
    return this.#byMachine.get(machine)?.size ?? 0;
  }

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  get(name: string): UnloadedMailbox | undefined {
    return this.#byName.get(name);
  }

  /** Yields the oldest first. */
  values(): IterableIterator<UnloadedMailbox> {
    return this.#byName.values();
  }

  entries(): IterableIterator<[name: string, mailbox: UnloadedMailbox]> {
    return this.#byName.entries();
  }

  /**
   * Yields the oldest of each machine in turn, so that the backlog of one machine does not hold up the others.
   * @param mayContinue Gets the number of a machine's mailboxes. If it returns false, the rest of them are left out.
   */
  *inTurn(mayContinue: (count: number) => boolean): IterableIterator<UnloadedMailbox> {
    const machines = new Map(
      Array.from(this.#byMachine.values(), (mailboxes) => [mailboxes, mailboxes.values()]),
    );
    while (machines.size > 0)
      for (const [mailboxes, rest] of machines) {
        const { done, value } = rest.next();
        if (done || !mayContinue(mailboxes.size)) machines.delete(mailboxes);
        else yield value;
      }
  }

  add({ operation, caller, acceptedMs = 0 }: StoredEntry, sequence: number): void {
    const { kind, machine } = operation;
    const canWait = kind !== 'start' && !isBarrier(operation) && (caller === undefined || kind === 'ask');
    const key = keyOf(operation);
    const name = uniqueName(key);
    const known = this.#byName.get(name);
    if (known !== undefined) {
      known.sequences.push(sequence);
      if (kind === 'start') known.lastStart = sequence;
      known.canWait &&= canWait;
      if (kind === 'start' || kind === 'stop') known.isStopped = kind === 'stop';
      return;
    }
    const startMs = kind === 'start' ? acceptedMs : undefined;
    const lastStart = kind === 'start' ? sequence : undefined;
    // An array that has grown by `push` reserves room for 16 more elements.
    const mailbox = { key, sequences: [sequence], startMs, lastStart, isStopped: kind === 'stop', canWait };
    this.#byName.set(name, mailbox);
    this.#byMachine.set(machine, (this.#byMachine.get(machine) ?? new Set()).add(mailbox));
  }

  delete(name: string): void {
    const mailbox = this.#byName.get(name);
    if (mailbox === undefined) return;
    const machine = machineOf(mailbox.key);
    const others = this.#byMachine.get(machine)!;
    this.#byName.delete(name);
    others.delete(mailbox);
    this.#byMachine.delete(machine);
    if (others.size > 0) this.#byMachine.set(machine, others);
  }
}
