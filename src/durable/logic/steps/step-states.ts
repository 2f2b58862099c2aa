import type { ActorKey } from '../../messages/addresses.ts';
import type { StepOutcome } from '../actor-errors.ts';
import { isWait } from './definition.ts';
import type { StoredStep } from './types.ts';

/*
 * The states of a step. `StoredStep` is the exported shape of the same objects, and documents their fields.
 *
 *   new ──▶ running ──────────────▶ done, error or aborted
 *              │                          ▲
 *              └──▶ withheld ─────────────┤     only during a cancellation
 *                                         ▼
 *                                     cancelled
 *
 * The stored state is the only authority. Three collections in memory refine it, each for one state, and a load rebuilds them:
 *
 * - `StepLog.withdrawn` has only `aborted` steps, which a retry is going to start again. A step leaves it by running.
 * - `StepChildren.#states` has only the children of `running` steps. `StepLog.set` stops the child of a step that leaves that
 *   state, which deletes the entry. A load derives it from the child's snapshot.
 * - `StepWork.#delayed` has the `running` steps that need another visit. It only says where to look: each visit derives
 *   the need from the stored state again, so an outdated key has no effect. A load visits every step.
 */

type Fields<Name extends keyof StoredStep> = Pick<StoredStep, Name>;
type Without<Name extends keyof StoredStep> = { readonly [Absent in Name]?: never };

type AttemptField = 'idempotencyKey' | 'keyDigest' | 'attempts' | 'interruptions' | 'lastError';
type CalleeField = 'callee' | 'kept' | 'isHandled';
type DeployField =
  'codeDigest' | 'dataDigest' | 'namesakes' | 'insertedAtOrder' | 'wasInserted' | 'isDetached' | 'isAhead';

/** Runs the user's code in attempts. */
interface CodeKind extends Fields<AttemptField>, Without<CalleeField | 'dueAt'> {
  readonly kind: 'step';
}

/** Ends with a timer. A message gets its `dueAt` when it is sent, and a wait without one is open-ended. */
interface TimedKind extends Fields<'dueAt' | 'isOverdue'>, Without<AttemptField | CalleeField> {
  readonly kind: 'sleep' | 'receive' | 'send' | 'start' | 'reply';
}

/** Waits for another actor that the function does not own, or has yet to start. */
interface WaitingKind extends Without<AttemptField | CalleeField | 'dueAt'> {
  readonly kind: 'request' | 'output' | 'call';
}

interface BegunCallKind extends Fields<'kept' | 'isHandled'>, Without<AttemptField | 'dueAt'> {
  readonly kind: 'call';
  readonly callee: ActorKey;
}

/** Has its child or its timer, or is about to get it. The `output` is that of a message that has been sent. */
interface Running extends Fields<'output'>, Without<'outcome' | 'error' | 'isInterrupted' | 'endedAt'> {
  readonly status: 'running';
  readonly child: string;
}

/** Its work has ended, but the function must not see that while a cancellation waits for other steps. */
interface Withheld extends Fields<'output' | 'error' | 'isInterrupted'>, Without<'endedAt'> {
  readonly status: 'running';
  /** Only reserves the id. The child has been stopped. */
  readonly child: string;
  readonly outcome: StepOutcome;
}

interface Ended extends Fields<'endedAt'>, Without<'child' | 'isInterrupted'> {}

interface Settled extends Ended, Fields<'output' | 'error' | 'isSkipped'>, Without<'outcome'> {
  readonly status: 'done' | 'error';
}

interface Cancelled extends Ended, Fields<'output' | 'error'> {
  readonly status: 'cancelled';
  readonly outcome: StepOutcome;
}

/** Has no result, and starts again if the function asks for it. */
interface Aborted extends Ended, Without<'outcome' | 'output' | 'error'> {
  readonly status: 'aborted';
}

type Common = Fields<'name' | 'id' | 'number' | 'startedAt' | 'order' | DeployField>;
type StepIn<State> = Common & State & (CodeKind | TimedKind | WaitingKind | BegunCallKind);

export type RunningStep = StepIn<Running>;
/** A step that the function sees as pending. */
export type OpenStep = StepIn<Running | Withheld>;
export type StepWithResult = StepIn<Settled | Cancelled>;
export type LoggedStep = OpenStep | StepWithResult | StepIn<Aborted>;

type StepState = 'new' | 'withheld' | StoredStep['status'];

const TRANSITIONS: Readonly<Record<StepState, readonly StepState[]>> = {
  new: ['running', 'aborted'],
  running: ['withheld', 'done', 'error', 'aborted'],
  withheld: ['cancelled', 'done', 'error', 'aborted'],
  // A retry withdraws a failure or adds it to a cancellation, and a skip replaces it.
  error: ['aborted', 'cancelled', 'done'],
  // A skip withdraws an event.
  done: ['aborted'],
  aborted: ['running'],
  // A retry repeats a protected step, for which the cancellation has to wait again.
  cancelled: ['withheld'],
};

function stateOf(step: StoredStep | undefined): StepState {
  if (step === undefined) return 'new';
  return step.status === 'running' && step.outcome !== undefined ? 'withheld' : step.status;
}

/** @throws Error if a step must not change in this way. */
export function checkChange(before: LoggedStep | undefined, after: StoredStep): asserts after is LoggedStep {
  const from = stateOf(before);
  const to = stateOf(after);
  if (from !== to && !TRANSITIONS[from].includes(to))
    throw new Error(`a step cannot change from ${from} to ${to}`);
}

export function isOpen(step: LoggedStep | undefined): step is OpenStep {
  return step?.status === 'running';
}

export function isRunning(step: LoggedStep | undefined): step is RunningStep {
  return stateOf(step) === 'running';
}

export function hasResult(step: LoggedStep | undefined): step is StepWithResult {
  return step?.status === 'done' || step?.status === 'error' || step?.status === 'cancelled';
}

/** Ignores the `order` that an open step of older data has beside `insertedAtOrder`. */
export function orderOf(step: LoggedStep | undefined): number | undefined {
  return isOpen(step) && step.insertedAtOrder !== undefined ? undefined : step?.order;
}

/** Returns whether a running step needs neither a child nor a timer. */
export function isOpenEnded({ kind, dueAt }: LoggedStep): boolean {
  return dueAt === undefined && isWait(kind);
}
