import type { AnyStateMachine, EventObject } from 'xstate';
import type { Alarm } from '../../../../actors/core/world.ts';
import type { SynodError } from '../../../../actors/support/errors.ts';
import type { UserData } from '../../data/user-data.ts';
import { ChildLostError, ListenerLostError, RefusedLoadError } from '../../logic/errors.ts';
import { REPLY_TO } from '../../logic/responses.ts';
import type { FailedAttempt, LimitedAttempt } from '../../logic/retry/attempt-host.ts';
import { DeferredStepError } from '../../logic/steps/errors.ts';
import type { ServiceUse } from '../../logic/steps/work/service-use.ts';
import { type ActorKey, type ChildPath, machineOf, namesOf } from '../../messages/addresses.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import type { Load } from '../../messages/executor-messages.ts';
import { keyChangeOf } from '../../messages/operations/event.ts';
import type { CallerLink } from '../caller/caller-link.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import { AttemptStarts } from '../instance/attempt-starts.ts';
import { CancelHold } from '../instance/cancel-hold.ts';
import type { Instance } from '../instance/instance.ts';
import type { InstanceFunctions } from '../instance/instance-functions.ts';
import type { Interception } from '../instance/interception.ts';
import type { DeclaredQueues } from '../module/declared-queues.ts';
import { Namesakes } from '../module/namesakes.ts';
import type { ActivationScheduler } from './activation-scheduler.ts';
import type { DeployedCode, MachineEntry } from './deployed-code.ts';
import type { Outbox } from './outbox.ts';
import type { OutgoingEvents } from './outgoing-events.ts';

/** Describes the load or the entry of the mailbox that has caused the current macrostep. */
interface MacrostepCause {
  /** Whether it is the result of a child. Only such macrosteps are joined. */
  readonly isResult: boolean;
  /** See `DeliverTask.isRepeat`. Any load may be one. */
  readonly isRepeat: boolean;
  /** See `InstanceAttemptsOptions`. */
  readonly acceptedMs: number | undefined;
}

export interface InstanceServicesOptions {
  readonly deployed: DeployedCode;
  readonly outbox: Outbox;
  readonly outgoing: OutgoingEvents;
  readonly scheduler: ActivationScheduler;
  readonly interception: Interception | undefined;
  readonly caller: Pick<CallerLink, 'reportAttempt'> | undefined;
}

/** What the instance of an activation may ask of its executor and its shard: settings, permissions and warnings. */
export class InstanceServices {
  readonly number: number;
  readonly key: ActorKey;
  readonly incarnation: string;
  readonly outgoing: OutgoingEvents;
  readonly interception: Interception | undefined;
  protected readonly deployed: DeployedCode;
  protected readonly outbox: Outbox;
  protected readonly scheduler: ActivationScheduler;
  readonly #caller: InstanceServicesOptions['caller'];
  protected readonly entry: MachineEntry | undefined;
  /** Set if an operator's retry has loaded the actor. */
  retry: Load['retry'];
  readonly eventsMax: number;
  /** See `DeliverTask.isAcknowledged`. */
  isAcknowledged = false;
  /** See `StepsHost.isAwaited`. */
  isAwaited = false;
  #isCancelQueued: boolean;
  /** The promises that a start or a retry would run. They wait here for as long as {@link isCancelQueued}. */
  cancelHold: CancelHold | undefined;
  /** See `Load.haltsAfterStart`. */
  protected haltsAfterStart: boolean;
  protected cause: MacrostepCause;
  /** See `InstanceAttemptsOptions`. */
  timerMs: number | undefined;
  readonly unstarted: ReadonlySet<string> | undefined;
  readonly remote: Load['remote'];
  /** Undefined until the actor has had an attempt. */
  protected usedStarts: AttemptStarts | undefined;
  readonly #refusal: Load['refusal'];
  /** Whether the current macrostep tries new code on a function, and whether a function had no room for its event. */
  protected isAdapting = false;
  protected isFull = false;
  /** Set if a caller has sent the event of the current macrostep with an idempotency key. */
  protected keyed: { readonly event: EventObject; readonly address: string } | undefined;

  constructor(number: number, load: Load, options: InstanceServicesOptions) {
    const { key, incarnation } = load;
    this.deployed = options.deployed;
    this.outbox = options.outbox;
    this.outgoing = options.outgoing;
    this.scheduler = options.scheduler;
    this.interception = options.interception;
    this.#caller = options.caller;
    this.eventsMax = load.mailboxMax ?? Number.POSITIVE_INFINITY;
    this.#refusal = load.refusal;
    this.#isCancelQueued = load.isCancelQueued === true;
    if (load.retry !== undefined || load.snapshot === undefined) this.holdForCancel();
    this.haltsAfterStart = load.haltsAfterStart === true;
    this.unstarted = load.unstarted && new Set(load.unstarted);
    this.usedStarts = load.starts && new AttemptStarts(key, number, this.outbox, load.starts);
    this.remote = load.remote;
    this.cause = { isResult: false, isRepeat: true, acceptedMs: load.sinceMs };
    this.number = number;
    this.key = key;
    this.incarnation = incarnation;
    this.entry = this.deployed.machineNamed(machineOf(key));
  }

  get isRepeat(): boolean {
    return this.cause.isRepeat;
  }

  get acceptedMs(): number | undefined {
    return this.cause.acceptedMs;
  }

  /**
   * Whether an accepted cancellation is on its way: still in the shard's mailbox, or already the `cancelTask` of the actor's
   * queue. Until it arrives, the actor starts no new work that it would abort.
   */
  get isCancelQueued(): boolean {
    return this.#isCancelQueued;
  }

  setCancelQueued(isQueued: boolean): void {
    this.#isCancelQueued = isQueued;
  }

  get machine(): AnyStateMachine {
    return this.entry!.machine;
  }

  get logic(): LogicLocator {
    return this.deployed.logic;
  }

  get alarm(): Alarm {
    return this.scheduler.alarm;
  }

  get timeMs(): () => number {
    return this.scheduler.timeMs;
  }

  hasMachine(name: string): boolean {
    return this.deployed.code.machines.has(name);
  }

  exportNameOf(machine: AnyStateMachine): string | undefined {
    return this.deployed.versions.nameOf(machine);
  }

  get queues(): DeclaredQueues {
    return this.deployed.code.queues;
  }

  compareLimits(request: LimitedAttempt): void {
    const warning = Namesakes.of(this.queues).compare(request);
    if (warning !== undefined) this.outbox.warn(warning);
  }

  get holdsAttempts(): boolean {
    return this.haltsAfterStart || this.cancelHold !== undefined || this.scheduler.holdsAttempts(this.number);
  }

  holdForCancel(): void {
    if (this.isCancelQueued) this.cancelHold ??= new CancelHold();
  }

  get starts(): AttemptStarts {
    this.usedStarts ??= new AttemptStarts(this.key, this.number, this.outbox);
    return this.usedStarts;
  }

  attemptFailed(error: unknown, attempt: FailedAttempt): void {
    this.#caller?.reportAttempt(this.key, error, attempt);
  }

  get data(): UserData {
    return this.deployed.data;
  }

  get services(): unknown {
    return this.deployed.code.services;
  }

  get serviceUse(): ServiceUse | undefined {
    const { serviceUse } = this.deployed.code;
    return serviceUse?.isRead ? serviceUse : undefined;
  }

  beginAdapting(): Error | undefined {
    if (this.#refusal !== undefined) return new RefusedLoadError(this.#refusal);
    if (!this.isAdapting) this.outbox.report({ kind: 'adapting', activation: this.number });
    this.isAdapting = true;
    return undefined;
  }

  deadLetter(path: ChildPath, event: EventObject, reason: DeadLetterReason): void {
    // The shard rejects the call, or else records the dead letter. A request is rejected by its response.
    if (reason === 'full' && path.length === 0 && !(REPLY_TO in event)) this.isFull = true;
    else this.outgoing.dropped(this.key, path, event, reason);
  }

  keyAddressOf(event: EventObject): string | undefined {
    return event === this.keyed?.event ? this.keyed.address : undefined;
  }

  keepKey(address: string): void {
    this.outbox.addSent({
      kind: 'sent',
      operation: keyChangeOf('keep', { ...namesOf(this.key), path: [address] }),
    });
  }

  freeKey(address: string | undefined): void {
    if (address === undefined) return;
    this.outbox.addSent({
      kind: 'sent',
      operation: keyChangeOf('free', { ...namesOf(this.key), path: [address] }),
    });
  }

  logged(values: readonly unknown[]): void {
    console.log(`${this.key.join('/')}:`, ...values);
  }

  protected warnOfChanges({ changes }: InstanceFunctions): void {
    for (const { kind, name, text } of changes.splice(0)) {
      if (kind === 'deferred') this.warnOnce(`deferred ${name}`, () => new DeferredStepError(name, text));
    }
  }

  /** Returns the error that must fail the actor because a restart would lose a part of it, if there is such a part. */
  protected lossOf({ unsaved }: Instance): SynodError | undefined {
    if (unsaved === undefined || !this.deployed.isDurable) return undefined;
    const { kind, name } = unsaved;
    return kind === 'listener' ? new ListenerLostError(name) : new ChildLostError(name, kind);
  }

  warnOnce(topic: string, warning: () => SynodError): void {
    const { warned } = this.entry!;
    if (!warned.has(topic)) this.outbox.warn(warning());
    warned.add(topic);
  }
}
