import { type Format, formatOf, GAP, PLAIN, tupleOf, variantsOf } from './format.ts';
import { TRACE_CONTEXT, type TraceContext } from './trace-context.ts';

/** Identifies an actor by the name of its machine and its id. */
export type ActorKey = readonly [machine: string, id: string];

/**
 * Identifies a version of an actor's state by its incarnation and the number of steps since it was started.
 */
export interface Revision {
  readonly incarnation: string;
  readonly steps: number;
}

export const REVISION: Format<Revision> = tupleOf({ incarnation: PLAIN, steps: PLAIN });

/** Identifies a client operation that is waiting for a reply. */
export interface Caller {
  readonly session: number;
  /** The number of the operation in its session. */
  readonly operation: number;
}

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

const CALLER = `${INVOCATION}caller.`;

/**
 * Returns the path at which the caller of `actor.request` receives its response. The path belongs to the actor that
 * was called, whose shard has the caller's session.
 */
export function callerPath({ session, operation }: Caller): ChildPath {
  return [`${CALLER}${session}.${operation}`];
}

/** Returns the caller that an operation responds to, if it is addressed to a {@link callerPath}. */
export function callerOf(operation: Operation): Caller | undefined {
  const address = isEvent(operation) ? operation.path[0] : undefined;
  if (!address?.startsWith(CALLER)) return undefined;
  const [session, number] = address.slice(CALLER.length).split('.');
  return { session: Number(session), operation: Number(number) };
}

const KEY = `${INVOCATION}key.`;

/** Identifies one use of an idempotency key. */
export interface KeyAddress {
  readonly hash: string;
  readonly acceptedMs: number;
}

/** Like {@link callerPath}, for a call with an idempotency key. The path does not depend on a session. */
export function keyPath({ hash, acceptedMs }: KeyAddress): ChildPath {
  return [`${KEY}${hash}.${acceptedMs}`];
}

export function isKeyPath([address]: ChildPath): boolean {
  return address?.startsWith(KEY) === true;
}

/** Returns the key that an operation responds to, if it is addressed to a {@link keyPath}. */
export function keyAddressOf(operation: Operation): KeyAddress | undefined {
  if (!isEvent(operation) || !isKeyPath(operation.path)) return undefined;
  const [hash, acceptedMs] = operation.path[0]!.slice(KEY.length).split('.');
  return { hash: hash!, acceptedMs: Number(acceptedMs) };
}

const REOPEN = 'reopen';

/** Returns the operation that withdraws the failure which was reported to a {@link keyPath}. Earlier releases ignore it. */
export function reopeningOf({ machine, id, path }: Watcher): EventOperation {
  return { kind: 'post', machine, id, data: new Uint8Array(0), path: [...path, REOPEN] };
}

export function isReopening({ path }: EventOperation | EndOperation): boolean {
  return path[1] === REOPEN;
}

/** Returns the {@link keyPath} that receives the outcome of an operation, if its call has an idempotency key. */
export function keyPathOf(operation: Operation): ChildPath | undefined {
  const path = operation.kind === 'ask' ? (operation.receiptPath ?? operation.requester?.path) : undefined;
  return path !== undefined && isKeyPath(path) ? path : undefined;
}

export function isInvocationPath(path: ChildPath): boolean {
  return path.length === 1 && path[0]!.startsWith(INVOCATION);
}

/** Returns the number of the child that an {@link invocationPath} addresses. */
export function invocationNumberOf([address]: ChildPath): number {
  return Number.parseInt(address!.slice(INVOCATION.length), 10);
}

/** The address of an actor that has called `watch`, or of an invocation that is waiting for another actor. */
export interface Watcher {
  readonly machine: string;
  readonly id: string;
  readonly path: ChildPath;
  /**
   * Marks the reverse entry, which is stored with the waiting actor. It names the other actor, so that the watch can
   * be removed there when the waiting actor ends.
   */
  readonly isLink?: true | undefined;
  /** Marks the link of a `fromOutput`. */
  readonly isForOutput?: boolean | undefined;
  /**
   * Marks a watcher that was notified of a failure, and learns of no other until it asks again. Otherwise, a second
   * report could still be in transit when its actor is retried.
   */
  readonly isNotified?: true;
}

export const WATCHER: Format<Watcher> = tupleOf({
  machine: PLAIN,
  id: PLAIN,
  path: PLAIN,
  isLink: PLAIN,
  isForOutput: PLAIN,
  isNotified: PLAIN,
});

/** The fields of every operation. */
interface Addressed {
  readonly machine: string;
  readonly id: string;
  /** The context of the span that caused the operation, if the operation is part of a trace. */
  readonly trace?: TraceContext | undefined;
}

export interface StartOperation extends Addressed {
  readonly kind: 'start';
  /** The input. */
  readonly data: Uint8Array;
}

/**
 * An event for an actor. The caller of `send` is notified when the event is stored, and the caller of `ask`
 * receives the resulting snapshot. A `post` has no waiting caller, so a rejected `post` always becomes a dead
 * letter.
 */
export interface EventOperation extends Addressed {
  readonly kind: 'send' | 'ask' | 'post';
  /** The event. */
  readonly data: Uint8Array;
  readonly path: ChildPath;
  /** Makes a `post` a request. The requester is notified if the event is not processed, and otherwise becomes a watcher. */
  readonly requester?: Watcher | undefined;
  /** A repeated request is dropped if its requester is a watcher already. */
  readonly isRepeated?: true | undefined;
  /**
   * Makes the caller of an `ask` receive the machine's response instead of the snapshot. Earlier releases ignore it. The
   * shard adds a `requester` when it passes the operation to an executor.
   */
  readonly wantsResponse?: true | undefined;
  /** The {@link keyPath} that receives the outcome of processing the event. */
  readonly receiptPath?: ChildPath | undefined;
}

/** What a call waits for: that its event is stored, that it is processed, or that the machine responds to it. */
export type Milestone = 'acceptance' | 'processing' | 'response';

/** A call with an idempotency key. The shard turns it into an {@link EventOperation}, unless it knows the key. */
export interface KeyedOperation extends Addressed {
  readonly kind: 'keyed';
  /** The event. */
  readonly data: Uint8Array;
  /** A hash of the machine, the id and the key. */
  readonly hash: string;
  /** The result of `digestOf` for the event. */
  readonly digest: string;
  readonly awaits: Milestone;
  /** Marks a call that only fetches a lost reply. It must not queue the event, even if the key has expired. */
  readonly isRepeated?: true | undefined;
}

/** The reason why an invocation receives neither a reply nor an output. */
export type NoResponse = 'noActor' | 'ended' | 'stopped' | 'failed' | 'unhandled';

/** Notifies a watcher of the output or the error of the actor that it watches. */
export interface EndOperation extends Addressed {
  readonly kind: 'done' | 'error';
  /** The output or the error. */
  readonly data: Uint8Array | undefined;
  readonly path: ChildPath;
  readonly watched: ActorKey;
  /** Set only for invocations. */
  readonly reason?: NoResponse | undefined;
  /** The event of a rejected request, so that a retry of the requester can send it again. */
  readonly request?: Uint8Array | undefined;
}

/** The numbers of the children between which an input passes. At most one is needed to identify both. */
export interface Parties {
  readonly sender?: number | undefined;
  readonly receiver?: number | undefined;
}

/** The outcome of a promise, or an event from a callback. */
export interface ChildOperation extends Addressed {
  readonly kind: 'outcome' | 'input';
  /** The event. */
  readonly data: Uint8Array | undefined;
  readonly path: ChildPath;
  readonly parties: Parties;
}

export interface TimerOperation extends Addressed {
  readonly kind: 'timer';
  /** The event. */
  readonly data: Uint8Array | undefined;
  readonly path: ChildPath;
  /** The number of the timer. */
  readonly timer: number;
}

/** An input that originates inside an actor between two steps. */
export type InputOperation = ChildOperation | TimerOperation;

/** An operation that is delivered to a machine on an executor. */
export type MachineOperation = StartOperation | EventOperation | EndOperation | InputOperation;

export interface RetryOperation extends Addressed {
  readonly kind: 'retry';
  readonly isSkipping: boolean;
}

export interface SubscribeOperation extends Addressed {
  readonly kind: 'subscribe' | 'unsubscribe';
  readonly subscription: number;
  /** Whether the subscriber needs no step but the last. Earlier releases ignore it and send all steps. */
  readonly skipsActive?: boolean;
  /** False for the clients of earlier releases, which need whole snapshots. */
  readonly acceptsPatches?: boolean;
}

export interface WatchOperation extends Addressed {
  readonly kind: 'watch' | 'unwatch';
  readonly watcher: Watcher;
}

/**
 * Any operation that can be addressed to an actor. User data stays packed, so that shards never have to
 * decode it.
 */
export type Operation =
  | MachineOperation
  | KeyedOperation
  | RetryOperation
  | SubscribeOperation
  | WatchOperation
  | (Addressed & { readonly kind: 'stop' | 'read' });

/** The receiver is a negative number, which earlier releases read as an unknown sender. */
const PARTIES = formatOf<Parties, number>(
  ({ sender, receiver }) => sender ?? (receiver === undefined ? 0 : -receiver),
  (source) => (source > 0 ? { sender: source } : source < 0 ? { receiver: -source } : {}),
);
const ADDRESSED = { machine: PLAIN, id: PLAIN } as const;
const FOR_PATH = { ...ADDRESSED, data: PLAIN, path: PLAIN } as const;
// The trace has the same position in every operation, where earlier releases ignore it.
const TRACE_AFTER_6 = { unused6: GAP, trace: TRACE_CONTEXT } as const;
const TRACE_AFTER_4 = { unused4: GAP, unused5: GAP, ...TRACE_AFTER_6 } as const;
const EVENT = {
  ...FOR_PATH,
  requester: WATCHER,
  isRepeated: PLAIN,
  trace: TRACE_CONTEXT,
  wantsResponse: PLAIN,
  receiptPath: PLAIN,
} as const;
const END = { ...FOR_PATH, watched: PLAIN, reason: PLAIN, trace: TRACE_CONTEXT, request: PLAIN } as const;
const FROM_CHILD = { ...FOR_PATH, parties: PARTIES, ...TRACE_AFTER_6 } as const;
const SUBSCRIPTION = {
  ...ADDRESSED,
  subscription: PLAIN,
  skipsActive: PLAIN,
  acceptsPatches: PLAIN,
  ...TRACE_AFTER_6,
} as const;
const BARE = { ...ADDRESSED, unused3: GAP, ...TRACE_AFTER_4 } as const;
const WATCH = { ...ADDRESSED, watcher: WATCHER, ...TRACE_AFTER_4 } as const;

/**
 * Earlier releases would ignore an appended key, and some crash on an unknown kind. They read this as the end of a
 * subscription that does not exist, and return null, which is never the result of a keyed operation.
 */
const KEYED = tupleOf<Omit<KeyedOperation, 'kind'>>({
  unused0: { filler: 'unsubscribe' },
  ...ADDRESSED,
  unused3: { filler: 'keyed' },
  data: PLAIN,
  hash: PLAIN,
  digest: PLAIN,
  trace: TRACE_CONTEXT,
  awaits: PLAIN,
  isRepeated: PLAIN,
});

const UNKEYED = variantsOf<Exclude<Operation, KeyedOperation>>({
  start: { ...ADDRESSED, data: PLAIN, ...TRACE_AFTER_4 },
  send: EVENT,
  ask: EVENT,
  post: EVENT,
  done: END,
  error: END,
  outcome: FROM_CHILD,
  input: FROM_CHILD,
  timer: { ...FOR_PATH, timer: PLAIN, ...TRACE_AFTER_6 },
  retry: { ...ADDRESSED, isSkipping: PLAIN, ...TRACE_AFTER_4 },
  subscribe: SUBSCRIPTION,
  unsubscribe: SUBSCRIPTION,
  watch: WATCH,
  unwatch: WATCH,
  stop: BARE,
  read: BARE,
});

export const OPERATION: Format<Operation> = formatOf<Operation, readonly unknown[]>(
  (operation) => (operation.kind === 'keyed' ? KEYED.encode(operation) : UNKEYED.encode(operation)) as never,
  (data) =>
    data[0] === 'unsubscribe' && data[3] === 'keyed'
      ? { kind: 'keyed', ...KEYED.decode(data as never) }
      : UNKEYED.decode(data as never),
);

/** Returns {@link OPERATION} for a field that holds only some kinds of operations. */
export function operationFormat<Some extends Operation>(): Format<Some> {
  return OPERATION as Format<Some>;
}

export function isForMachine(operation: Operation): operation is MachineOperation {
  return operation.kind === 'start' || isEvent(operation) || isInput(operation);
}

export function isEvent(operation: Operation): operation is EventOperation | EndOperation {
  const { kind } = operation;
  return kind === 'send' || kind === 'ask' || kind === 'post' || kind === 'done' || kind === 'error';
}

export function isEnd(operation: Operation): operation is EndOperation {
  return operation.kind === 'done' || operation.kind === 'error';
}

export function isInput(operation: Operation): operation is InputOperation {
  const { kind } = operation;
  return kind === 'outcome' || kind === 'input' || kind === 'timer';
}

/** Returns whether an operation leaves its actor unchanged. */
export function isReadOnly({ kind }: Operation): boolean {
  return kind === 'read' || kind === 'subscribe' || kind === 'unsubscribe';
}

export function partiesOf(operation: InputOperation): Parties {
  return operation.kind === 'timer' ? {} : operation.parties;
}

export function machineOf([machine]: ActorKey): string {
  return machine;
}

export function idOf([, id]: ActorKey): string {
  return id;
}

/** Returns the key of the actor that an operation addresses, or that a watcher belongs to. */
export function keyOf({ machine, id }: Pick<Addressed, 'machine' | 'id'>): ActorKey {
  return [machine, id];
}

/** Reverses {@link keyOf}. */
export function namesOf([machine, id]: ActorKey): Pick<Addressed, 'machine' | 'id'> {
  return { machine, id };
}

/** Returns a copy of an operation that carries a trace context, or the operation itself if there is none. */
export function withTrace<Op extends Operation>(operation: Op, trace: TraceContext | undefined): Op {
  return trace === undefined ? operation : { ...operation, trace };
}

/** Returns a unique map key for an actor. The length prefix disambiguates names that contain a slash. */
export function uniqueName([machine, id]: ActorKey): string {
  return `${machine.length} ${machine}/${id}`;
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
