import type { AnyActorRef, StateValue } from 'xstate';
import { subscribeAsHost } from '../../../../actors/xstate/host.ts';
import { wrapStart } from '../../../../actors/xstate/overrides.ts';
import type { TraceContext } from '../../../support/tracing/span-context.ts';
import type { SavedInstance } from '../../data/saved-machine.ts';
import type { UserData } from '../../data/user-data.ts';
import { ATTEMPT_ENDED, type AttemptTrace } from '../../logic/retry/attempt-host.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { idOf, isInvocationPath, machineOf } from '../../messages/addresses.ts';
import { isOutcome } from '../../messages/child-events.ts';
import { TRACE_CONTEXT } from '../../messages/trace-context.ts';
import type { Input } from '../instance/family.ts';
import type { Instance } from '../instance/instance.ts';
import type { ExecutorTracing } from './tracing/executor-tracing.ts';
import type { ActorSpan } from './tracing/types.ts';

interface Invocation {
  /** The macrostep that created the child. Unlike the child's own span, its span is not lost in a crash. */
  readonly cause: TraceContext;
  span?: ActorSpan;
}

/** Creates the spans of an activation, and remembers the trace in which each timer and child was started. */
export class ActivationTracer {
  readonly #key: ActorKey;
  readonly #tracing: ExecutorTracing;
  readonly #data: UserData;
  /** The span of the current macrostep, or between macrosteps that of the last one. */
  #macrostep: ActorSpan | undefined;
  // Most actors are not traced, so these are created on demand.
  #timers: Map<number, TraceContext> | undefined;
  #children: Map<number, TraceContext> | undefined;
  #invocations: WeakMap<AnyActorRef, Invocation> | undefined;
  #open: Set<ActorSpan> | undefined;
  /** Timers with higher numbers were started by the current macrostep. */
  #lastTimer = 0;

  constructor(key: ActorKey, tracing: ExecutorTracing, data: UserData) {
    this.#key = key;
    this.#tracing = tracing;
    this.#data = data;
  }

  /** The context for the events that the current macrostep sends. */
  get macrostepTrace(): TraceContext | undefined {
    return this.#macrostep?.context;
  }

  restore({ traces, lastTimer = 0 }: SavedInstance): void {
    this.#lastTimer = lastTimer;
    this.#timers = traces && tracesByNumber(traces.timers);
    this.#children = traces && tracesByNumber(traces.children);
  }

  beginMacrostep(eventType: string, cause: TraceContext | undefined): void {
    this.#macrostep =
      cause &&
      this.#tracing.startSpan(
        `${machineOf(this.#key)} ${eventType}`,
        'consumer',
        cause,
        this.#with({ 'synod.event.type': eventType }),
      );
  }

  /** Runs a part of the current macrostep. */
  inMacrostep<Result>(code: () => Result): Result {
    return this.#tracing.run(this.#macrostep, code);
  }

  /** Runs code that belongs to no span. */
  outsideMacrostep<Result>(code: () => Result): Result {
    return this.#tracing.run(undefined, code);
  }

  endMacrostep(value: StateValue): void {
    this.#macrostep
      ?.setAttribute('synod.state', typeof value === 'string' ? value : JSON.stringify(value))
      .end();
  }

  /** A span is exported only when it ends, so this drops it. */
  cancelMacrostep(): void {
    this.#macrostep = undefined;
  }

  failMacrostep(error: unknown): void {
    this.#macrostep?.fail(error);
    this.#macrostep?.end();
  }

  /** Returns the saved state with the traces of its timers and children, if any of them has one. */
  save(saved: SavedInstance): SavedInstance {
    if (this.#macrostep === undefined && this.#timers === undefined && this.#children === undefined) {
      this.#lastTimer = saved.lastTimer ?? 0;
      return saved;
    }
    const timers = tracesOf(
      saved.timers.map(({ number }) => number),
      (number) => this.#traceOfTimer(number),
    );
    const children = tracesOf(saved.children?.map(([, number]) => number) ?? [], (number) =>
      this.#children?.get(number),
    );
    const traced = timers.length + children.length === 0 ? saved : { ...saved, traces: { timers, children } };
    this.restore(traced);
    return traced;
  }

  /** Returns the trace of an input that originates inside the actor. */
  traceOfArrived(input: Input): TraceContext | undefined {
    if ('timer' in input) return this.#traceOfTimer(input.timer);
    const { event, between } = input;
    if (event.type === ATTEMPT_ENDED) return this.#traceOfChild(between?.receiver);
    if (between?.sender === undefined || !isOutcome(event)) return this.#tracing.active;
    return this.#invocations?.get(between.sender)?.span?.context;
  }

  /** An overdue timer has no operation, and a response has no trace if its sender had none. */
  storedTraceOf(input: Input, instance: Instance): TraceContext | undefined {
    if ('timer' in input) return this.#traceOfTimer(input.timer);
    return isInvocationPath(input.path) ? this.#traceOfChild(instance.receiverAt(input.path)) : undefined;
  }

  #traceOfChild(child: AnyActorRef | undefined): TraceContext | undefined {
    return child && this.#invocations?.get(child)?.cause;
  }

  /** Gives a new or restored child a span from its start to its end, if it belongs to a trace. */
  noteChild(child: AnyActorRef, number: number): void {
    const cause = this.#children?.get(number) ?? this.macrostepTrace;
    if (cause === undefined) return;
    const invocation: Invocation = { cause };
    this.#children = (this.#children ?? new Map()).set(number, cause);
    this.#invocations = (this.#invocations ?? new WeakMap()).set(child, invocation);
    wrapStart(child, (start) => {
      if (child.getSnapshot().status === 'active') invocation.span ??= this.#startInvocation(child, cause);
      this.#inChild(child, start);
    });
  }

  /** An attempt has its own span, because that of the invocation is exported only after all back-offs. */
  traceAttempt(child: AnyActorRef, attempt: number): AttemptTrace {
    const parent = this.#invocations?.get(child)?.span?.context;
    const span =
      parent && this.#startChildSpan('attempt', child, parent).setAttribute('synod.attempt', attempt);
    return {
      run: (code) => this.#inChild(child, code),
      fail: (error) => span?.fail(error),
      end: () => span?.end(),
    };
  }

  #inChild<Result>(child: AnyActorRef, code: () => Result): Result {
    return this.#tracing.run(this.#invocations?.get(child)?.span, code);
  }

  /** Ends the spans of the children that are waiting while the actor leaves memory. Each gets a new span on load. */
  release(): void {
    for (const span of this.#open ?? []) span.setAttribute('synod.invocation.status', 'suspended').end();
    this.#open = undefined;
  }

  #startChildSpan(verb: 'invoke' | 'attempt', child: AnyActorRef, cause: TraceContext): ActorSpan {
    // XState names inline logic after the state that invokes it.
    const name = `${machineOf(this.#key)} ${verb} ${typeof child.src === 'string' ? child.src : 'child'}`;
    return this.#tracing.startSpan(
      name,
      'internal',
      cause,
      this.#with({ 'synod.invocation.id': String(child.id) }),
    );
  }

  #startInvocation(child: AnyActorRef, cause: TraceContext): ActorSpan {
    const span = this.#startChildSpan('invoke', child, cause);
    const end = (status: string): void => {
      this.#open?.delete(span);
      span.setAttribute('synod.invocation.status', status).end();
    };
    this.#open = (this.#open ?? new Set<ActorSpan>()).add(span);
    subscribeAsHost(child, {
      complete: () => end(child.getSnapshot().status === 'done' ? 'done' : 'stopped'),
      error: (error) => {
        span.fail(this.#data.redactThrown(error));
        end('error');
      },
    });
    return span;
  }

  #traceOfTimer(number: number): TraceContext | undefined {
    return number > this.#lastTimer ? this.macrostepTrace : this.#timers?.get(number);
  }

  #with(attributes: Record<string, string>): Record<string, string> {
    return { 'synod.machine': machineOf(this.#key), 'synod.actor.id': idOf(this.#key), ...attributes };
  }
}

type StoredTraces = NonNullable<SavedInstance['traces']>['timers'];

function tracesByNumber(stored: StoredTraces): Map<number, TraceContext> {
  return new Map(stored.map(([number, trace]) => [number, TRACE_CONTEXT.decode(trace)]));
}

function tracesOf(
  numbers: readonly number[],
  traceOf: (number: number) => TraceContext | undefined,
): StoredTraces {
  return numbers.flatMap((number) => {
    const trace = traceOf(number);
    return trace === undefined ? [] : [[number, TRACE_CONTEXT.encode(trace)] as const];
  });
}
