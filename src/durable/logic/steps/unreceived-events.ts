import type { AnyActorRef, EventObject } from 'xstate';
import { SynodError } from '../../../../actors/support/errors.ts';
import { parentOf } from '../../../../actors/xstate/actors.ts';
import { CANCEL } from '../../../../actors/xstate/machines.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import type { Capacity } from '../../messages/executor-messages.ts';
import { REPLY_TO, replyWithError } from '../responses.ts';
import type { Call } from './call.ts';
import { describeCall } from './definition.ts';
import { EventTooLargeError } from './errors.ts';
import type { Execution } from './execution.ts';
import type { StepsHost } from './host.ts';
import type { ReceiveRequest } from './requests.ts';
import type { Room } from './room.ts';
import { DroppedWorkError } from './scope.ts';
import type { Result, StepLog } from './step-log.ts';
import { isTooLate } from './work/event-keys.ts';

/** The events that a function has not received yet. */
export class UnreceivedEvents {
  /** Oldest first. The array is replaced when it changes. */
  list: readonly EventObject[];
  /** Whether the list has a cancellation. It waits there while a process runs a release that cannot cancel. */
  hasCancel: boolean;
  #bytes: number;
  readonly #self: AnyActorRef;
  readonly #host: StepsHost;
  readonly #room: Room;
  /**
   * The events of the current macrostep that are beyond a limit. They are refused unless the function is
   * waiting for them.
   */
  readonly #excess = new Set<EventObject>();

  constructor(list: readonly EventObject[], self: AnyActorRef, host: StepsHost, room: Room) {
    this.list = list;
    this.hasCancel = list.some(({ type }) => type === CANCEL);
    this.#bytes = list.reduce((sum, event) => sum + host.sizeOf(event), 0);
    this.#self = self;
    this.#host = host;
    this.#room = room;
  }

  capacityFor(receivers: readonly Call<ReceiveRequest>[]): Capacity {
    const awaited = [...new Set(receivers.flatMap(({ request }) => request.types))];
    return {
      unreceived: this.list.length,
      bytes: this.#room.eventBytes(this.#bytes),
      awaitedBytes: this.#room.resultBytes,
      awaited,
    };
  }

  removeCancels(): void {
    this.list = this.list.filter(({ type }) => type !== CANCEL);
    this.hasCancel = false;
  }

  add(given: EventObject): void {
    if (given.type === CANCEL) {
      this.list = [...this.list, { type: CANCEL }];
      this.hasCancel = true;
      return;
    }
    const host = this.#host;
    const room = this.#room;
    const event = host.copy(given) as EventObject;
    const bytes = host.sizeOf(event);
    if (bytes > room.resultBytes) {
      this.#refuse(event);
      return;
    }
    // As in a mailbox, the number of events is limited only for senders that receive the error.
    const isTooMany = this.#isRejectable(event) && this.list.length >= host.eventsMax;
    const isExcess = isTooMany || bytes > room.eventBytes(this.#bytes);
    const isPromised = host.isAcknowledged && this.#isRoot;
    if (isExcess && !isPromised) this.#excess.add(event);
    room.use(bytes);
    this.#bytes += bytes;
    // Later snapshots need not read a frozen copy again.
    this.list = [...this.list, event === given ? event : Object.freeze(event)];
  }

  hasEventFor(call: Call<ReceiveRequest>, dueAt: number | undefined): boolean {
    return this.list.some((event) => !isTooLate(event, dueAt) && wouldConsume(call, event));
  }

  /**
   * Removes the oldest event that one of the calls accepts, and returns the result for that call.
   * @throws DroppedWorkError if that call has probably lost a race. The event then stays.
   */
  take(
    receivers: readonly Call<ReceiveRequest>[],
    execution: Execution,
    log: StepLog,
  ): { readonly call: Call; readonly result: Result } | undefined {
    if (receivers.length === 0) return undefined;
    for (const [index, event] of this.list.entries()) {
      for (const call of receivers) {
        if (!call.request.types.includes(event.type)) continue;
        if (isTooLate(event, log.stepOf(call.key).dueAt)) continue;
        let result: Result = { status: 'done', output: event };
        try {
          if (!call.request.accepts(event)) continue;
        } catch (error) {
          // If the event stayed, it would make every later attempt throw.
          result = {
            status: 'error',
            error: this.#host.copyThrown(error),
          };
        }
        checkNoRival(call, receivers, event, execution);
        if (result.status === 'error') this.#host.deadLetter(this.#self, event, 'threw');
        this.list = this.list.toSpliced(index, 1);
        this.#bytes -= this.#host.sizeOf(event);
        this.#excess.delete(event);
        return { call, result };
      }
    }
    return undefined;
  }

  /** @param hasEnded Whether the function has ended, so that it needs no room for the events that cannot be rejected. */
  refuseExcess(hasEnded: boolean): void {
    if (hasEnded)
      for (const event of this.#excess) if (!this.#isRejectable(event)) this.#excess.delete(event);
    if (this.#excess.size === 0) return;
    this.list = this.list.filter((event) => !this.#excess.has(event));
    for (const event of this.#excess) {
      this.#bytes -= this.#host.sizeOf(event);
      this.#refuse(event);
    }
    this.#excess.clear();
  }

  get hasExcess(): boolean {
    return this.#excess.size > 0;
  }

  /** Turns all events into dead letters. */
  discard(reason: DeadLetterReason): void {
    this.removeCancels();
    for (const event of this.list) this.#host.deadLetter(this.#self, event, reason);
    this.list = [];
    this.#excess.clear();
  }

  /** Turns the events into dead letters that only the losers of races have received. */
  reportUnheard(calls: readonly Call[], log: StepLog): void {
    for (const { key } of calls) {
      const event = log.stepOf(key).output as EventObject | undefined;
      if (event !== undefined) this.#host.deadLetter(this.#self, event, 'ended');
    }
  }

  get #isRoot(): boolean {
    return parentOf(this.#self) === undefined;
  }

  /** Returns whether the sender of an event would learn of its rejection. */
  #isRejectable(event: EventObject): boolean {
    return REPLY_TO in event || (this.#host.isAwaited && this.#isRoot);
  }

  /** Rejects an event, or else fails the actor, which keeps that event and its mailbox for a retry. */
  #refuse(event: EventObject): void {
    if (!this.#isRejectable(event)) {
      this.#host.failMacrostep(new EventTooLargeError(event.type));
      return;
    }
    this.#host.deadLetter(this.#self, event, 'full');
    const message =
      'the function has mailboxMax events that it has not received, or no room for this one. Send the event again later';
    replyWithError(event, new SynodError('SYNOD_MAILBOX_FULL', message));
  }
}

/** A `where` that throws consumes the event too. */
function wouldConsume({ request }: Call<ReceiveRequest>, event: EventObject): boolean {
  try {
    return request.types.includes(event.type) && request.accepts(event);
  } catch {
    return true;
  }
}

/**
 * Concurrent branches may share a name if each waits for events of its own. Two calls that wait for the same event are
 * rounds of a loop, and an async helper may hide that neither is awaited any more.
 */
function checkNoRival(
  call: Call,
  receivers: readonly Call<ReceiveRequest>[],
  event: EventObject,
  { overtaken, races }: Execution,
): void {
  if (!overtaken.has(call) && !races.mayHaveLost(call)) return;
  const { name, id } = call.step;
  const namesakes = receivers.filter(({ step }) => step.name === name && step.id === id);
  const rounds = namesakes.filter((other) => other === call || wouldConsume(other, event));
  const earlier = rounds.find((other) => overtaken.has(other));
  if (earlier !== undefined && rounds.length > 1)
    throw new DroppedWorkError(`the ${describeCall(earlier.step)}`, 'overtaken');
}
