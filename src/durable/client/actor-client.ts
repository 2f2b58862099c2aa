import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import type { Cancel } from '../../../actors/core/world.ts';
import { BadOptionError, isSynodError, SynodError, type Warning } from '../../../actors/support/errors.ts';
import { isolatedCallback, warningCallback } from '../../../actors/support/isolated-callback.ts';
import type { Gateway, GatewayUser } from '../../client/gateway.ts';
import { RECOVERY_MS } from '../../client/outages.ts';
import { GivenUpError, TimeoutError } from '../../errors.ts';
import { flushEqualWarnings } from '../../support/equal-warnings.ts';
import { activeTrace } from '../../support/tracing/open-telemetry.ts';
import { type CodecSource, hasReferences } from '../data/codec/data-codec.ts';
import { randomCodecIn } from '../data/event-digest.ts';
import { inputDigestOf } from '../data/input-digest.ts';
import { keyedOperation } from '../data/key-record.ts';
import type { SavedMachine } from '../data/saved-machine.ts';
import { fromStored } from '../data/stored-snapshot.ts';
import { EVENT, type PackOptions, UserData } from '../data/user-data.ts';
import { BadSchemasError, type SchemaTable } from '../executor/module/schemas.ts';
import { parse } from '../executor/module/validation.ts';
import type { Outgoing } from '../logic/remote-actor.ts';
import { checkNotStopEvent, withOrigin } from '../logic/responses.ts';
import { functionOf } from '../logic/steps/definition.ts';
import { describeThrown } from '../logic/thrown.ts';
import { type ActorKey, type ChildPath, keyOf } from '../messages/addresses.ts';
import { type Reply, SYSTEM_NAME } from '../messages/client-messages.ts';
import { type DeadLetterReason, isDeadLetter, type Notice } from '../messages/dead-letters.ts';
import type { EventCursor } from '../messages/emitted-events.ts';
import type { EventOperation } from '../messages/operations/event.ts';
import type { KeyedOperation, Milestone } from '../messages/operations/keyed.ts';
import type { StartOperation } from '../messages/operations/start.ts';
import { isForMachine, type Operation, withTrace } from '../messages/operations.ts';
import { placeActor } from '../messages/placement.ts';
import { SCHEDULE_MACHINE } from '../messages/schedules.ts';
import { type CallerSettings, callerSettings } from '../settings.ts';
import { type CallLimits, RELAYED, type RelayedOptions } from './call-limits.ts';
import { DeadLetterError, EventDroppedError } from './errors.ts';
import { EventReads, type PendingPage } from './event-reads.ts';
import { failureWarner } from './failure-warnings.ts';
import { describeActor, describeOperation, rejectionError } from './outcomes.ts';
import { ShardConnection, type ShardConnectionOptions } from './shard-connection.ts';
import { reviveSnapshot, UNKNOWN_SNAPSHOT } from './snapshots.ts';
import type { Machines } from './stand-ins.ts';
import type { ActorObserver } from './subscriptions.ts';
import type { ApplicationTransaction, WriteInTransaction } from './types.ts';

const INPUT: PackOptions = { pathOf: (path) => ['input', ...path] };

export interface ActorName {
  readonly machine: string;
  readonly id: string;
}

/**
 * Called when an actor's machine throws. `willRestart` is true if the actor will restart from its last
 * snapshot.
 */
export type ActorFailedHandler = (actor: ActorName, error: unknown, willRestart: boolean) => void;

/** Called for each dead letter: an event that its actor did not process. */
export type DeadLetterHandler = (actor: ActorName, event: EventObject, reason: DeadLetterReason) => void;

/**
 * Options for how a client encodes user data, and the callbacks through which it notifies the application.
 */
export interface ClientSettings {
  readonly codecs?: CodecSource | undefined;
  readonly schemas?: SchemaTable | undefined;
  /** Any options that include the caller's settings. */
  readonly settings?: CallerSettings;
  readonly onActorFailed?: ActorFailedHandler | undefined;
  readonly onDeadLetter?: DeadLetterHandler | undefined;
  /** Leaves failures and dead letters unacknowledged, for the application's own clients to report. */
  readonly ignoresNotices?: boolean | undefined;
  /** Called with warnings about data loss. Defaults to `process.emitWarning`. */
  readonly onWarning?: ((warning: Warning) => void) | undefined;
}

export interface ActorClientOptions extends ClientSettings {
  readonly machines: Machines;
  readonly gateway: Gateway;
  /** The name under which the client joins the gateway. */
  readonly name: string;
  /** Must be unique among the clients of the system. */
  readonly clientId: string;
  /** The nodes that host the shards. Actors are partitioned across these shards. */
  readonly nodes: readonly string[];
  /** Set only in a system on PostgreSQL. */
  readonly writeInTransaction?: WriteInTransaction;
  /** Whether the storage can go back in time while the client is running. */
  readonly mayRewind?: boolean;
  readonly sequenceOf?: ShardConnectionOptions['sequenceOf'];
  readonly transit?: ShardConnectionOptions['transit'];
}

/** Routes each operation to the shard that owns its actor, and packs and unpacks user data. */
export class ActorClient implements Outgoing {
  readonly gateway: Gateway;
  readonly connections: readonly ShardConnection[];
  readonly settings: Required<CallerSettings>;
  readonly data: UserData;
  readonly warn: (warning: Error) => void;
  readonly schemas: SchemaTable;
  readonly #warned = new Set<string>();
  readonly #machines: Machines;
  readonly #codecs: CodecSource | undefined;
  readonly #eventReads: EventReads;
  readonly #writeInTransaction: WriteInTransaction | undefined;
  readonly #onActorFailed: ActorFailedHandler;
  readonly #onDeadLetter: DeadLetterHandler | undefined;
  /** Caches decoded snapshots, so that all subscribers of an actor receive the same object, as in XState. */
  readonly #lastSnapshots = new WeakMap<Uint8Array, AnyMachineSnapshot>();

  /** @param others Additional gateway users that join under the client's name. */
  constructor(options: ActorClientOptions, ...others: readonly GatewayUser[]) {
    const { gateway, name, clientId, nodes, codecs, onActorFailed, onDeadLetter } = options;
    const warn = warningCallback(options.onWarning);
    this.gateway = gateway;
    this.#machines = options.machines;
    this.#codecs = codecs;
    this.schemas = options.schemas ?? new Map();
    this.#eventReads = new EventReads(gateway, name);
    this.settings = callerSettings(options.settings ?? {});
    this.#writeInTransaction = options.writeInTransaction;
    this.warn = warn;
    this.data = new UserData({ codecs, settings: this.settings, outgoing: this });
    this.#onActorFailed = isolatedCallback('onActorFailed', onActorFailed ?? failureWarner());
    this.#onDeadLetter = onDeadLetter && isolatedCallback('onDeadLetter', onDeadLetter);
    this.connections = nodes.map(
      (node) =>
        new ShardConnection({
          gateway,
          node,
          clientId,
          send: (message) => gateway.send(name, node, message),
          onNotice: (notice) => this.#report(notice),
          ignoresNotices: options.ignoresNotices,
          mayRewind: options.mayRewind,
          sequenceOf: options.sequenceOf,
          transit: options.transit,
          needsNotices: onActorFailed !== undefined || onDeadLetter !== undefined,
        }),
    );
    const broadcasts: GatewayUser = {
      receive: (message, node) => this.connections[nodes.indexOf(node)]?.receive(message, node),
    };
    if (name !== SYSTEM_NAME) gateway.join(SYSTEM_NAME, broadcasts);
    gateway.join(name, ...this.connections, this.#eventReads, ...others);
  }

  /** Whether this process lacks the machines module, as the command line does. {@link pack} then applies no schemas. */
  get lacksSchemas(): boolean {
    return Object.keys(this.#machines).length === 0;
  }

  /**
   * Parses an event or an input with the schemas of an actor's machine, if it has any, and packs the result.
   * @throws InvalidDataError if the schemas reject the value.
   * @throws BadOptionError if the value cannot be packed, or is the event `xstate.stop`.
   * @throws RecordTooLargeError if the packed value exceeds the size limit.
   * @throws DataLossError if the value cannot be stored unchanged.
   */
  pack(key: ActorKey, what: 'event' | 'input', value: unknown): Uint8Array {
    const schemas = this.schemas.get(key[0]);
    return this.#packUnparsed(key, what, schemas ? parse(schemas, key, what, value) : value);
  }

  /**
   * Returns the operation that starts an actor.
   * @throws Error for the same reasons as {@link pack}.
   */
  startOf(key: ActorKey, input: unknown, keepExisting: boolean | undefined): StartOperation {
    const [machine, id] = key;
    const data = this.pack(key, 'input', input);
    if (functionOf(this.#machines[machine]) === undefined) return { kind: 'start', machine, id, data };
    // A schema may add a different default each time, such as the current time.
    const given = this.schemas.get(machine)?.input === undefined ? data : this.data.tryPack(input);
    const inputDigest = given === undefined ? inputDigestOf(data) : this.data.digestOfInput(input, given);
    return { kind: 'start', machine, id, data, inputDigest, ...(keepExisting && { keepsExisting: true }) };
  }

  #packUnparsed(key: ActorKey, what: 'event' | 'input', value: unknown): Uint8Array {
    if (what === 'event') checkNotStopEvent(value);
    try {
      return this.data.pack(key, value, what === 'event' ? EVENT : INPUT);
    } catch (error) {
      if (isSynodError(error)) throw error;
      throw new BadOptionError(what, value, '', describeThrown(error));
    }
  }

  /**
   * Adds an idempotency key to the operation that delivers an event.
   * @throws SynodError if a repetition of the call could not be recognized.
   */
  withKey(
    operation: EventOperation,
    event: unknown,
    key: string,
    awaits: Milestone,
    options?: object,
  ): KeyedOperation {
    const { caller, event: sent = event } = (options as RelayedOptions | undefined)?.[RELAYED] ?? {};
    // A schema may add a different default each time, such as the current time.
    const isAsSent = sent === event && !this.schemas.has(operation.machine);
    const data = isAsSent ? operation.data : this.#packUnparsed(keyOf(operation), 'event', sent);
    const keyed = keyedOperation(operation, key, awaits, { caller, data });
    const codec = randomCodecIn(sent, keyed.digest, this.#codecs);
    if (codec === undefined) return keyed;
    throw new SynodError(
      'SYNOD_UNSUPPORTED',
      `${describeOperation(operation)} was rejected, because it has an idempotency key, and the codec '${codec}' encodes the same value differently each time, so a repeated call would look like another event. Make its \`encode\` deterministic, or keep the value out of the event`,
    );
  }

  /** Unpacks an error or an event for a callback. Never throws. */
  unpack(bytes: Uint8Array | undefined): unknown {
    return withOrigin(this.data.unpack(bytes, true), 'failure');
  }

  /**
   * Decodes a packed snapshot into an XState snapshot.
   * @throws Error if a codec is missing or throws.
   */
  snapshotOf(
    machine: AnyStateMachine,
    key: ActorKey,
    bytes: Uint8Array | undefined,
    failure?: { readonly status: 'error'; readonly error: unknown },
  ): AnyMachineSnapshot {
    if (bytes === undefined) return { ...UNKNOWN_SNAPSHOT, ...failure } as unknown as AnyMachineSnapshot;
    const stored = this.data.unpack(bytes) as object;
    if (failure === undefined) return this.#revive(machine, key, stored);
    return reviveSnapshot(machine, key, { ...savedOf(stored), ...failure }, this, this.#machines);
  }

  /** Like {@link snapshotOf}, but returns undefined while the actor is active, which is much cheaper. */
  finalSnapshotOf(
    machine: AnyStateMachine,
    key: ActorKey,
    bytes: Uint8Array,
  ): AnyMachineSnapshot | undefined {
    const stored = this.data.unpack(bytes) as object;
    return savedOf(stored).status === 'active' ? undefined : this.#revive(machine, key, stored);
  }

  /** Returns the cached result of {@link snapshotOf}, so that subscribers share one snapshot object. */
  sharedSnapshotOf(machine: AnyStateMachine, key: ActorKey, bytes: Uint8Array): AnyMachineSnapshot {
    const snapshot = this.#lastSnapshots.get(bytes) ?? this.snapshotOf(machine, key, bytes);
    this.#lastSnapshots.set(bytes, snapshot);
    return snapshot;
  }

  /**
   * Submits an operation and resolves with its reply, which may be a rejection: see {@link accepted}. Rejects
   * if the timeout expires or the signal is aborted.
   */
  submit(operation: Operation, { timeoutMs, signal }: CallLimits): Promise<Reply> {
    if (signal?.aborted) return Promise.reject(abortErrorOf(operation));
    const { session } = this.#connectionOf(keyOf(operation));
    let abort: (() => void) | undefined;
    const replied = new Promise<Reply>((resolve, reject) => {
      const submission = session.submit(traced(operation), timeoutMs, { resolve, reject });
      if (signal === undefined) return;
      abort = () => {
        reject(abortErrorOf(operation));
        session.abandon(submission);
      };
    });
    if (signal === undefined || abort === undefined) return replied;
    signal.addEventListener('abort', abort);
    return replied.finally(() => signal.removeEventListener('abort', abort!));
  }

  /** Makes each shard check whether the starts that it waits for have arrived. */
  wakeShards(): void {
    for (const node of this.gateway.nodes) this.gateway.send(SYSTEM_NAME, node, { type: 'readInbox' });
  }

  /** Writes operations in a transaction of the application, instead of submitting them. */
  async writeIn(
    transaction: ApplicationTransaction,
    operations: readonly Operation[],
    signal?: AbortSignal,
  ): Promise<void> {
    if (this.#writeInTransaction === undefined)
      throw new SynodError(
        'SYNOD_UNSUPPORTED',
        'the `transaction` option needs a system on PostgreSQL. Create the system with `postgres`, or omit the option',
      );
    if (signal?.aborted) throw abortErrorOf(operations[0]!);
    for (const operation of operations) this.#connectionOf(keyOf(operation)).session.noteWritten(operation);
    await this.#writeInTransaction(transaction, operations.map(traced));
  }

  /** Returns the reply, or throws its error if the shard has rejected the operation. */
  accepted(operation: Operation, reply: Reply): Reply {
    const error = this.errorOf(operation, reply);
    if (error !== undefined) throw error;
    return reply;
  }

  /** Returns the error for a reply that is a rejection, or undefined for any other reply. */
  errorOf(operation: Operation, reply: Reply): Error | undefined {
    if (reply === null || reply.kind === 'snapshot' || reply.kind === 'response') return undefined;
    return rejectionError(operation, reply.kind, this.unpack(reply.error));
  }

  /**
   * Subscribes to an actor, and returns a function that unsubscribes.
   * @throws ClosedError if the client is closed.
   */
  subscribe(key: ActorKey, observer: ActorObserver): Cancel {
    return this.#connectionOf(key).subscribe(key, observer);
  }

  /** Requests the next page of an actor's emitted events. See {@link EventReads.read}. */
  readEvents(key: ActorKey, cursor: EventCursor): PendingPage {
    return this.#eventReads.read(this.#connectionOf(key), key, cursor);
  }

  /** Returns the error for a wait for an actor's snapshot that has timed out. */
  waitError(key: ActorKey, what: string, timeoutMs: number): Error {
    const advice = 'the actor is not affected. Increase timeoutMs to wait longer';
    const error = new TimeoutError(what, timeoutMs, advice);
    return this.gateway.outages.explain(error, Math.min(timeoutMs, RECOVERY_MS), [
      this.#connectionOf(key).node,
    ]);
  }

  /**
   * Sends an event without waiting for the result. If the event is not processed, it is reported as a dead
   * letter.
   */
  sent(key: ActorKey, event: EventObject, path: ChildPath): void {
    const [machine, id] = key;
    const reject = (cause: unknown): void => {
      if (this.#onDeadLetter !== undefined) this.#onDeadLetter({ machine, id }, event, 'rejected');
      // No shard has stored this dead letter, so it would vanish.
      else
        this.warnOnce(
          `dropped ${machine} ${Object(cause).code}`,
          () => new EventDroppedError(describeActor(key), cause),
        );
    };
    try {
      if (typeof event?.type !== 'string') throw new TypeError('not an event');
      // The schemas of a machine do not describe its children.
      const data =
        path.length === 0 ? this.pack(key, 'event', event) : this.#packUnparsed(key, 'event', event);
      const operation: Operation = { kind: 'post', machine, id, data, path };
      // Report a dead letter only if the event was never sent. Otherwise the actor may have processed it.
      const outcome = {
        resolve: () => {},
        reject: (error: Error) => submission.sends === 0 && reject(error),
      };
      const submission = this.#connectionOf(key).session.submit(
        traced(operation),
        Number.POSITIVE_INFINITY,
        outcome,
      );
    } catch (error) {
      if (error instanceof BadSchemasError) this.warn(error);
      reject(error);
    }
  }

  warnOnce(topic: string, warning: () => Error): void {
    if (this.#warned.has(topic)) return;
    this.#warned.add(topic);
    this.warn(warning());
  }

  close(): void {
    flushEqualWarnings();
    this.#eventReads.close();
    for (const connection of this.connections) connection.close();
  }

  #revive(machine: AnyStateMachine, key: ActorKey, stored: object): AnyMachineSnapshot {
    return reviveSnapshot(machine, key, savedOf(stored), this, this.#machines, hasReferences(stored));
  }

  #connectionOf(key: ActorKey): ShardConnection {
    return placeActor(key, this.connections);
  }

  #report(notice: Notice): void {
    if (notice.kind === 'failed') {
      const { actor, error, restarts } = notice;
      const [machine, id] = actor;
      this.#onActorFailed({ machine, id }, this.unpack(error), restarts);
    } else if (isDeadLetter(notice)) {
      const { operation, reason } = notice;
      const { machine, id } = operation;
      if (this.#onDeadLetter !== undefined)
        this.#onDeadLetter({ machine, id }, this.data.eventOf(operation, true), reason);
      else if (isUnnoticed(operation, reason))
        this.warnOnce(
          // A row of the inbox can name any machine.
          `dead letter ${Object.hasOwn(this.#machines, machine) && machine} ${reason}`,
          () => new DeadLetterError(describeActor([machine, id]), reason),
        );
    }
  }
}

/**
 * Returns whether only a dead letter shows that an event was lost. A caller or a requester gets an error, an exception has its own
 * warning, and a deletion or the end of a child is meant to drop events.
 */
function isUnnoticed(operation: Operation, reason: DeadLetterReason): boolean {
  if (reason === 'conflict' || reason === 'rejected') return true;
  if (operation.kind !== 'post' || operation.requester !== undefined) return false;
  return reason === 'full' || (reason !== 'threw' && reason !== 'stopped' && operation.path.length === 0);
}

function abortErrorOf(operation: Operation): GivenUpError {
  return new GivenUpError(
    describeOperation(operation),
    'its signal was aborted',
    'If it was already sent, it may still take effect',
  );
}

function savedOf(stored: object): SavedMachine {
  return fromStored(stored).snapshot as SavedMachine;
}

/** Adds the caller's trace context to an operation that runs a machine. */
function traced(operation: Operation): Operation {
  // Each timer of a schedule starts the next, so its trace would never end.
  if (operation.trace !== undefined || operation.machine === SCHEDULE_MACHINE) return operation;
  return isForMachine(operation) || operation.kind === 'retry' || operation.kind === 'keyed'
    ? withTrace(operation, activeTrace())
    : operation;
}
