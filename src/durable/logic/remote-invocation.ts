import type { ActorLogic, AnyActorLogic, AnyActorRef, EventObject, OutputFrom, Snapshot } from 'xstate';
import { anything, checkOption, optionsOf, type Rule, required } from '../../../actors/support/options.ts';
import { afterParentActions, isActor, RECEIVE } from '../../../actors/xstate/actors.ts';
import { CANCEL } from '../../../actors/xstate/machines.ts';
import type { ActorKey } from '../messages/addresses.ts';
import {
  ActorEndedError,
  ActorFailedError,
  CancelledError,
  IdempotencyConflictError,
  NoSuchActorError,
  UnhandledRequestError,
} from './actor-errors.ts';
import { actorOf } from './addressing.ts';
import { sendCommand } from './commands.ts';
import { gates } from './gated-machine.ts';
import { findLocalActor, onLocalEnd } from './local-actors.ts';
import type { EventOf, RemoteActor } from './remote-actor.ts';
import type { ReplyOf, Requests, RequestsOfType } from './reply-types.ts';
import { AN_EVENT, REPLY_TO, RESPONSE, type Response, WAITING_AT } from './responses.ts';
import { addressOfTarget } from './watch.ts';

/** The logic that {@link fromRequest} creates. */
export type RequestLogic<Reply = unknown, Target = unknown> = ActorLogic<
  Snapshot<Reply>,
  EventObject,
  { readonly to: RemoteActor<Target>; readonly event: EventOf<Target> }
>;

/** The logic that {@link fromOutput} creates. */
export type OutputLogic<Output = unknown> = ActorLogic<
  Snapshot<Output>,
  EventObject,
  { readonly to: RemoteActor }
>;

interface Input {
  readonly to: RemoteActor;
  /** Undefined if the invocation waits for the output. */
  readonly event?: EventObject;
}

/** The input of a `call`, which starts its target. */
export interface Callee {
  readonly machine: string;
  readonly id: string;
  readonly input: unknown;
  /** Set if an actor with another input may stand in for the callee, or if no other actor can have the id. */
  readonly keepExisting?: boolean | undefined;
  /** Set if an earlier run of the call has started the target. */
  readonly isStarted?: true;
  readonly isProtected?: true;
}

type State = Snapshot<unknown> & {
  /** The input, until the invocation has been stored with its target. */
  readonly input?: Input | Callee;
  readonly target?: ActorKey;
  /** Set once a `call` has cancelled its target. */
  readonly isCancelled?: true;
  readonly [WAITING_AT]?: string;
};

export const BEGIN = 'synod.begin';
/** Ends the wait of a `call` without cancelling its target. */
export const DISOWN = 'synod.disown';
const TO = required({
  expected: 'a reference to a top-level actor, such as the result of `actorOf`',
  accepts(value) {
    if (typeof value !== 'object' || value === null || !(RECEIVE in value)) return false;
    return (
      (isActor(value) && !gates.has(value.system)) || addressOfTarget(value as RemoteActor).path?.length === 0
    );
  },
});
const REQUEST_INPUT = required(optionsOf<Input>({ to: TO, event: AN_EVENT }));
const OUTPUT_INPUT = required(optionsOf<Pick<Input, 'to'>>({ to: TO }));

/** Under plain `createActor`, the function that ends each invocation's subscription to its target. */
const unsubscribes = new WeakMap<AnyActorRef, () => void>();

/**
 * Creates actor logic that sends `input.event` to the actor `input.to`, and resolves with the value that the
 * receiver passes to `reply`. The request is sent exactly once, and the caller can be evicted while it waits.
 * There is no timeout: use `after`. A reply that arrives after the invocation has ended is ignored.
 *
 * The invocation rejects with the error that the receiver passes to `replyWithError`, or with one of these codes:
 *
 * - `SYNOD_NO_SUCH_ACTOR`: the receiver does not exist.
 * - `SYNOD_ACTOR_ENDED`: the receiver reached a final state or was stopped before it replied.
 * - `SYNOD_ACTOR_FAILED`: the request made the receiver throw, or the receiver failed permanently.
 * - `SYNOD_UNHANDLED_REQUEST`: the receiver has no transition for the event in its current state.
 * - `SYNOD_BAD_OPTION`: the input is invalid. `input.to` must be a top-level actor, not a child.
 * - `SYNOD_DATA_LOSS` or `SYNOD_RECORD_TOO_LARGE`: the event cannot be stored, or exceeds 15 MiB.
 *
 * If the receiver accepts the request and then cannot store a value, such as its reply, the waiting actor fails, and
 * `onError` does not run. A request that arrives after that failure rejects with `SYNOD_ACTOR_FAILED`.
 *
 * The request is sent after the other actions of the macrostep. If the receiver forwards it, the codes above still
 * describe only `input.to`.
 *
 * Under plain `createActor`, `input.to` can be any XState actor, as it can for `fromOutput` and `watch`. The invocation
 * then keeps waiting if the receiver has no transition for the event.
 *
 * @typeParam Target The receiver's machine or a union of its events, which declare their replies with `Reply`.
 * @typeParam Type The type of `input.event`. Defaults to all events that declare a reply.
 *
 * @example
 * const getBalance = fromRequest<typeof account, 'getBalance'>();
 * export const statement = setup({ actors: { getBalance } }).createMachine({
 *   context: { balance: 0 },
 *   invoke: {
 *     src: 'getBalance',
 *     input: ({ self }) => ({ to: actorOf(self, 'account', 'a-1'), event: { type: 'getBalance' } }),
 *     onDone: { actions: assign({ balance: ({ event }) => event.output }) },
 *   },
 * });
 */
export function fromRequest<
  Target,
  Type extends Requests<EventOf<Target>>['type'] = Requests<EventOf<Target>>['type'],
>(
  // Selects the next overload if `Target` declares no reply.
  ...none: [Requests<EventOf<Target>>] extends [never] ? [never] : []
): RequestLogic<ReplyOf<RequestsOfType<EventOf<Target>, Type>>, RequestsOfType<EventOf<Target>, Type>>;
/**
 * Creates actor logic that sends `input.event` to the actor `input.to` exactly once, and resolves with the
 * receiver's reply. Use this form for an event that declares no reply: `fromRequest<number, typeof account>()`.
 *
 * The invocation rejects with the error that the receiver passes to `replyWithError`, and if the receiver does not
 * exist, ends, fails or has no transition for the event. There is no timeout: use `after`.
 *
 * @typeParam Reply The type of the reply. It is not checked against the receiver.
 * @typeParam Target The receiver's machine or a union of its events, to type-check `input.event`.
 */
export function fromRequest<Reply = unknown, Target = unknown>(): RequestLogic<Reply, Target>;
export function fromRequest(..._none: unknown[]): AnyActorLogic {
  return createLogic(REQUEST_INPUT, 'reply');
}

/**
 * Creates actor logic that resolves with the output of the actor `input.to` when that actor reaches a final
 * state, or immediately if it already has. The caller can be evicted while it waits.
 *
 * The invocation rejects with `SYNOD_NO_SUCH_ACTOR` if the actor does not exist, with `SYNOD_ACTOR_ENDED` if it
 * is stopped, with `SYNOD_CANCELLED` if it is a function that was cancelled, and with `SYNOD_ACTOR_FAILED` if it fails permanently.
 * If the actor has failed because it could not store a value, the waiting actor fails too, and `onError` does not run.
 *
 * @typeParam Target The actor's machine, or the type of its output.
 *
 * @example
 * export const billing = setup({ actors: { receipt: fromOutput<typeof invoice>() } }).createMachine({
 *   invoke: {
 *     src: 'receipt',
 *     input: ({ self }) => ({ to: startActor(self, 'invoice', { id: `${self.id}-1`, input: { cents: 900 } }) }),
 *     onDone: { actions: ({ event }) => console.log('paid', event.output) },
 *   },
 * });
 */
export function fromOutput<Target = unknown>(): OutputLogic<
  Target extends AnyActorLogic ? OutputFrom<Target> : Target
> {
  return createLogic(OUTPUT_INPUT, 'done') as AnyActorLogic;
}

/** Creates the logic of a `call`. It passes {@link CANCEL} on, and its shard cancels the target if it is stopped. */
export function fromCallee(): AnyActorLogic {
  return createLogic(anything, 'done') as AnyActorLogic;
}

/** @param success The kind of response that resolves the invocation. */
function createLogic(rule: Rule, success: 'reply' | 'done'): ActorLogic<State, EventObject, Input | Callee> {
  return {
    getInitialSnapshot: (_, input) => ({ status: 'active', output: undefined, error: undefined, input }),
    start(state, { self }) {
      // Only a transition can change the snapshot, which has to record that the request was sent.
      if (state.status !== 'active' || state[WAITING_AT] !== undefined) return;
      // XState starts the children of an initial state before its entry actions, so a request would otherwise
      // overtake a `startActor` in them.
      afterParentActions(self, () => self.getSnapshot().status === 'active' && self.send({ type: BEGIN }));
    },
    transition(state, event, { self }) {
      if (state.status !== 'active') return state;
      if (event.type === BEGIN) {
        try {
          checkOption(rule, state.input, 'input');
          return begin(self, state, state.input!);
        } catch (error) {
          // XState would keep the input in the snapshot, although it may be impossible to store.
          return { status: 'error', output: undefined, error };
        }
      }
      if (event.type === CANCEL && rule === anything) return cancelCallee(self, state);
      if (event.type === DISOWN) release(self, state, false);
      if (event.type === RESPONSE) return settle(self, state, event as Response, success);
      if (event.type !== 'xstate.stop') return state;
      release(self, state, undefined);
      return { status: 'stopped', output: undefined, error: undefined };
    },
    getPersistedSnapshot: (state) => state,
    restoreSnapshot: (state) => state,
  };
}

function begin(self: AnyActorRef, state: State, input: Input | Callee): State {
  const gate = gates.get(self.system);
  const { to, event }: Input = 'to' in input ? input : { to: actorOf(self, input.machine, input.id) };
  if (gate === undefined) return beginLocally(self, state, { to, ...(event && { event }) });
  const { machine, id } = addressOfTarget(to);
  const by = gate.uniqueAddressOf(self);
  const target = gate.referenceTo(machine, id);
  const isCall = 'to' in input ? undefined : true;
  const { input: given, isStarted, isProtected, keepExisting } = input as Callee;
  const starts = isCall && !isStarted;
  if (starts) sendCommand(target, { type: 'synod.start', by, input: given, isCall, keepExisting });
  const expected = starts && !keepExisting ? { input: given } : undefined;
  sendCommand(
    target,
    event === undefined
      ? { type: 'synod.watch', by, isCall, isProtected, expected }
      : { type: 'synod.request', by, event },
  );
  return {
    status: 'active',
    output: undefined,
    error: undefined,
    target: [machine, id],
    [WAITING_AT]: by.path[0]!,
  };
}

function beginLocally(self: AnyActorRef, state: State, { to, event }: Input): State {
  const target: ActorKey = [to.machine ?? 'actor', to.id];
  const actor = findLocalActor(self, to);
  if (actor === undefined)
    throw new NoSuchActorError(
      describe(target),
      `outside an actor system, give an actor the systemId '${target.join('/')}'`,
    );
  const send = (response: Response): void => {
    if (self.getSnapshot().status === 'active') self.send(response);
  };
  unsubscribes.set(
    self,
    onLocalEnd(actor, (kind, value) => send({ type: RESPONSE, kind, value })),
  );
  if (event !== undefined && actor.getSnapshot().status === 'active')
    actor.send({ ...event, [REPLY_TO]: { send } });
  return { ...state, target };
}

function settle(self: AnyActorRef, state: State, response: Response, success: 'reply' | 'done'): State {
  const { kind, value } = response;
  if (!state.isCancelled && failsWaiter(self, response, state.target!)) return state;
  // An actor that has finished keeps no watchers.
  if (kind !== 'done' && kind !== 'cancelled') release(self, state, false);
  if (kind === success) return { status: 'done', output: value, error: undefined };
  const error = errorOf(response, state.target!);
  if (response.isResumable && success === 'reply') Object.assign(error as Error, { mayStillReply: true });
  return { status: 'error', output: undefined, error };
}

/** Fails the waiting actor if its target could not store a value, because a fallback could repeat the work. Returns whether it does. */
function failsWaiter(self: AnyActorRef, { kind, value, isUnstored }: Response, target: ActorKey): boolean {
  const gate = gates.get(self.system);
  if (gate === undefined || !isUnstored) return false;
  gate.functions.failMacrostep(
    kind === 'failed' ? new ActorFailedError(describe(target), value) : (value as Error),
  );
  return true;
}

function cancelCallee(self: AnyActorRef, state: State): State {
  const gate = gates.get(self.system);
  // Under plain XState, a `call` creates no actor.
  if (gate === undefined) self.send({ type: RESPONSE, kind: 'unhandled' });
  else
    sendCommand(gate.referenceTo(...state.target!), {
      type: 'synod.cancelCallee',
      by: gate.uniqueAddressOf(self),
    });
  return { ...state, isCancelled: true };
}

/** Removes the invocation's watch from its target. See `Watcher` for `isCall`. */
function release(self: AnyActorRef, { target }: State, isCall: false | undefined): void {
  unsubscribes.get(self)?.();
  const gate = gates.get(self.system);
  if (gate === undefined || target === undefined) return;
  sendCommand(gate.referenceTo(...target), { type: 'synod.unwatch', by: gate.uniqueAddressOf(self), isCall });
}

function errorOf({ kind, value }: Response, target: ActorKey): unknown {
  const actor = describe(target);
  switch (kind) {
    case 'replyWithError':
      return value;
    case 'noActor':
      return new NoSuchActorError(actor, 'start it with `startActor` or `system.start`');
    case 'failed':
      return new ActorFailedError(actor, value);
    case 'cancelled':
      return new CancelledError(actor);
    case 'conflict':
      return new IdempotencyConflictError(actor, 'input');
    case 'unhandled':
      return new UnhandledRequestError(actor);
    default:
      return new ActorEndedError(actor, kind === 'stopped');
  }
}

function describe([machine, id]: ActorKey): string {
  return `${machine} '${id}'`;
}
