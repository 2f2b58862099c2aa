import type { TraceContext } from '../../support/tracing/span-context.ts';
import { type ChildPath, isInvocationPath, isKeyPath } from './addresses.ts';
import { type Format, formatOf, variantsOf } from './format.ts';
import { undisguised } from './migrations/disguise.ts';
import { CANCEL_ACTOR } from './operations/cancel.ts';
import type { Addressed, Definition, Role } from './operations/definition.ts';
import { ERASE } from './operations/erase.ts';
import { END, type EndOperation, EVENT, type EventOperation } from './operations/event.ts';
import { FROM_CHILD, type InputOperation, TIMER } from './operations/input.ts';
import { KEYED } from './operations/keyed.ts';
import { PAUSE } from './operations/pause.ts';
import { PROBE } from './operations/probe.ts';
import { READ } from './operations/read.ts';
import { RETRY } from './operations/retry.ts';
import { START, type StartOperation } from './operations/start.ts';
import { STEER } from './operations/steer.ts';
import { STOP } from './operations/stop.ts';
import { SUBSCRIBE, UNSUBSCRIBE } from './operations/subscribe.ts';
import { UNKNOWN } from './operations/unknown.ts';
import { WATCH } from './operations/watch.ts';

/** All operations, by their kind. The types of the operations, their format and the table of handlers follow from it. */
export const DEFINITIONS = {
  start: START,
  send: EVENT,
  ask: EVENT,
  post: EVENT,
  done: END,
  error: END,
  keyed: KEYED,
  outcome: FROM_CHILD,
  input: FROM_CHILD,
  timer: TIMER,
  read: READ,
  subscribe: SUBSCRIBE,
  unsubscribe: UNSUBSCRIBE,
  watch: WATCH,
  unwatch: WATCH,
  retry: RETRY,
  pause: PAUSE,
  resume: PAUSE,
  cancel: CANCEL_ACTOR,
  stop: STOP,
  erase: ERASE,
  steer: STEER,
  probe: PROBE,
  unknown: UNKNOWN,
} as const;

export type Kind = keyof typeof DEFINITIONS;

/**
 * Any operation that can be addressed to an actor. User data stays packed, so that shards never have to
 * decode it.
 */
export type Operation<Some extends Kind = Kind> = {
  [Each in Some]: (typeof DEFINITIONS)[Each] extends Definition<infer Op, Role> ? Op : never;
}[Some];

/** An operation that is delivered to a machine on an executor. */
export type MachineOperation = StartOperation | EventOperation | EndOperation | InputOperation;

type Data = readonly [kind: string, machine: string, id: string, ...fields: unknown[]];

const VARIANTS = variantsOf<Operation>(
  Object.fromEntries(Object.entries(DEFINITIONS).map(([kind, { layout }]) => [kind, layout])) as never,
);

export const OPERATION: Format<Operation> = formatOf<Operation, Data>(
  (operation) => VARIANTS.encode(operation) as never,
  (stored) => {
    const data = undisguised(stored);
    return Object.hasOwn(DEFINITIONS, data[0])
      ? VARIANTS.decode(data as never)
      : { kind: 'unknown', machine: data[1], id: data[2] };
  },
);

/** Returns {@link OPERATION} for a field that holds only some kinds of operations. */
export function operationFormat<Some extends Operation>(): Format<Some> {
  return OPERATION as Format<Some>;
}

export function roleOf({ kind }: Operation): Role {
  return DEFINITIONS[kind].role;
}

export function isBarrier(operation: Operation): boolean {
  const role = roleOf(operation);
  return role === 'barrier' || role === 'control';
}

export function isForMachine(operation: Operation): operation is MachineOperation {
  return roleOf(operation) === 'machine';
}

export function isEvent(operation: Operation): operation is EventOperation | EndOperation {
  const { kind } = operation;
  return kind === 'send' || kind === 'ask' || kind === 'post' || isEnd(operation);
}

export function isEnd(operation: Operation): operation is EndOperation {
  return operation.kind === 'done' || operation.kind === 'error';
}

export function isInput(operation: Operation): operation is InputOperation {
  const { kind } = operation;
  return kind === 'outcome' || kind === 'input' || kind === 'timer';
}

/** Returns whether an operation ends something that its actor has started: a child, an attempt, a timer or a request. */
export function isResult(operation: Operation): boolean {
  const { kind } = operation;
  return kind === 'outcome' || kind === 'timer' || (isEvent(operation) && isInvocationPath(operation.path));
}

/** Returns whether an operation leaves its actor unchanged. */
export function isReadOnly({ kind }: Operation): boolean {
  return !DEFINITIONS[kind].writes;
}

/** Returns the `keyPath` that receives the outcome of an operation, if its call has an idempotency key. */
export function keyPathOf(operation: Operation): ChildPath | undefined {
  const path = operation.kind === 'ask' ? (operation.receiptPath ?? operation.requester?.path) : undefined;
  return path !== undefined && isKeyPath(path) ? path : undefined;
}

/** Like {@link keyPathOf}, but also for an event whose key waits for no outcome. */
export function eventKeyPathOf(operation: Operation): ChildPath | undefined {
  return keyPathOf(operation) ?? (operation as Partial<EventOperation>).receiptPath;
}

/** Returns a copy of an operation that carries a trace context, or the operation itself if there is none. */
export function withTrace<Op extends Operation>(operation: Op, trace: TraceContext | undefined): Op {
  return trace === undefined ? operation : { ...operation, trace };
}

const OVERHEAD_BYTES = 32;

/** Returns the approximate packed size of an operation in bytes. */
export function bytesOf(operation: Operation): number {
  const { machine, id, data, request } = operation as Addressed & Partial<EndOperation>;
  return OVERHEAD_BYTES + machine.length + id.length + (data?.byteLength ?? 0) + (request?.byteLength ?? 0);
}

/**
 * Returns the operation with its own copy of the data, because a view would keep the whole frame in memory.
 */
export function detached<Op extends Operation>(operation: Op): Op {
  const { data, request } = operation as Partial<EndOperation>;
  const copy = data ? { ...operation, data: new Uint8Array(data) } : operation;
  return request ? { ...copy, request: new Uint8Array(request) } : copy;
}

export function isSubscription({ kind }: Operation): boolean {
  return kind === 'subscribe' || kind === 'unsubscribe';
}
