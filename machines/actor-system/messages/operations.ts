import { isBinary } from '../../../actors/encoding/plain-data.ts';

/** Identifies an actor by the name of its machine and its id. */
export type ActorKey = readonly [machine: string, id: string];

/**
 * Identifies a version of an actor's state by its incarnation and the number of steps since it was started.
 */
export type Revision = readonly [incarnation: string, steps: number];

/** The ids that lead from an actor to one of its descendants; empty for the actor itself. */
export type ChildPath = readonly string[];

const INVOCATION = 'synod.invocation:';

/**
 * Returns the path of one invocation. It does not contain the invocation's id, which is reused when the state
 * is entered again and can change with the machine.
 */
export function invocationPath(child: number, incarnation: string): ChildPath {
  return [`${INVOCATION}${child}@${incarnation}`];
}

export function isInvocationPath(path: ChildPath): boolean {
  return path.length === 1 && path[0]!.startsWith(INVOCATION);
}

/** Returns the number of the child that an {@link invocationPath} addresses. */
export function invocationNumberOf([address]: ChildPath): number {
  return Number.parseInt(address!.slice(INVOCATION.length), 10);
}

/**
 * The address of an actor that has called `watch`, or of an invocation that is waiting for another actor.
 *
 * `isLink` marks the reverse entry, which is stored with the waiting actor. It names the other actor,
 * so that the watch can be removed there when the waiting actor ends. `isForOutput` marks the link of a
 * `fromOutput`. `isNotified` marks a watcher that was notified of a failure, and learns of no other until it asks again.
 * Otherwise, a second report could still be in transit when its actor is retried.
 */
export type Watcher = readonly [
  machine: string,
  id: string,
  path: ChildPath,
  isLink?: true | undefined,
  isForOutput?: boolean | undefined,
  isNotified?: true,
];

/**
 * An event for an actor. The caller of `send` is notified when the event is stored, and the caller of `ask`
 * receives the resulting snapshot. A `post` has no waiting caller, so a rejected `post` always becomes a dead
 * letter. A `post` with a `requester` is a request: the requester is notified if the event is not processed,
 * and otherwise becomes a watcher. A request that `isRepeated` is dropped if its requester is a watcher already.
 */
export type EventOperation = readonly [
  kind: 'send' | 'ask' | 'post',
  machine: string,
  id: string,
  event: Uint8Array,
  path: ChildPath,
  requester?: Watcher | undefined,
  isRepeated?: true,
];

/** The reason why an invocation receives neither a reply nor an output. */
export type NoResponse = 'noActor' | 'ended' | 'stopped' | 'failed' | 'unhandled';

/** Notifies a watcher of the output or the error of the actor that it watches. */
export type EndOperation = readonly [
  kind: 'done' | 'error',
  machine: string,
  id: string,
  outputOrError: Uint8Array | undefined,
  path: ChildPath,
  watched: ActorKey,
  /** Set only for invocations. */
  reason?: NoResponse,
  trace?: unknown,
  /** The event of a rejected request, so that a retry of the requester can send it again. */
  request?: Uint8Array | undefined,
];

/**
 * An input that originates inside an actor between two steps: the outcome of a promise, an event from a
 * callback, or a timer. `source` is the number of the timer, or else the result of {@link sourceOf}.
 */
export type InputOperation = readonly [
  kind: 'outcome' | 'input' | 'timer',
  machine: string,
  id: string,
  event: Uint8Array | undefined,
  path: ChildPath,
  source: number,
];

/** The numbers of the children between which an input passes. At most one is needed to identify both. */
export interface Parties {
  readonly sender?: number | undefined;
  readonly receiver?: number | undefined;
}

/** Encodes the receiver as a negative number, which earlier releases read as an unknown sender. */
export function sourceOf({ sender, receiver }: Parties): number {
  return sender ?? (receiver === undefined ? 0 : -receiver);
}

export function partiesOf([kind, , , , , source]: InputOperation): Parties {
  if (kind === 'timer' || source === 0) return {};
  return source > 0 ? { sender: source } : { receiver: -source };
}

export type StartOperation = readonly [kind: 'start', machine: string, id: string, input: Uint8Array];

/** An operation that is delivered to a machine on an executor. */
export type MachineOperation = StartOperation | EventOperation | EndOperation | InputOperation;

/**
 * Any operation that can be addressed to an actor. User data stays packed, so that shards never have to
 * decode it.
 */
export type Operation =
  | MachineOperation
  | readonly [kind: 'stop' | 'read', machine: string, id: string]
  | readonly [kind: 'retry', machine: string, id: string, isSkipping: boolean]
  /** With `skipsActive`, the subscriber needs no step but the last. Earlier releases ignore it and send all steps. */
  | readonly [kind: 'subscribe', machine: string, id: string, subscription: number, skipsActive?: boolean]
  | readonly [kind: 'unsubscribe', machine: string, id: string, subscription: number]
  | readonly [kind: 'watch' | 'unwatch', machine: string, id: string, watcher: Watcher];

const MACHINE_KINDS: ReadonlySet<Operation[0]> = new Set([
  'start',
  'send',
  'ask',
  'post',
  'done',
  'error',
  'outcome',
  'input',
  'timer',
] as const);

export function isForMachine(operation: Operation): operation is MachineOperation {
  return MACHINE_KINDS.has(operation[0]);
}

export function isEvent(operation: Operation): operation is EventOperation | EndOperation {
  const [kind] = operation;
  return kind === 'send' || kind === 'ask' || kind === 'post' || kind === 'done' || kind === 'error';
}

export function isEnd(operation: Operation): operation is EndOperation {
  return operation[0] === 'done' || operation[0] === 'error';
}

export function isInput(operation: Operation): operation is InputOperation {
  const [kind] = operation;
  return kind === 'outcome' || kind === 'input' || kind === 'timer';
}

/** Returns whether an operation leaves its actor unchanged. */
export function isReadOnly([kind]: Operation): boolean {
  return kind === 'read' || kind === 'subscribe' || kind === 'unsubscribe';
}

export function keyOf([, machine, id]: Operation): ActorKey {
  return [machine, id];
}

/** Returns a unique map key for an actor. The length prefix disambiguates names that contain a slash. */
export function uniqueName([machine, id]: ActorKey): string {
  return `${machine.length} ${machine}/${id}`;
}

const OVERHEAD_BYTES = 32;

/** Returns the approximate packed size of an operation in bytes. */
export function bytesOf(operation: Operation): number {
  const [, machine, id, data] = operation;
  const requestBytes = (isEnd(operation) && operation[8]?.byteLength) || 0;
  return OVERHEAD_BYTES + machine.length + id.length + (isBinary(data) ? data.byteLength : 0) + requestBytes;
}

/**
 * Returns the operation with its own copy of the data, because a view would keep the whole frame in memory.
 */
export function detached<Op extends Operation>(operation: Op): Op {
  const fields: readonly unknown[] = operation;
  return fields.map((field) => (isBinary(field) ? new Uint8Array(field) : field)) as unknown as Op;
}
