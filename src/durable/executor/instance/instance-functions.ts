import type { AnyActorRef, AnyStateMachine, EventObject } from 'xstate';
import { RecordTooLargeError, type SynodError } from '../../../../actors/support/errors.ts';
import { logicOf, parentOf } from '../../../../actors/xstate/actors.ts';
import { DATA_BYTES_MAX, type PackOptions, type UserData } from '../../data/user-data.ts';
import { isDataLoss } from '../../logic/errors.ts';
import { RELEASE } from '../../logic/steps/definition.ts';
import { FunctionTooLargeError } from '../../logic/steps/errors.ts';
import type { Change, HostedDriver, Space, StepsHost } from '../../logic/steps/host.ts';
import { HEADROOM_BYTES } from '../../logic/steps/room.ts';
import { asSent, keyAddressOf } from '../../logic/steps/work/event-keys.ts';
import { type ActorKey, type ChildPath, hasNamedKeys } from '../../messages/addresses.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import type { Addresses } from './addresses.ts';
import type { AttemptStarts } from './attempt-starts.ts';
import type { ChildNumbers } from './child-numbers.ts';
import type { Family } from './family.ts';

const COPIED: PackOptions = { pathOf: (path) => ['result', ...path], isTolerant: true };
/** A result must fit into the event that carries it. */
const RESULT_BYTES_MAX = DATA_BYTES_MAX - HEADROOM_BYTES;
/** No value other than a string, a bigint or an object is larger. */
const SCALAR_BYTES = 9;

export interface InstanceFunctionsOptions
  extends Partial<
    Pick<
      StepsHost,
      | 'services'
      | 'retry'
      | 'eventsMax'
      | 'isAcknowledged'
      | 'isAwaited'
      | 'isCancelQueued'
      | 'unsavedMacrosteps'
      | 'warnOnce'
      | 'failMacrostep'
      | 'keyAddressOf'
      | 'keepKey'
      | 'freeKey'
      | 'failForResult'
    >
  > {
  readonly key: ActorKey;
  readonly incarnation: string;
  /** See `DeliverTask.isRepeat`. */
  readonly isRepeat?: boolean;
  readonly logic: LogicLocator;
  readonly timeMs: () => number;
  /** Absent where no value is stored. */
  readonly data?: UserData;
  readonly space?: Space;
  /** Absent where no attempt runs. */
  readonly starts?: AttemptStarts;
  exportNameOf?(machine: AnyStateMachine): string | undefined;
  deadLetter?(path: ChildPath, event: EventObject, reason: DeadLetterReason): void;
  /** See {@link StepsHost.beginAdapting}. Returns the reason if the code must not run. */
  beginAdapting?(): Error | undefined;
}

/** Hosts the durable functions of an instance, and keeps what they report until the end of the macrostep. */
export class InstanceFunctions implements StepsHost {
  /** The rest of the current macrostep, which must wait for promise jobs. */
  readonly pending: (() => void)[] = [];
  /** Why a function cannot continue. */
  refusal: { readonly error: unknown } | undefined;
  /** What the functions have reported, each with its name. */
  readonly changes: (Change & { readonly name: string; readonly isRoot: boolean })[] = [];
  readonly previous: { readonly name: string; readonly version: string | undefined }[] = [];
  /** Set if the actor itself is a function. */
  root: HostedDriver | undefined;
  hasCancelled = false;
  readonly space: Space;
  readonly #options: InstanceFunctionsOptions;
  readonly #addresses: Addresses;
  readonly #numbers: ChildNumbers;
  readonly #family: Family;
  /** The functions that hold steps for a queued cancellation, and whether each has been released. */
  #held: Map<AnyActorRef, boolean> | undefined;

  constructor(options: InstanceFunctionsOptions, family: Family) {
    this.#family = family;
    this.#numbers = family.numbers;
    this.#options = options;
    this.#addresses = family.addresses;
    this.space = options.space ?? { spareBytes: Number.POSITIVE_INFINITY };
  }

  timeMs(): number {
    return this.#options.timeMs();
  }

  get key(): ActorKey {
    return this.#options.key;
  }

  get services(): unknown {
    return this.#options.services;
  }

  get retry(): StepsHost['retry'] {
    return this.#options.retry;
  }

  get hasNamedKeys(): boolean {
    return hasNamedKeys(this.#options.incarnation);
  }

  get floor(): number {
    return this.#numbers.floor;
  }

  get repeatedFloor(): number | undefined {
    const { rolledBack } = this.#numbers;
    if (rolledBack !== undefined) return rolledBack.floor ?? 0;
    return this.#options.isRepeat ? this.floor : undefined;
  }

  get generation(): number {
    return this.#numbers.generation;
  }

  get rolledBackGeneration(): number | undefined {
    const { rolledBack } = this.#numbers;
    return rolledBack && (rolledBack.generation ?? 0);
  }

  noteSkipped(child: AnyActorRef): void {
    const number = this.#family.knownNumberOf(child);
    if (number !== undefined) this.#numbers.noteSkipped(number);
  }

  countReceive(): number | undefined {
    const count = ++this.#numbers.receives;
    const earlier = this.#numbers.rolledBack?.receives;
    return earlier === undefined ? undefined : earlier - count;
  }

  get eventsMax(): number {
    return this.#options.eventsMax ?? Number.POSITIVE_INFINITY;
  }

  get isAcknowledged(): boolean {
    return this.#options.isAcknowledged === true;
  }

  get isAwaited(): boolean {
    return this.#options.isAwaited === true;
  }

  get isCancelQueued(): boolean {
    return this.#options.isCancelQueued === true;
  }

  get unsavedMacrosteps(): object | undefined {
    return this.#options.unsavedMacrosteps;
  }

  copy(value: unknown, subject?: string, isResult = false): unknown {
    const { data, key } = this.#options;
    const isSame =
      subject === undefined
        ? Object(value) !== value
        : ['undefined', 'boolean', 'number'].includes(typeof value);
    if (data === undefined || isSame) return value;
    const options: PackOptions =
      subject === undefined
        ? COPIED
        : { pathOf: (path) => [subject, ...path], isResult: () => isResult, bytesMax: RESULT_BYTES_MAX };
    try {
      return data.unpack(data.pack(key, value, options));
    } catch (error) {
      // Such a value is part of the context. Saving that fails the actor, where no `onError` can handle it.
      if (subject === undefined && isDataLoss(error)) return value;
      if (isResult && error instanceof RecordTooLargeError)
        throw new FunctionTooLargeError(`${subject} was not stored`);
      throw error;
    }
  }

  copyThrown(thrown: unknown, bytesMax: number = RESULT_BYTES_MAX): unknown {
    const { data } = this.#options;
    return data === undefined ? thrown : data.copyThrown(thrown, bytesMax);
  }

  failForResult(child: AnyActorRef | undefined, error: Error): void {
    this.#options.failForResult?.(child, error);
  }

  sizeOf(value: unknown): number {
    if (typeof value === 'string') return Buffer.byteLength(value) + SCALAR_BYTES;
    if (typeof value !== 'object' && typeof value !== 'bigint') return SCALAR_BYTES;
    return this.#options.data?.tryPack(value, Number.POSITIVE_INFINITY)?.byteLength ?? 0;
  }

  storeBeforeAttempts(): void {
    this.#options.starts?.noteValue();
  }

  afterJobs(run: () => void): void {
    this.pending.push(run);
  }

  nameOf(actor: AnyActorRef): string {
    const { logic } = this.#options;
    const name = this.#options.exportNameOf?.(logicOf(actor) as AnyStateMachine);
    return name ?? (logic.locationOf(logicOf(actor)!).place || actor.id);
  }

  deadLetter(actor: AnyActorRef, event: EventObject, reason: DeadLetterReason): void {
    this.#options.deadLetter?.(this.#addresses.pathOf(actor), asSent(event), reason);
    this.freeKey(keyAddressOf(event));
  }

  keyAddressOf(event: EventObject): string | undefined {
    // A statechart that forwards an event to a function has processed that event.
    return this.root && this.#options.keyAddressOf?.(event);
  }

  keepKey(address: string): void {
    this.#options.keepKey?.(address);
  }

  freeKey(address: string | undefined): void {
    this.#options.freeKey?.(address);
  }

  failMacrostep(error: Error): void {
    this.#options.failMacrostep?.(error);
  }

  beginAdapting(): boolean {
    const error = this.#options.beginAdapting?.();
    return error === undefined || !this.refuse(error);
  }

  refuse(error: unknown): boolean {
    this.refusal ??= { error };
    return true;
  }

  noteChange(actor: AnyActorRef, change: Change): void {
    this.changes.push({ ...change, name: this.nameOf(actor), isRoot: parentOf(actor) === undefined });
  }

  get hasHeld(): boolean {
    return Boolean(this.#held?.size);
  }

  noteHeld(actor: AnyActorRef, isHeld: boolean): void {
    if (isHeld) this.#held = (this.#held ?? new Map()).set(actor, false);
    else this.#held?.delete(actor);
  }

  /** Call it between macrosteps. A statechart may have ignored its cancellation, or kept it from a function. */
  releaseHeld(): void {
    for (const [actor, isReleased] of (!this.isCancelQueued && this.#held) || []) {
      this.#held!.set(actor, true);
      if (!isReleased) actor.send(RELEASE);
    }
  }

  warnOnce(topic: string, warning: () => SynodError): void {
    this.#options.warnOnce?.(topic, warning);
  }

  noteDriver(actor: AnyActorRef, driver: HostedDriver): void {
    if (parentOf(actor) === undefined) this.root = driver;
    if (driver.previous !== undefined)
      this.previous.push({ name: this.nameOf(actor), version: driver.previous.version });
  }
}
