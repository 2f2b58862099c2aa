import { SynodError } from '../../../actors/support/errors.ts';
import { describeActor } from '../client/outcomes.ts';
import type { WaitOptions } from '../client/types.ts';
import type { SavedMachine } from '../data/saved-machine.ts';
import { functionsIn } from '../data/step-event.ts';
import { fromStored } from '../data/stored-snapshot.ts';
import type { UserData } from '../data/user-data.ts';
import { neededCallsOf } from '../logic/steps/needed-calls.ts';
import type { StepsContext, StoredStep } from '../logic/steps/types.ts';
import { type ActorKey, uniqueName } from '../messages/addresses.ts';
import type { PackedDescription } from '../messages/inquiries.ts';
import type { ActorFinder } from './actor-reader.ts';

/** The callees of a wide caller share one read of its snapshot. This many callers are remembered. */
const CALLERS_MAX = 10_000;

const REASONS = {
  gone: 'has returned or was deleted',
  done: 'has finished',
  active: 'has not failed, and may compensate for the failure',
  handled: 'has handled the failure',
  cancelled: 'was cancelled',
} as const;

/** Explains why a bulk retry has left out a failed callee. */
export class FailureHandledError extends SynodError {
  constructor(actor: ActorKey, caller: ActorKey, reason: keyof typeof REASONS) {
    super(
      'SYNOD_FAILURE_HANDLED',
      `${describeActor(actor)} was not retried, because it works for ${describeActor(caller)}, which ${REASONS[reason]}. ` +
        'If its work is still wanted, retry it by its id. Otherwise, delete it',
    );
  }
}

type Relative = Pick<PackedDescription, 'summary' | 'caller' | 'relations'>;

interface Caller extends Relative {
  /** The unique names of the callees whose results a retry of this actor can use. */
  readonly needed: ReadonlySet<string>;
}

/**
 * Decides which failed callees one bulk retry leaves out. A callee is retried only if its failure has made all its callers
 * fail, up to one that is cleaning up after a cancellation. The callers are read instead of notifying their callees,
 * because a compensation could start before such a message has arrived.
 */
export class CallerCheck {
  readonly #reader: ActorFinder;
  readonly #data: UserData;
  readonly #wait: WaitOptions | undefined;
  /** The least recently used comes first. */
  readonly #callers = new Map<string, Promise<Caller | undefined>>();

  constructor(reader: ActorFinder, data: UserData, wait: WaitOptions | undefined) {
    this.#reader = reader;
    this.#data = data;
    this.#wait = wait;
  }

  /** Resolves with the reason to leave out an actor, if there is one, and with the callees that precede it otherwise. */
  async check(
    key: ActorKey,
  ): Promise<{ handled: FailureHandledError | undefined; callees: readonly ActorKey[] }> {
    const actor = await this.#reader.find(key, this.#wait, true);
    const handled = actor?.summary.status === 'error' ? await this.#reasonFor(key, actor) : undefined;
    return { handled, callees: actor?.relations?.callees ?? [] };
  }

  async #reasonFor(key: ActorKey, actor: Relative): Promise<FailureHandledError | undefined> {
    // Without incarnations, which only the relations of a failed actor have, reused ids can form a cycle.
    const visited = new Set<string>();
    let name = uniqueName(key);
    let callee = actor;
    let mayCleanUp = true;
    while (callee.caller !== undefined && !visited.has(name)) {
      visited.add(name);
      const cancellation = callee.relations?.cancellation;
      if (cancellation === 'cleansUp' && mayCleanUp) return undefined;
      if (cancellation === 'ignored') mayCleanUp = false;
      const caller = await this.#callerAt(callee.caller);
      const reason = reasonOf(name, callee, caller);
      if (reason !== undefined) return new FailureHandledError(key, callee.caller, reason);
      name = uniqueName(callee.caller);
      callee = caller!;
    }
    return undefined;
  }

  #callerAt(key: ActorKey): Promise<Caller | undefined> {
    const name = uniqueName(key);
    const caller = this.#callers.get(name) ?? this.#read(key);
    this.#callers.delete(name);
    this.#callers.set(name, caller);
    if (this.#callers.size > CALLERS_MAX) this.#callers.delete(this.#callers.keys().next().value!);
    return caller;
  }

  async #read(key: ActorKey): Promise<Caller | undefined> {
    const found = await this.#reader.find(key, this.#wait);
    if (found === null) return undefined;
    const { summary, caller, relations, snapshot } = found;
    const calls = summary.status === 'error' && snapshot !== undefined ? this.#neededCallsIn(snapshot) : [];
    const needed = new Set(calls.map(({ callee }) => uniqueName(callee!)));
    return { summary, needed, ...(caller && { caller }), ...(relations && { relations }) };
  }

  #neededCallsIn(snapshot: Uint8Array): StoredStep[] {
    const root = fromStored(this.#data.unpack(snapshot, true)).snapshot as SavedMachine;
    return [...functionsIn(root)].flatMap(({ saved }) =>
      neededCallsOf((saved.context as StepsContext).steps),
    );
  }
}

function reasonOf(
  name: string,
  callee: Relative,
  caller: Caller | undefined,
): keyof typeof REASONS | undefined {
  // A caller that is deleted before it has returned cancels its callees.
  if (caller === undefined) return 'gone';
  if (caller.summary.status === 'done') return 'done';
  if (caller.summary.status !== 'error') return 'active';
  const own = caller.relations?.own;
  const owner = callee.relations?.owner;
  if (own && owner && own !== owner) return 'gone';
  // The callee would finish its work while the caller cleans up.
  if (callee.relations?.cancellation === 'ignored' && caller.relations?.cancellation === 'cleansUp')
    return 'cancelled';
  return caller.needed.has(name) ? undefined : 'handled';
}
