import { createHash } from 'node:crypto';
import { types } from 'node:util';
import type { AnyActorLogic, AnyActorRef, AnyActorScope, EventObject } from 'xstate';
import { currentDateMs } from '../../../../actors/platform/real-time.ts';
import { cancelTimer, parentOf, scheduledEventsOf, scheduleTimer } from '../../../../actors/xstate/actors.ts';
import { createActor } from '../../../../actors/xstate/library.ts';
import { CANCEL } from '../../../../actors/xstate/machines.ts';
import { isLimited } from '../../messages/quota-messages.ts';
import { CancelledError, type StepOutcome } from '../actor-errors.ts';
import { gates, idempotencyKey } from '../gated-machine.ts';
import { DISOWN, fromCallee, fromOutput, fromRequest } from '../remote-invocation.ts';
import { describeError } from '../retry/attempt.ts';
import { DELAY_MS_MAX, PlainHost } from '../retry/plain-host.ts';
import { attemptOf, type Interruptible, type Retried, retryingLogic } from '../retry/with-retry.ts';
import { resolveIn, scope } from '../scope.ts';
import type { Call } from './call.ts';
import { DUE, labelOf } from './definition.ts';
import type { Environment } from './execution.ts';
import type { StepsHost } from './host.ts';
import type { Request } from './requests.ts';
import type { StepContext, StepName } from './types.ts';

export interface DueEvent extends EventObject {
  readonly child: string;
  /** Set if the delay is too long for one timer of plain XState. */
  readonly isEarly?: true;
  /** For the timer of a failure: the index of the step after whose result the function has thrown. */
  readonly after?: number;
}

const NONE = Symbol();
const CALLEE_ID_LENGTH = 32;
const CHILDREN = Symbol.for('synod.stepChildren');
type Parent = AnyActorRef & { [CHILDREN]?: StepChildren };

/** The logic of the children, by the kind of their step. These names are stored. */
export const STEP_LOGIC: Readonly<Record<string, AnyActorLogic>> = {
  step: retryingLogic(
    () => {},
    ({ self }, use) => (parentOf(self) as Parent)[CHILDREN]!.withCode(self.id, use),
    (self) => (parentOf(self) as Parent)[CHILDREN]!.interrupted.has(self.id),
  ),
  request: fromRequest(),
  output: fromOutput(),
  call: fromCallee(),
};

/** The limits of steps under plain XState, by their function and name. */
const plainHosts = new WeakMap<object, Map<string, PlainHost>>();

/** Starts and stops the children and timers for which the steps of one function wait. */
export class StepChildren {
  /** The ids of the children that a cancellation has interrupted. They start no further attempt. */
  readonly interrupted: Set<string> = new Set();
  #listed: Record<string, AnyActorRef>;
  /** Whether a snapshot has `#listed`, and the unsaved steps during which it was copied. */
  #isShared = true;
  #copiedIn: object | undefined;
  readonly #scope: AnyActorScope;
  readonly #host: StepsHost;
  readonly #environment: Environment;
  readonly #timers: Set<string>;
  readonly #code = new Map<string, Retried>();
  /** A restored child has no code until the function has asked for its step again. */
  readonly #needsCode = new Map<string, (retried: Retried) => void>();
  #unstarted: AnyActorRef[] = [];

  constructor(
    listed: Record<string, AnyActorRef>,
    scope: AnyActorScope,
    host: StepsHost,
    environment: Environment,
  ) {
    const { self } = scope;
    this.#listed = listed;
    this.#scope = scope;
    this.#host = host;
    this.#environment = environment;
    this.#timers = new Set(scheduledEventsOf(self).flatMap(({ source, id }) => (source === self ? id : [])));
    (self as Parent)[CHILDREN] = this;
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

  /** Creates the child of a step. A request leaves immediately, to keep its position among the function's messages. */
  spawn(id: string, { key, step: { kind }, request, message }: Call): void {
    const uniqueId = (): string =>
      createHash('sha256')
        .update(`${idempotencyKey(this.#scope.self)} ${key}`)
        .digest('hex')
        .slice(0, CALLEE_ID_LENGTH);
    const input = request.input?.(message, uniqueId);
    const child = createActor(STEP_LOGIC[kind]!, { id, parent: this.#scope.self, src: kind, input });
    this.#ownListed()[id] = child;
    if (input === undefined) this.#unstarted.push(child);
    else child.start();
  }

  /** Starts the other children after the transition. Call it last, because a request would wait for deferred actions. */
  startSpawned(): void {
    for (const child of this.#unstarted.splice(0)) this.#scope.defer(() => child.start());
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
  interrupt(id: string, kind: 'step' | 'call'): StepOutcome | undefined {
    const child = this.get(id);
    if (child === undefined) return 'notStarted';
    this.interrupted.add(id);
    if (kind === 'step')
      return (STEP_LOGIC.step as unknown as Interruptible).interrupt(
        child,
        new CancelledError('the function'),
      );
    if (!child.getSnapshot().isCancelled) child.send({ type: CANCEL });
    return undefined;
  }

  /** Lets the callees continue after their calls have been stopped. */
  disownCallees(): void {
    for (const child of Object.values(this.#listed))
      if (child.src === 'call' && child.getSnapshot().status === 'active') child.send({ type: DISOWN });
  }

  /** Removes a child or a timer, which aborts a running attempt. */
  stop(id: string): void {
    if (this.#timers.delete(id)) cancelTimer(this.#scope.self, id);
    const child = this.get(id);
    if (child === undefined) return;
    delete this.#ownListed()[id];
    this.interrupted.delete(id);
    this.#code.delete(id);
    this.#needsCode.delete(id);
    if (child.getSnapshot().status === 'active') this.#scope.stopChild(child);
  }

  /** Gives the child of a `step` its code, unless it has it. `key` replaces the child's own idempotency key. */
  supplyCode(id: string, call: Call, key: string | undefined): void {
    if (call.request.attempts === undefined || this.#code.has(id) || this.interrupted.has(id)) return;
    const retried = this.#retriedOf(call, key);
    const use = this.#needsCode.get(id);
    this.#code.set(id, retried);
    this.#needsCode.delete(id);
    use?.(retried);
  }

  withCode(id: string, use: (retried: Retried) => void): void {
    const retried = this.#code.get(id);
    if (retried === undefined) this.#needsCode.set(id, use);
    else use(retried);
  }

  /** Returns the children for a change. A copy for each of many results would take quadratic time. */
  #ownListed(): Record<string, AnyActorRef> {
    const { unsavedSteps } = this.#host;
    if (this.#isShared && (unsavedSteps === undefined || unsavedSteps !== this.#copiedIn)) {
      this.#listed = { ...this.#listed };
      this.#copiedIn = unsavedSteps;
    }
    this.#isShared = false;
    return this.#listed;
  }

  #retriedOf({ step, request, context }: Call, key: string | undefined): Retried {
    const { name, id } = step;
    const { definition, input, copy } = this.#environment;
    const { self: parent, system, emit: emitAsParent } = this.#scope;
    const { policy } = request.attempts!;
    const { priority } = policy;
    const { steps = {} } = definition;
    const run = Object.hasOwn(steps, name) ? steps[name]! : request.attempts!.run;
    const limitName = policy.limitName ?? (isLimited(policy) ? `${this.#host.nameOf(parent)}.${name}` : '');
    const hosts = plainHosts.get(definition.identity) ?? new Map<string, PlainHost>();
    if (!hosts.has(limitName)) plainHosts.set(definition.identity, hosts.set(limitName, new PlainHost()));
    let unstorable: unknown = NONE;
    return {
      name,
      create: async ({ self, signal, emit, inTrace }) => {
        const argument: StepContext = {
          get idempotencyKey() {
            return key ?? idempotencyKey(self);
          },
          signal,
          attempt: attemptOf(self),
          // Without event streams, only the function's own actor has listeners.
          emit: gates.has(system) ? emit : emitAsParent,
          id,
          get input() {
            return copy(input);
          },
        };
        // Only the user's code gets the context of the call. The executor would pass it on to other actors.
        const inStep = { ...scope.getStore(), part: 'step' } as const;
        const call = (): unknown => resolveIn(inStep, () => run(argument));
        const result = await context!.runInAsyncScope(() => (inTrace === undefined ? call() : inTrace(call)));
        try {
          return copy(result, `the result of step '${name}'`);
        } catch (error) {
          // The function can catch this error, and another attempt would only repeat the effect.
          unstorable = error;
          throw error;
        }
      },
      policy: {
        ...policy,
        limitName,
        key: policy.key && (() => policy.key!({ input })),
        priority: typeof priority === 'function' ? () => priority({ input }) : priority,
        retryIf: (error, attempt) =>
          error !== unstorable &&
          describeError(error).code !== 'SYNOD_BAD_STEP' &&
          policy.retryIf(error, attempt),
      },
      toStored: (error) => this.#host.copyThrown(error, `the error of step '${name}'`),
      plainHost: hosts.get(limitName)!,
    };
  }
}
