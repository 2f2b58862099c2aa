import { FORMAT_4_INCARNATION } from '../../data/actor-record.ts';
import { type Caller, callerPath } from '../../messages/addresses.ts';
import type { Task } from '../../messages/executor-messages.ts';
import { NO_ENTRY } from '../../messages/executor-messages.ts';
import {
  isForMachine,
  isInput,
  type MachineOperation,
  type Operation,
  roleOf,
} from '../../messages/operations.ts';
import type { EventOperation } from '../../operations/event/definition.ts';
import { partiesOf } from '../../operations/input/definition.ts';
import type { ShardClock } from '../clock.ts';
import type { Executors } from '../executors/executors.ts';
import type { Limiter } from '../limiter/limiter.ts';
import { retryPartsOf } from '../mailboxes/retries.ts';
import type { Probation } from '../probation/probation.ts';
import type { Replies } from '../responses/replies.ts';
import type { Streams } from '../responses/streams.ts';
import type { Entry } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { LoadHazards } from './load-hazards.ts';
import { Loads } from './loads.ts';
import type { RecordingFor } from './recordings.ts';

const RESUME_INTERVAL_MS = 100;

export interface ActivationsOptions {
  readonly executors: Executors;
  readonly limiter: Limiter;
  readonly replies: Replies;
  readonly streams: Streams;
  readonly probation: Probation | undefined;
  readonly clock: ShardClock;
  readonly recordingFor: RecordingFor | undefined;
}

/** Loads actors on executors, passes them their mailbox entries, and unloads them. */
export class Activations {
  readonly #options: ActivationsOptions;
  readonly loads: Loads;
  readonly hazards: LoadHazards = new LoadHazards();
  readonly #byActivation = new Map<number, ManagedActor>();
  /** Actors whose next `ask` or read is waiting for its caller to receive earlier replies. */
  readonly #paused = new Set<ManagedActor>();
  #isResumeScheduled = false;

  constructor(options: ActivationsOptions) {
    this.#options = options;
    this.loads = new Loads(options.executors);
  }

  actorOf(activation: number): ManagedActor | undefined {
    return this.#byActivation.get(activation);
  }

  /** Releases what an actor no longer needs in the lifecycle state that it has entered. */
  noteState(actor: ManagedActor): void {
    this.loads.delete(actor);
    this.#options.limiter.noteState(actor);
  }

  activate(actor: ManagedActor): void {
    const { executors, streams, probation, recordingFor } = this.#options;
    const { key, name, activation: previous, processed } = actor;
    const { incarnation, snapshot, lastChild } = actor.record!;
    const activation = executors.nextActivation();
    if (previous !== undefined) this.#byActivation.delete(previous);
    this.#byActivation.set(activation, actor);
    actor.activation = activation;
    actor.loadMs = this.#options.clock.timeMs();
    actor.dispatched = 0;
    this.loads.add(actor);
    const isObserved = streams.isObserved(name);
    const refusal = this.hazards.refusalFor(actor);
    const load = {
      key,
      incarnation,
      snapshot: snapshot?.bytes,
      lastChild,
      senders: sendersIn(actor),
      ...retryPartsOf(actor),
      previous,
      isObserved,
      ...(refusal && { refusal }),
      ...(probation?.isActive && { reportsPromises: true }),
      ...(recordingFor && { recording: recordingFor(actor) }),
    };
    // Loading resumes the actor's children, so the entries that started them must be durable first.
    const send = (): void => executors.assign(key, { kind: 'load', activation, sequence: processed, load });
    if (probation === undefined) send();
    else probation.admitLoad(actor, send);
  }

  deactivate(actor: ManagedActor): void {
    const { key, activation } = actor;
    if (activation === undefined) return;
    this.#options.executors.assign(key, { kind: 'unload', activation, sequence: NO_ENTRY });
    this.#byActivation.delete(activation);
    actor.activation = undefined;
  }

  sendReceipt({ key }: ManagedActor, activation: number): void {
    this.#options.executors.assign(key, { kind: 'receipt', activation, sequence: NO_ENTRY });
  }

  stop({ key, activation, mailbox }: ManagedActor): void {
    this.#options.executors.assign(key, {
      kind: 'stop',
      activation: activation!,
      sequence: mailbox.at(0)!.sequence,
    });
  }

  /**
   * Pipelines entries to the executor without waiting for earlier results. Stops at a barrier, a
   * repeated request, a poisoned entry, or one that needs a trial.
   */
  dispatch(actor: ManagedActor): void {
    const { executors, streams, probation } = this.#options;
    const { mailbox, key, name } = actor;
    const activation = actor.activation!;
    if (actor.parked !== undefined || probation?.holds(actor)) return;
    for (; actor.dispatched < mailbox.length; actor.dispatched++) {
      const entry = mailbox.at(actor.dispatched)!;
      const { sequence, operation, producer, poison, incarnation, afterTimersMs, childFloor } = entry;
      if (roleOf(operation) === 'barrier' || poison !== undefined) return;
      if (isRepeatedRequest(operation)) return;
      if (this.mustWait(actor, entry)) return;
      if (!isForMachine(operation)) continue;
      if (probation?.admits(actor, entry) === false) return;
      const origin =
        producer === activation ? 'live' : incarnation === FORMAT_4_INCARNATION ? 'format4' : 'stored';
      const sent = origin === 'live' ? withoutData(operation) : withRequester(operation, entry.caller);
      const task: Task = {
        kind: 'deliver',
        activation,
        sequence,
        operation: sent,
        origin,
        isObserved: streams.isObserved(name),
      };
      executors.assign(
        key,
        (afterTimersMs ?? childFloor) === undefined ? task : { ...task, afterTimersMs, childFloor },
      );
    }
  }

  /**
   * Pauses the actor and returns true if the reply to the entry may be as large as the snapshot, and its
   * caller has too many earlier replies outstanding.
   */
  mustWait(actor: ManagedActor, { operation: { kind }, caller, retry }: Entry): boolean {
    if ((kind !== 'ask' && kind !== 'read') || caller === undefined || retry !== undefined) return false;
    if (this.#options.replies.reserve(caller, actor.record!.snapshot?.byteLength ?? 0)) return false;
    this.#paused.add(actor);
    return true;
  }

  /** Resumes paused actors whose callers have caught up or gone silent. Called on every turn. */
  resume(advance: (actor: ManagedActor) => void): void {
    if (this.#paused.size === 0) return;
    const paused = [...this.#paused];
    this.#paused.clear();
    for (const actor of paused) if (actor.state === 'loading' || actor.state === 'running') advance(actor);
    if (this.#isResumeScheduled) return;
    this.#isResumeScheduled = true;
    this.#options.clock.after(RESUME_INTERVAL_MS, () => {
      this.#isResumeScheduled = false;
    });
  }
}

function sendersIn({ mailbox }: ManagedActor): number[] | undefined {
  const senders = mailbox
    .slice(0)
    .flatMap(({ operation }) => (isInput(operation) && partiesOf(operation).sender) || []);
  return senders.length === 0 ? undefined : senders;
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
