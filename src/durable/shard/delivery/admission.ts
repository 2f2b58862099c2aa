import type { Received } from '../../../../actors/core/address.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import { keyOf, uniqueName } from '../../messages/addresses.ts';
import type { Submit, ToShard } from '../../messages/client-messages.ts';
import { keyPathOf, OPERATION, type Operation } from '../../messages/operations.ts';
import { SendWindow } from '../../messages/send-window.ts';
import type { ShardClock } from '../clock.ts';
import type { ExecutorLink, Executors } from '../executors/executors.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Streams } from '../responses/streams.ts';
import type { MailboxEntries } from '../state/mailbox-entries.ts';

/**
 * A message is handled in parts, between which other senders have their turn. The first operation for an actor also
 * reads all entries that are stored for it.
 */
const PART = { operationsMax: 64, entriesMax: 4096 };
/** A turn handles no further message after this long, because leases and heartbeats share its thread. */
const SLICE_MS = 10;
/** The messages of a client wait while the executors need longer than this for its earlier calls. */
const BEHIND_MS = 500;
/** A client is never held back for this few busy actors in all shards, because they leave room for its other calls. */
const FEW_ACTORS = 8;
/** An executor that has been silent for this long is blocked or lost. Waiting for it would hold up all others. */
const SILENCE_MS = 1000;

interface AdmissionOptions {
  readonly shards: number;
  readonly entries: MailboxEntries;
  readonly runner: Runner;
  readonly streams: Streams;
  readonly executors: Executors;
  readonly clock: ShardClock;
}

/** Decides when a shard handles the next message of a sender. Senders wait for the results, and so keep its pace. */
export class Admission {
  readonly #options: AdmissionOptions;
  /** The window from the shard to its executors. */
  readonly #window: SendWindow;
  readonly #reportedMs = new WeakMap<ExecutorLink, number>();
  /** The sessions that are ahead of the executors, each with the value of `#finished` at which it may no longer be. */
  readonly #held = new Map<number, { readonly finished: number; readonly cancel: Cancel }>();
  /** For each session, the last operation of a message that was marked as patient. */
  readonly #patientUpTo = new Map<number, number>();
  /** Increases with each mailbox entry that is finished. */
  #finished: number;
  #slice: { readonly untilMs: number; isOver: boolean } | undefined;
  #wasOver = false;

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.#window = new SendWindow(options.shards, BEHIND_MS);
    this.#finished = options.entries.last - options.entries.size;
  }

  /** Splits a message into the messages with little work that its sender could have sent instead. */
  partsOf(message: Received<ToShard>): Received<ToShard>[] {
    const { unloaded } = this.#options.entries;
    if (!('operations' in message)) return [message];
    const { first, operations } = message;
    if (operations.length <= PART.operationsMax && unloaded.size === 0) return [message];
    const parts: Received<ToShard>[] = [];
    let start = 0;
    let entries = 0;
    for (const [index, operation] of operations.entries()) {
      if (unloaded.size > 0)
        entries += unloaded.get(uniqueName(keyOf(OPERATION.decode(operation))))?.sequences.length ?? 0;
      const end = index + 1;
      if (end < operations.length && end - start < PART.operationsMax && entries < PART.entriesMax) continue;
      const acknowledgements = start > 0 && { received: [], awaiting: [] };
      parts.push({
        ...message,
        ...acknowledgements,
        first: first + start,
        operations: operations.slice(start, end),
      });
      start = end;
      entries = 0;
    }
    return parts.length === 0 ? [message] : parts;
  }

  /**
   * Returns whether a message may be handled now. If not, a later turn follows.
   * @param decoded Returns the operations of the message.
   */
  admits(message: ToShard, decoded: () => readonly Operation[]): boolean {
    const { clock } = this.#options;
    const nowMs = clock.now();
    this.#slice ??= { untilMs: nowMs + SLICE_MS, isOver: false };
    if (nowMs >= this.#slice.untilMs) {
      if (!this.#slice.isOver) clock.requestTurn();
      this.#slice.isOver = true;
      return false;
    }
    if (message.type !== 'submit' || message.operations.length === 0) return true;
    const { session, first, operations, isPatient } = message;
    if (isPatient) this.#patientUpTo.set(session, first + operations.length - 1);
    const held = this.#held.get(session);
    if (held !== undefined && this.#finished < held.finished) return false;
    held?.cancel();
    this.#held.delete(session);
    const excess = this.#excessOf(message, decoded, nowMs);
    if (excess <= 0) return true;
    const cancel = clock.after(BEHIND_MS, () => this.#held.delete(session));
    this.#held.set(session, { finished: this.#finished + excess, cancel });
    return false;
  }

  /**
   * Ends a turn by calling `resume`, which handles the messages that have waited. After a turn that ran out of time, new
   * messages wait too, so that they do not use up the next slice.
   */
  endTurn(resume: () => void): void {
    if (this.#wasOver) this.#slice = undefined;
    resume();
    this.#wasOver = this.#slice?.isOver === true;
    if (!this.#wasOver) this.#slice = undefined;
  }

  /** Called after the reports of an executor have been handled. */
  noteReported(link: ExecutorLink): void {
    const { entries, clock } = this.#options;
    const nowMs = clock.now();
    const finished = entries.last - entries.size;
    this.#window.noteFinished(finished - this.#finished, nowMs);
    this.#finished = finished;
    this.#reportedMs.set(link, nowMs);
    if (entries.size === 0) this.#patientUpTo.clear();
  }

  /**
   * Returns by how many entries a session is ahead of the executors. An entry counts only while its caller waits, because
   * mailboxes exist to store events for later. Executors serve their actors in turn, so a long mailbox delays only its own
   * callers, whereas holding back a session delays all its calls. The longest mailbox therefore does not count, and one
   * whose callers are patient counts as one entry. A start is acknowledged long before its actor ends, so further starts
   * also wait for the busy actors whose outputs the session awaits.
   */
  #excessOf({ session, isPatient }: Submit, decoded: () => readonly Operation[], nowMs: number): number {
    const { shards, entries, runner, executors, streams } = this.#options;
    const countMax = this.#window.countAt(nowMs);
    if (entries.size <= countMax) return 0;
    const patientUpTo = this.#patientUpTo.get(session) ?? 0;
    let actors = 0;
    let count = 0;
    let longest = 0;
    const hasStarts = decoded().some(({ kind }) => kind === 'start');
    for (const { key, name, mailbox } of runner.busy) {
      const { dispatched } = mailbox;
      const head = mailbox.at(0);
      const caller = head?.caller;
      // The entry of a call with an idempotency key does not name its session.
      const isCalled = caller?.session === session || (head && keyPathOf(head.operation));
      if (!isCalled && !(hasStarts && streams.awaitsOutput(session, name))) continue;
      const reportedMs = this.#reportedMs.get(executors.partitionOf(key).link!);
      if (reportedMs === undefined || nowMs - reportedMs >= SILENCE_MS) continue;
      const weight = (caller ? caller.operation <= patientUpTo : isPatient)
        ? Math.min(dispatched, 1)
        : dispatched;
      actors += 1;
      count += weight;
      longest = Math.max(longest, weight);
    }
    return actors * shards > FEW_ACTORS ? count - longest - countMax : 0;
  }
}
