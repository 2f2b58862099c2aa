import { SynodError } from '../../../actors/support/errors.ts';
import { describeActor } from '../client/outcomes.ts';
import type { WaitOptions } from '../client/types.ts';
import type { SavedMachine } from '../data/saved-machine.ts';
import { functionsIn } from '../data/step-event.ts';
import { fromStored } from '../data/stored-snapshot.ts';
import type { UserData } from '../data/user-data.ts';
import { neededCallsOf } from '../logic/steps/needed-calls.ts';
import type { StepsContext, StoredStep } from '../logic/steps/types.ts';
import { type ActorKey, keyOf, uniqueName, type Watcher } from '../messages/addresses.ts';
import type { FailedRelations, PackedDescription } from '../messages/inquiries.ts';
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

/** Explains why a bulk retry has left out a failed actor. */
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
  /** The addresses of its invocations that are waiting for other actors. */
  readonly waiting: ReadonlySet<string>;
}

interface Verdict extends Pick<FailedRelations, 'callees' | 'awaited'> {
  readonly handled: FailureHandledError | undefined;
}

/**
 * Decides which failed actors one bulk retry leaves out. An actor is retried only if its failure has made all its callers
 * fail, up to one that is cleaning up after a cancellation. An actor that waits for its reply or output counts as a caller.
 * The callers are read instead of notifying their callees, because a compensation could start before such a message has
 * arrived.
 */
export class CallerCheck {
  readonly #reader: ActorFinder;
  readonly #data: UserData;
  readonly #wait: WaitOptions | undefined;
  readonly #isSkipping: boolean;
  /** The least recently used comes first. */
  readonly #callers = new Map<string, Promise<Caller | undefined>>();

  constructor(reader: ActorFinder, data: UserData, wait: WaitOptions | undefined, isSkipping = false) {
    this.#isSkipping = isSkipping;
    this.#reader = reader;
    this.#data = data;
    this.#wait = wait;
  }

  /** Resolves with the reason to leave out an actor, if there is one, and with the actors that precede it otherwise. */
  async check(key: ActorKey): Promise<Verdict> {
    const actor = await this.#reader.find(key, this.#wait, true);
    const handled = actor?.summary.status === 'error' ? await this.#reasonFor(key, actor) : undefined;
    const { callees = [], awaited = [] } = actor?.relations ?? {};
    return { handled, callees, awaited };
  }

  async #reasonFor(key: ActorKey, actor: Relative): Promise<FailureHandledError | undefined> {
    // Without incarnations, which only the relations of a failed actor have, reused ids can form a cycle.
    const visited = new Set<string>();
    const pending = [{ name: uniqueName(key), callee: actor, mayCleanUp: true }];
    for (const { name, callee, mayCleanUp } of pending) {
      if (visited.has(name)) continue;
      visited.add(name);
      const { cancellation, handledBy } = callee.relations ?? {};
      if (cancellation === 'cleansUp' && mayCleanUp) continue;
      if (handledBy !== undefined) return new FailureHandledError(key, handledBy, 'handled');
      for (const [dependent, waiter] of this.#dependentsOf(callee)) {
        const caller = await this.#callerAt(dependent);
        const reason = reasonOf(name, callee, caller, waiter);
        if (reason !== undefined) return new FailureHandledError(key, dependent, reason);
        // A cancellation reaches only callees.
        const stillMayCleanUp = mayCleanUp && cancellation !== 'ignored' && waiter === undefined;
        pending.push({ name: uniqueName(dependent), callee: caller!, mayCleanUp: stillMayCleanUp });
      }
    }
    return undefined;
  }

  /** Yields the actors that were notified of a failure, each with its invocation unless it is the caller. */
  *#dependentsOf({ caller, relations }: Relative): Generator<[ActorKey, Watcher?]> {
    if (caller !== undefined) yield [caller];
    for (const waiter of relations?.waiters ?? []) yield [keyOf(waiter), waiter];
    // A skip drops the request.
    if (relations?.requester && !this.#isSkipping) yield [keyOf(relations.requester), relations.requester];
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
    const { summary, caller, relations, snapshot, waits = [] } = found;
    const calls = summary.status === 'error' && snapshot !== undefined ? this.#neededCallsIn(snapshot) : [];
    const needed = new Set(calls.map(({ callee }) => uniqueName(callee!)));
    const waiting = new Set(waits.map(([address]) => address));
    return { summary, needed, waiting, ...(caller && { caller }), ...(relations && { relations }) };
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
  waiter: Watcher | undefined,
): keyof typeof REASONS | undefined {
  // A caller that is deleted before it has returned cancels its callees.
  if (caller === undefined) return 'gone';
  if (caller.summary.status === 'done') return 'done';
  if (caller.summary.status !== 'error') return 'active';
  // An actor that has failed for another reason may have compensated, as after a deadline.
  if (waiter !== undefined)
    return caller.relations?.isDueToAwaited && caller.waiting.has(waiter.path[0]!) ? undefined : 'handled';
  const own = caller.relations?.own;
  const owner = callee.relations?.owner;
  if (own && owner && own !== owner) return 'gone';
  // The callee would finish its work while the caller cleans up.
  if (callee.relations?.cancellation === 'ignored' && caller.relations?.cancellation === 'cleansUp')
    return 'cancelled';
  return caller.needed.has(name) ? undefined : 'handled';
}
