import type { EventObject, SnapshotFrom } from 'xstate';
import type { Clock } from '../../../../actors/core/world.ts';
import type { Recorder, RecorderContext, RecorderEvent, SideEffect } from './recorder-machine.ts';

/** The parts of a snapshot that the invariants read. */
export interface Observed {
  readonly status: string;
  readonly value: unknown;
  readonly context: RecorderContext;
  readonly output: unknown;
}

export function observed({ status, value, context, output }: SnapshotFrom<Recorder>): Observed {
  return { status, value, context, output };
}

export interface Moment {
  /** A sequence number that orders moments with the same time. */
  readonly order: number;
  readonly ms: number;
}

export interface CallError {
  readonly code: string | undefined;
  readonly message: string;
}

export function callError(error: unknown): CallError {
  const { code, message = String(error) } = (error ?? {}) as Partial<CallError>;
  return { code, message };
}

/**
 * A notification to an observer or to the predicate of `waitFor`. `close` means that the caller needs no
 * further updates.
 */
export type Update = { readonly at: Moment } & (
  | { readonly kind: 'next'; readonly snapshot: Observed }
  | { readonly kind: 'error'; readonly error: CallError }
  | { readonly kind: 'resync' | 'complete' | 'close' }
);

export type CallKind = 'start' | 'send' | 'ask' | 'getSnapshot' | 'stop' | 'subscribe' | 'waitFor' | 'output';

/** A call to the public API. For `subscribe` and `waitFor`, the first update counts as the response. */
export interface Call {
  /** The id of the call, which is also the id of its event or of the incarnation that it may create. */
  readonly id: string;
  readonly sender: string;
  readonly actor: string;
  readonly kind: CallKind;
  readonly called: Moment;
  event?: RecorderEvent;
  /** The actor that receives a note when the event is processed. */
  recipient?: string;
  responded?: Moment;
  snapshot?: Observed;
  output?: unknown;
  error?: CallError;
  readonly updates: Update[];
}

export interface DeadLetter {
  readonly actor: string;
  /** The id of the event, or undefined for a built-in XState event such as a timer event. */
  readonly entry: string | undefined;
  readonly reason: string;
}

export interface Failure {
  readonly actor: string;
  readonly error: CallError;
  readonly restarts: boolean;
  readonly atMs: number;
}

/** The dead letters and failures reported to the callbacks of one system. */
export interface Reports {
  /** Whether the system was connected before the first call, and so must receive every report. */
  readonly isComplete: boolean;
  readonly deadLetters: DeadLetter[];
  readonly failures: Failure[];
  /** The failures of the actors of other machines. */
  readonly otherFailures: Failure[];
}

interface ReportedActor {
  readonly id: string;
  readonly machine?: string;
}

/** A history covers only this machine. The workloads of other machines have their own checks. */
const RECORDER = 'recorder';

export interface Listener {
  onDeadLetter(actor: ReportedActor, event: EventObject, reason?: string): void;
  onActorFailed(actor: ReportedActor, error: unknown, restarts: boolean): void;
}

/** The settings of the system under test that the invariants depend on. */
export interface Limits {
  readonly restartsMax: number;
  readonly backOffMs: number;
  readonly mailboxMax: number;
}

/** Records everything that callers and the outside world observe of an actor system. */
export class History {
  readonly clock: Clock;
  readonly limits: Limits;
  readonly calls: Call[] = [];
  readonly effects: (SideEffect & { readonly atMs: number })[] = [];
  readonly reports = new Map<string, Reports>();
  /**
   * The latest snapshot of each actor, read after all other calls, or undefined if the actor does not exist.
   */
  readonly finals = new Map<string, Observed | undefined>();
  /** The ids of the events for other machines that became dead letters because a mailbox was full. */
  readonly overflows = new Set<string | undefined>();
  #disruptedAtMs = Number.POSITIVE_INFINITY;
  #movedAtMs = Number.POSITIVE_INFINITY;
  #handedOverAtMs = Number.POSITIVE_INFINITY;
  #moments = 0;

  constructor(clock: Clock, limits: Limits) {
    this.clock = clock;
    this.limits = limits;
  }

  now(): Moment {
    this.#moments += 1;
    return { order: this.#moments, ms: this.clock.now() };
  }

  addCall(sender: string, actor: string, kind: CallKind): Call {
    const call: Call = {
      id: `${sender}.${this.calls.length}`,
      sender,
      actor,
      kind,
      called: this.now(),
      updates: [],
    };
    this.calls.push(call);
    return call;
  }

  /** Returns the callbacks for one system. */
  listener(name: string): Listener {
    const reports: Reports = {
      isComplete: this.calls.length === 0,
      deadLetters: [],
      failures: [],
      otherFailures: [],
    };
    this.reports.set(name, reports);
    return {
      onDeadLetter: ({ id: actor, machine = RECORDER }, event, reason = 'unknown') => {
        const entry = (event as Partial<RecorderEvent>).id;
        if (machine === RECORDER) reports.deadLetters.push({ actor, entry, reason });
        else if (reason === 'full') this.overflows.add(entry);
      },
      onActorFailed: ({ id: actor, machine = RECORDER }, error, restarts) => {
        const failures = machine === RECORDER ? reports.failures : reports.otherFailures;
        failures.push({ actor, error: callError(error), restarts, atMs: this.clock.now() });
      },
    };
  }

  /**
   * Records a crash, a failover or a lost lease. After the first disruption, actions may repeat and subscriptions may have
   * gaps.
   */
  noteDisruption(): void {
    this.#disruptedAtMs = Math.min(this.#disruptedAtMs, this.clock.now());
  }

  wasDisruptedBy(ms: number): boolean {
    return this.#disruptedAtMs <= ms;
  }

  /** Records that a partition has moved, which restarts the invocations of its actors. */
  noteMove(): void {
    this.#movedAtMs = Math.min(this.#movedAtMs, this.clock.now());
  }

  /** Records that a shard has moved, which also interrupts its subscriptions, but repeats no action. */
  noteHandOver(): void {
    this.noteMove();
    this.#handedOverAtMs = Math.min(this.#handedOverAtMs, this.clock.now());
  }

  mayHaveGapsBy(ms: number): boolean {
    return Math.min(this.#disruptedAtMs, this.#handedOverAtMs) <= ms;
  }

  mayHaveRestartedInvocationsBy(ms: number): boolean {
    return Math.min(this.#disruptedAtMs, this.#movedAtMs) <= ms;
  }
}
