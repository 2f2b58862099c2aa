import type { Arrivals } from '../../../../machines/shared/arrivals.ts';
import { isCancel } from '../../data/event-type.ts';
import { FORMAT_4_INCARNATION } from '../../data/migrations/format-4-names.ts';
import { type Caller, callerPath, machineOf } from '../../messages/addresses.ts';
import type { Load, MachineSummary } from '../../messages/executor-messages.ts';
import { NO_ENTRY } from '../../messages/executor-messages.ts';
import type { EventOperation } from '../../messages/operations/event.ts';
import { isBarrier, isForMachine, type MachineOperation, type Operation } from '../../messages/operations.ts';
import type { ShardClock } from '../clock.ts';
import type { Executors, UnsentTask } from '../executors/executors.ts';
import type { RankOf } from '../executors/ranks.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Mailboxes } from '../mailboxes/mailboxes.ts';
import { retryPartsOf } from '../mailboxes/retries.ts';
import type { Pace } from '../pace.ts';
import type { Probation } from '../probation/probation.ts';
import type { Replies } from '../responses/replies.ts';
import type { Streams } from '../responses/streams.ts';
import type { Source } from '../state/actor/usage.ts';
import type { Entry } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { LoadHazards } from './load-hazards.ts';
import { Loads } from './loads.ts';
import { sendersIn, settledIn } from './queued-inputs.ts';
import type { RecordingFor } from './recordings.ts';
import type { RemoteAttempts } from './remote-attempts.ts';
import type { StartRecords } from './start-records.ts';

const THROTTLE_CHECK_MS = 100;
/** The `idleUntil` of a task that travels only with others. */
const NEVER = Number.POSITIVE_INFINITY;

interface ActivationsOptions {
  readonly executors: Executors;
  readonly rankOf: RankOf;
  readonly limiter: Limiter;
  readonly remote: RemoteAttempts | undefined;
  readonly starts: StartRecords;
  readonly mailboxes: Mailboxes;
  readonly summaryOf: (machine: string) => MachineSummary | undefined;
  readonly replies: Replies;
  readonly streams: Streams;
  readonly probation: Probation | undefined;
  readonly clock: ShardClock;
  readonly recordingFor: RecordingFor | undefined;
  readonly mailboxMax: number;
  readonly countShardsHere: () => number;
  readonly pace: Pace;
  readonly arrivals: Arrivals;
}

/** Loads actors on executors, passes them their mailbox entries, and unloads them. */
export class Activations {
  readonly #options: ActivationsOptions;
  readonly loads: Loads;
  readonly starts: StartRecords;
  readonly hazards: LoadHazards = new LoadHazards();
  readonly #byActivation = new Map<number, ManagedActor>();
  /** Actors whose next `ask` or read is waiting for its caller to receive earlier replies. */
  readonly #throttled = new Set<ManagedActor>();
  #isCheckScheduled = false;

  constructor(options: ActivationsOptions) {
    this.#options = options;
    this.starts = options.starts;
    this.loads = new Loads(options.executors, options.countShardsHere, options.pace);
  }

  actorOf(activation: number): ManagedActor | undefined {
    return this.#byActivation.get(activation);
  }

  /** Releases what an actor no longer needs in the lifecycle state that it has entered. */
  noteState(actor: ManagedActor): void {
    this.loads.delete(actor);
    this.starts.noteState(actor);
    this.#options.limiter.noteState(actor);
    this.#options.remote?.noteState(actor);
  }

  activate(actor: ManagedActor): void {
    const { executors, streams, probation, recordingFor } = this.#options;
    const { key, name, dueMs } = actor;
    const { activation: previous, savesEachStep } = actor.execution;
    const { processed } = actor.mailbox;
    const { loadMs } = actor.active!;
    const { incarnation, snapshot, lastChild } = actor.record!;
    const activation = executors.nextActivation();
    if (previous !== undefined) this.#byActivation.delete(previous);
    this.#byActivation.set(activation, actor);
    actor.execution.open(activation);
    actor.mailbox.rewind();
    const isBackground = actor.usage.isBackgroundAt(this.#options.clock.now());
    const unstarted = this.#options.limiter.unstartedAttemptsOf(key);
    const isLent = this.#options.remote?.lendIfGranted(actor);
    // A suspect may be held back for a long time, during which others must still be woken. So may a lent job on a blocked thread.
    this.loads.add(actor, isBackground && !isLent && !probation?.accuses(actor));
    const isObserved = streams.isObserved(name);
    const refusal = this.hazards.refusalFor(actor);
    const remote = this.#options.remote?.forLoad(actor);
    const starts = this.starts.recordsOf(name, incarnation);
    const load = {
      key,
      incarnation,
      snapshot: snapshot?.bytes,
      lastChild,
      senders: sendersIn(actor),
      settled: settledIn(actor),
      unstarted,
      // An overdue actor has been waiting since it became due.
      sinceMs: dueMs && dueMs <= loadMs ? dueMs : this.#options.arrivals.nextMs(),
      ...retryPartsOf(actor),
      previous,
      isObserved,
      mailboxMax: this.#options.mailboxMax,
      ...(actor.isCancelQueued && { isCancelQueued: true }),
      ...(actor.haltsAfterStart && { haltsAfterStart: true }),
      ...(starts && { starts }),
      ...(remote && { remote }),
      ...(refusal && { refusal }),
      ...(savesEachStep && { savesEachStep: true }),
      ...(probation?.isActive && { reportsPromises: true }),
      ...(recordingFor && { recording: recordingFor(actor) }),
    };
    const send = (): void => this.#sendLoad(actor, activation, processed, load);
    if (probation === undefined) send();
    else probation.admitLoad(actor, send);
  }

  /** @param sequence Loading resumes the actor's children, so the entries that started them must be durable first. */
  #sendLoad(actor: ManagedActor, activation: number, sequence: number, load: Load): void {
    const { executors, limiter, probation, rankOf } = this.#options;
    // Without a snapshot, the executor does nothing before the `start`.
    const idleUntil = load.snapshot === undefined && this.#isFunction(actor) ? NEVER : this.#store(sequence);
    executors.assign(actor.key, { kind: 'load', activation, sequence, load, rank: rankOf(actor), idleUntil });
    // A trial must distinguish the load from the code that follows it.
    if (!probation?.isActive) limiter.sendWithLoad(actor, idleUntil);
  }

  /** Commits the entries up to a sequence number without waiting for the executor to ask, and returns that number. */
  #store(sequence: number): number {
    if (sequence > this.#options.executors.durable) this.#options.mailboxes.hurry();
    return sequence;
  }

  #isFunction({ key }: ManagedActor): boolean {
    return this.#options.summaryOf(machineOf(key))?.isFunction === true;
  }

  deactivate(actor: ManagedActor): void {
    const { key } = actor;
    const { activation } = actor.execution;
    if (activation === undefined) return;
    // The executor has stopped these actors by itself, and only has to forget them.
    const hasStopped = actor.state === 'done' || this.#options.limiter.isQueuedJob(actor);
    const idleUntil = hasStopped ? NEVER : undefined;
    this.#options.executors.assign(key, { kind: 'unload', activation, sequence: NO_ENTRY, idleUntil });
    this.#byActivation.delete(activation);
    actor.execution.close();
  }

  /** Updates the rank of an actor. A caller also advances the tasks that its executor already has. */
  noteAddressed(actor: ManagedActor, source: Source): void {
    const { executors, limiter, clock } = this.#options;
    const { key, state, mailbox, usage } = actor;
    const { activation } = actor.execution;
    const nowMs = clock.now();
    const isPromoted = source === 'caller' && usage.isBackgroundAt(nowMs);
    usage.noteAddressed(source, nowMs);
    if (!isPromoted || activation === undefined) return;
    if (state === 'loading' || mailbox.dispatched > 0 || limiter.isHeldBy(actor))
      executors.assign(key, { kind: 'promote', activation, sequence: NO_ENTRY });
  }

  /** Notes that a caller waits for the result of an actor. That caller may be a step for which a closing process is waiting. */
  noteAwaited(actor: ManagedActor): void {
    if (this.#options.executors.closing === 'quiescing') this.exempt(actor);
  }

  /** Lets a loaded actor start attempts without limits, although its executor is held. */
  exempt({ key, execution: { activation } }: ManagedActor): void {
    if (activation !== undefined)
      this.#options.executors.assign(key, { kind: 'exempt', activation, sequence: NO_ENTRY });
  }

  sendReceipt({ key }: ManagedActor, activation: number): void {
    this.#options.executors.assign(key, { kind: 'receipt', activation, sequence: NO_ENTRY });
  }

  /** Asks the executor to start no further attempt. It responds with a `paused` report. */
  pause(actor: ManagedActor, { sequence }: Entry): void {
    if (actor.execution.pause !== undefined) return;
    actor.execution.requestPause();
    this.#options.executors.assign(actor.key, {
      kind: 'pause',
      activation: actor.execution.activation!,
      sequence,
    });
  }

  resume(actor: ManagedActor): void {
    actor.execution.resume();
    this.#options.executors.assign(actor.key, {
      kind: 'resume',
      isCancelQueued: actor.isCancelQueued,
      activation: actor.execution.activation!,
      sequence: NO_ENTRY,
    });
  }

  stop({ key, execution, mailbox }: ManagedActor): void {
    this.#options.executors.assign(key, {
      kind: 'stop',
      activation: execution.activation!,
      sequence: mailbox.at(0)!.sequence,
    });
  }

  /**
   * Pipelines entries to the executor without waiting for earlier results. Stops at a barrier, a
   * repeated request, a poisoned entry, or one that needs a trial.
   */
  dispatch(actor: ManagedActor): void {
    const { executors, probation } = this.#options;
    const { mailbox, key } = actor;
    if (mailbox.parked !== undefined || actor.isPaused || probation?.holds(actor)) return;
    for (; mailbox.dispatched < mailbox.length; mailbox.noteDispatched()) {
      const entry = mailbox.at(mailbox.dispatched)!;
      const { operation, poison } = entry;
      if (isBarrier(operation) || poison !== undefined) return;
      if (isRepeatedRequest(operation)) return;
      if (this.mustWait(actor, entry)) return;
      if (!isForMachine(operation)) continue;
      if (probation?.admits(actor, entry) === false) return;
      const task = this.#deliveryOf(actor, entry, operation);
      entry.wasSent = true;
      executors.assign(key, task);
    }
  }

  /** Returns the task that delivers a mailbox entry to the actor's machine. */
  #deliveryOf(actor: ManagedActor, entry: Entry, operation: MachineOperation): UnsentTask {
    const { sequence, producer, incarnation, afterTimersMs, childFloor } = entry;
    const activation = actor.execution.activation!;
    const origin =
      producer === activation ? 'live' : incarnation === FORMAT_4_INCARNATION ? 'format4' : 'stored';
    const sent = origin === 'live' ? withoutData(operation) : withRequester(operation, entry.caller);
    // A function sees nothing that is not on disk. A cancellation holds back its steps as soon as it arrives.
    const waitsForDisk = this.#isFunction(actor) && !isCancel(operation);
    const task: UnsentTask = {
      kind: 'deliver',
      activation,
      sequence,
      operation: sent,
      origin,
      isObserved: this.#options.streams.isObserved(actor.name),
      isAcknowledged:
        entry.retry !== undefined ||
        ((operation.kind === 'send' || operation.kind === 'ask') && entry.caller === undefined),
      isRepeat: entry.wasSent,
      acceptedMs: entry.acceptedMs,
      idleUntil: waitsForDisk ? this.#store(sequence) : undefined,
      rank: this.#options.rankOf(actor),
    };
    return (afterTimersMs ?? childFloor) === undefined ? task : { ...task, afterTimersMs, childFloor };
  }

  /**
   * Throttles the actor and returns true if the reply to the entry may be as large as the snapshot, and its
   * caller has too many earlier replies outstanding.
   */
  mustWait(actor: ManagedActor, entry: Entry): boolean {
    const {
      operation: { kind },
      caller,
      retry,
    } = entry;
    if (kind !== 'ask' && kind !== 'read') return false;
    if (caller === undefined || retry !== undefined) return false;
    const bytes = actor.record!.snapshot?.byteLength ?? 0;
    if (this.#options.replies.reserve(caller, bytes, entry === actor.mailbox.at(0))) return false;
    this.#throttled.add(actor);
    return true;
  }

  /** Advances the throttled actors whose callers have caught up or gone silent. Called on every turn. */
  advanceThrottled(advance: (actor: ManagedActor) => void): void {
    if (this.#throttled.size === 0) return;
    const throttled = [...this.#throttled];
    this.#throttled.clear();
    for (const actor of throttled) if (actor.state === 'loading' || actor.state === 'running') advance(actor);
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    this.#options.clock.after(THROTTLE_CHECK_MS, () => {
      this.#isCheckScheduled = false;
    });
  }
}

export function isRepeatedRequest(
  operation: Operation,
): operation is EventOperation & { readonly isRepeated: true } {
  return operation.kind === 'post' && operation.isRepeated === true;
}

function withRequester(operation: MachineOperation, caller: Caller | undefined): MachineOperation {
  if (operation.kind !== 'ask' || !operation.wantsResponse || caller === undefined) return operation;
  return {
    ...operation,
    requester: { machine: operation.machine, id: operation.id, path: callerPath(caller) },
  };
}

function withoutData<Op extends Operation>(operation: Op): Op {
  return { ...operation, data: undefined };
}
