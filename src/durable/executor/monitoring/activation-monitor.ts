import type { StateValue } from 'xstate';
import type { Clock } from '../../../../actors/core/world.ts';
import type { TraceContext } from '../../../support/tracing/span-context.ts';
import type { SavedInstance } from '../../data/saved-machine.ts';
import type { UserData } from '../../data/user-data.ts';
import { isLastResult } from '../../logic/retry/attempt.ts';
import { ATTEMPT_ENDED } from '../../logic/retry/attempt-host.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { INIT } from '../../messages/child-events.ts';
import { type InspectionSender, inspectedActorOf } from '../../messages/inspection-channel.ts';
import type { Totals } from '../../messages/measurements.ts';
import type { Delivery, Input } from '../instance/family.ts';
import type { Instance, InstanceOptions } from '../instance/instance.ts';
import { ActivationInspector } from './activation-inspector.ts';
import { ActivationTracer } from './activation-tracer.ts';
import type { ExecutorTracing } from './tracing/executor-tracing.ts';

/** The metrics, traces and inspectors of an executor, and the clocks for their measurements. */
export interface Monitoring {
  readonly clock: Pick<Clock, 'now'>;
  readonly timeMs: () => number;
  readonly totals: Totals;
  readonly tracing: ExecutorTracing;
  readonly inspection: InspectionSender | undefined;
}

/** The observed activation. */
interface Subject {
  readonly key: ActorKey;
  readonly incarnation: string;
  readonly data: UserData;
  readonly instance: Instance | undefined;
}

/** Reports the macrosteps of an activation to metrics, traces and inspectors. */
export class ActivationMonitor {
  readonly tracer: ActivationTracer;
  readonly #subject: Subject;
  readonly #machine: string;
  readonly #monitoring: Monitoring;
  /** Undefined until the system has an observer. */
  #inspector: ActivationInspector | undefined;
  /** When the current macrostep began or resumed. Undefined between macrosteps. */
  #sinceMs: number | undefined;
  /** How long the current macrostep ran before it was suspended. */
  #spentMs = 0;
  #isClosed = false;

  constructor(subject: Subject, monitoring: Monitoring) {
    this.#subject = subject;
    [this.#machine] = subject.key;
    this.#monitoring = monitoring;
    this.tracer = new ActivationTracer(subject.key, monitoring.tracing, subject.data);
    this.#attachInspector();
  }

  /** The `inspect` option for a new instance. */
  get inspect(): InstanceOptions['inspect'] {
    return this.#inspector?.note;
  }

  /** Reports the actor's current state to an observer that has just attached. */
  announce(): void {
    if (!this.#attachInspector() && this.#monitoring.inspection?.isOn) this.#inspector?.announce();
  }

  /** Begins the macrostep with which a saved actor resumes. It has a span only if it is a retry. */
  beginLoad(saved: SavedInstance, retryTrace: TraceContext | undefined): void {
    this.tracer.restore(saved);
    if (this.#inspector !== undefined) this.#inspector.isResuming = true;
    this.tracer.beginMacrostep('synod.retry', retryTrace);
  }

  begin(delivery: Delivery, eventType: string, trace: TraceContext | undefined): void {
    const { instance } = this.#subject;
    this.#attachInspector();
    const dueMs = 'timer' in delivery ? instance?.dueMsOf(delivery.timer) : undefined;
    if (dueMs !== undefined)
      this.#monitoring.totals.observe(
        'lateness',
        this.#machine,
        Math.max(0, this.#monitoring.timeMs() - dueMs),
      );
    this.#spentMs = 0;
    this.resume();
    if ('input' in delivery) {
      this.tracer.beginMacrostep(INIT, trace);
    } else if (instance !== undefined) {
      if (this.#inspector !== undefined) this.#inspector.source = delivery.between?.sender;
      this.tracer.beginMacrostep(eventType, trace ?? this.tracer.storedTraceOf(delivery, instance));
    }
  }

  suspend(): void {
    this.#spentMs = this.#monitoring.clock.now() - this.#sinceMs!;
  }

  resume(): void {
    this.#sinceMs = this.#monitoring.clock.now();
  }

  /** Discards a macrostep whose event had no receiver. */
  cancel(): void {
    this.#sinceMs = undefined;
    this.tracer.cancelMacrostep();
  }

  end(value: StateValue): void {
    this.#measure();
    this.tracer.endMacrostep(value);
    this.#inspector?.flush();
  }

  fail(error: unknown): void {
    this.#measure();
    this.tracer.failMacrostep(error);
    this.#inspector?.end({ status: 'error', error });
  }

  /** Reports that the actor stops and never resumes. */
  noteStopped(): void {
    this.#inspector?.end({ status: 'stopped' });
  }

  noteArrived(input: Input): void {
    if ('event' in input && input.event.type === ATTEMPT_ENDED && !isLastResult(input.event))
      this.#monitoring.totals.increment('attempt', this.#machine);
  }

  /** Calls `leave`, which takes the actor out of memory. Inspectors must not see that as the end of the actor. */
  close(leave: () => void): void {
    this.#isClosed = true;
    this.#inspector?.close();
    leave();
    this.tracer.release();
  }

  #measure(): void {
    if (this.#sinceMs === undefined) return;
    this.#monitoring.totals.observe(
      'processing',
      this.#machine,
      this.#spentMs + this.#monitoring.clock.now() - this.#sinceMs,
    );
    this.#sinceMs = undefined;
  }

  /** Starts reporting to the system's observers, if there are any. Returns whether this call has started it. */
  #attachInspector(): boolean {
    const { inspection } = this.#monitoring;
    if (this.#inspector !== undefined || !inspection?.isOn || this.#isClosed) return false;
    const identity = inspectedActorOf(this.#subject.key, this.#subject.incarnation);
    this.#inspector = new ActivationInspector(inspection, identity, () => this.#subject.instance);
    this.#inspector.announce();
    return true;
  }
}
