import { types } from 'node:util';
import type { AnyActorLogic, AnyActorRef, AnyActorScope } from 'xstate';
import { currentDateMs } from '../../../../../actors/platform/real-time.ts';
import { cancelTimer, scheduledEventsOf, scheduleTimer } from '../../../../../actors/xstate/actors.ts';
import { createActor } from '../../../../../actors/xstate/library.ts';
import { CANCEL } from '../../../../../actors/xstate/machines.ts';
import type { StepOutcome } from '../../actor-errors.ts';
import { gates } from '../../gated-machine.ts';
import { BEGIN, DISOWN, fromCallee, fromOutput, fromRequest } from '../../remote-invocation.ts';
import { DELAY_MS_MAX } from '../../retry/plain-host.ts';
import { DUE, type DueEvent, FAILURE, labelOf } from '../definition.ts';
import type { StepsHost } from '../host.ts';
import type { Request } from '../requests.ts';
import type { OpenStep } from '../step-states.ts';
import type { StepName } from '../types.ts';
import { ATTEMPTS_LOGIC, StepAttempts } from './step-attempts.ts';

/** The run sends {@link BEGIN} itself, because it may have to hold the request. */
const unstarted = (logic: AnyActorLogic): AnyActorLogic => ({ ...logic, start() {} });

/** The logic of the children, by the kind of their step. These names are stored. */
export const STEP_LOGIC: Readonly<Record<string, AnyActorLogic>> = {
  step: ATTEMPTS_LOGIC,
  request: unstarted(fromRequest()),
  output: unstarted(fromOutput()),
  call: unstarted(fromCallee()),
};

/** The children and timers of one function. Only a step whose state is `running` has one, under the id in its `child`. */
export class StepChildren {
  /** Set if the function had thrown when it was stored. See `DueEvent.after`. */
  readonly thrownAfter: number | undefined;
  #listed: Record<string, AnyActorRef>;
  /** Whether a snapshot has `#listed`, and the unsaved steps during which it was copied. */
  #isShared = true;
  #copiedIn: object | undefined;
  readonly #scope: AnyActorScope;
  readonly #host: StepsHost;
  readonly #timers: Set<string>;
  /** By id, and only for listed children. `unsent`: its request has yet to leave. A child in neither state is running. */
  readonly #states = new Map<string, 'unsent' | 'interrupted'>();

  constructor(listed: Record<string, AnyActorRef>, scope: AnyActorScope, host: StepsHost) {
    const { self } = scope;
    this.#listed = listed;
    this.#scope = scope;
    this.#host = host;
    const timers = scheduledEventsOf(self).filter(({ source }) => source === self);
    this.#timers = new Set(timers.map(({ id }) => id));
    this.thrownAfter = (timers.find(({ id }) => id === FAILURE)?.event as DueEvent | undefined)?.after;
    for (const [id, child] of Object.entries(listed)) {
      const { input, isCancelled } = child.getSnapshot();
      if (input !== undefined) this.#states.set(id, 'unsent');
      else if (isCancelled) this.#states.set(id, 'interrupted');
    }
  }

  /** The `children` of the next snapshot. */
  get listed(): Readonly<Record<string, AnyActorRef>> {
    this.#isShared = true;
    return this.#listed;
  }

  get(id: string): AnyActorRef | undefined {
    return Object.hasOwn(this.#listed, id) ? this.#listed[id] : undefined;
  }

  /** The ids of all children and timers. */
  get ids(): string[] {
    return [...Object.keys(this.#listed), ...this.#timers];
  }

  has(id: string): boolean {
    return Object.hasOwn(this.#listed, id) || this.#timers.has(id);
  }

  /** Returns an id for the child or timer of a step. The labels of two steps can be equal, as for `a:1` and `a` with the id 1. */
  unusedIdFor(step: StepName, running: ReadonlyMap<string, unknown>): string {
    const label = step.kind === 'step' ? labelOf(step) : `${step.kind} ${labelOf(step)}`;
    let id = label;
    for (let namesakes = 2; running.has(id) || this.has(id); namesakes++) id = `${label} (${namesakes})`;
    return id;
  }

  isUnsent(id: string): boolean {
    return this.#states.get(id) === 'unsent';
  }

  isInterrupted(id: string): boolean {
    return this.#states.get(id) === 'interrupted';
  }

  /** Creates the child of a step, which has no effect yet. Only those that wait for other actors are XState actors. */
  add({ kind: src, child: id }: OpenStep, input: object | undefined): void {
    const parent = this.#scope.self;
    const child =
      src === 'step'
        ? new StepAttempts(parent, id).ref
        : createActor(STEP_LOGIC[src]!, { id, parent, src, input });
    this.#ownListed()[id] = child;
    if (src !== 'step') this.#states.set(id, 'unsent');
    child.start();
  }

  begin(id: string): void {
    this.#states.delete(id);
    this.get(id)!.send({ type: BEGIN });
  }

  /** Returns the time at which a wait that starts now ends. */
  dueAtOf(until: NonNullable<Request['until']>): number {
    const { self, system } = this.#scope;
    const nowMs = this.#host.timeMs(self);
    if (!types.isDate(until)) return nowMs + (typeof until === 'number' ? until : until({ self }));
    // A simulated clock of XState starts at 0.
    return gates.has(system) ? until.getTime() : nowMs + until.getTime() - currentDateMs();
  }

  schedule(id: string, dueAt: number, details?: Pick<DueEvent, 'after'>): void {
    const { self, system } = this.#scope;
    const delayMs = Math.max(0, dueAt - this.#host.timeMs(self));
    const isEarly = delayMs > DELAY_MS_MAX && !gates.has(system);
    const event: DueEvent = { type: DUE, child: id, ...details, ...(isEarly && { isEarly }) };
    this.#timers.add(id);
    scheduleTimer(self, self, event, isEarly ? DELAY_MS_MAX : delayMs, id);
  }

  /** Asks the code or the callee of a step to end. Returns the outcome instead if no result is going to follow. */
  interrupt(id: string): StepOutcome | undefined {
    const child = this.get(id);
    const state = this.#states.get(id);
    if (child === undefined || state === 'unsent') return 'notStarted';
    this.#states.set(id, 'interrupted');
    if (child.src === 'step') return (child as unknown as StepAttempts).interrupt();
    if (child.src !== 'call') return 'unknown';
    if (state === undefined) child.send({ type: CANCEL });
    return undefined;
  }

  /** Lets a callee continue after its call has been stopped. */
  disown(id: string): void {
    const child = this.get(id);
    if (child?.src === 'call' && child.getSnapshot().status === 'active') child.send({ type: DISOWN });
  }

  /**
   * Removes a child or a timer, which aborts a running attempt.
   * @param staysListed Set if no snapshot without the child follows.
   */
  stop(id: string, staysListed = false): void {
    if (this.#timers.delete(id)) cancelTimer(this.#scope.self, id);
    const child = this.get(id);
    if (child === undefined) return;
    delete this.#ownListed()[id];
    this.#states.delete(id);
    if (child.src === 'step' && !staysListed) (child as unknown as StepAttempts).drop();
    else if (child.getSnapshot().status === 'active') this.#scope.stopChild(child);
  }

  /** Returns the children for a change. A copy for each of many results would take quadratic time. */
  #ownListed(): Record<string, AnyActorRef> {
    const { unsavedMacrosteps } = this.#host;
    const isUnpublished = unsavedMacrosteps !== undefined && unsavedMacrosteps === this.#copiedIn;
    if (this.#isShared && !isUnpublished) {
      this.#listed = { ...this.#listed };
      this.#copiedIn = unsavedMacrosteps;
    }
    this.#isShared = false;
    return this.#listed;
  }
}
