import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { CANCEL, enteredStatesOf } from '../../../../actors/xstate/machines.ts';
import type { RetryPolicy } from '../retry/policy.ts';
import type { StepKind, StepName, Steps, StepsImplementations } from './types.ts';

/** One version of a durable function. */
export interface FunctionCode {
  readonly run: (steps: Steps) => unknown;
  readonly version: string | undefined;
  /** A hash of the version and the text. */
  readonly signature: string;
  /** Set if `fromJob` has created the function, whose `run` then has the same text as that of any other job. */
  readonly job: JobCode | undefined;
}

/** What is known about the only step of a job without running its function. */
export interface JobCode {
  readonly step: StepName;
  readonly policy: RetryPolicy;
  /** Whether `key` or `priority` is a function of the user. */
  readonly computesPlace: boolean;
  /** The text of the handler and the options. */
  readonly text: string;
}

/** A durable function, and what `provide` has supplied for it. */
export interface StepsDefinition extends FunctionCode, StepsImplementations {
  readonly previous: readonly FunctionCode[];
  /** Is the same for all copies that `provide` makes, and for all versions. */
  readonly identity: object;
}

/** What identifies a step, or a call of `patched`. */
export type CallName = Omit<StepName, 'kind'> & { readonly kind: StepKind | 'patched' };

/** All copies of this module share the symbol, because a TypeScript loader can give user machines a separate copy. */
export const DEFINITION: unique symbol = Symbol.for('synod.steps');

/** Returns undefined for any logic that neither `fromSteps` nor `fromJob` has created. */
export function functionOf(logic: unknown): StepsDefinition | undefined {
  return (logic as { readonly [DEFINITION]?: StepsDefinition } | undefined)?.[DEFINITION];
}

/** Returns the entry of `previous` that the runs of a version keep, if there is one. */
export function previousOf(logic: unknown, version: string | undefined): FunctionCode | undefined {
  return functionOf(logic)?.previous.find((code) => code.version === version);
}

/**
 * Returns the names of a function's steps if its source code proves that there are no others: it destructures `step`, and only ever
 * calls it with a literal name. Otherwise, a helper or a computed name may add steps that are known only once they run.
 */
export function stepNamesOf({ run, job }: FunctionCode): string[] | undefined {
  if (job !== undefined) return [job.step.name];
  const [, parameter, body = ''] = /^[\w\s]*\(\s*\{([\w\s,]*)\}\s*\)(.*)/s.exec(String(run)) ?? [];
  if (parameter === undefined || /\barguments\b/.test(body)) return undefined;
  const names = Array.from(
    body.matchAll(/\bstep\b(?:\s*\(\s*(['"])([^'"\\]*)\1\s*,)?/g),
    ([, , name]) => name,
  );
  return names.every((name) => name !== undefined) ? [...new Set(names)] : undefined;
}

/** The event with which an actor applies what its function has asked for. */
export const ADVANCE: EventObject = { type: 'synod.steps.advance' };

export interface AdvanceEvent extends EventObject {
  /** The signature of a function that something other than a step has woken, possibly after its actor was evicted. */
  readonly strayedCode?: string;
}

/** The type of the event that ends the timer of a step. It is stored with the timer. */
export const DUE = 'synod.steps.due';

export interface DueEvent extends EventObject {
  readonly child: string;
  /** Set if the delay is too long for one timer of plain XState. */
  readonly isEarly?: true;
  /** For the timer of a failure: the index of the step after whose result the function has thrown. */
  readonly after?: number;
}

/** Lets a function start what it has held for a cancellation that has not reached it. */
export const RELEASE: DueEvent = { type: DUE, child: '' };

/** The id of the timer after which the actor fails with the error of its function. */
export const FAILURE = 'synod.steps.failure';

/** The value of the snapshot of a function that has ended by its cancellation. */
export const CANCELLED = 'cancelled';

export function isCancelled({ status, value, machine }: AnyMachineSnapshot): boolean {
  return status === 'done' && value === CANCELLED && functionOf(machine) !== undefined;
}

/** Returns whether an error is that of a cancellation, or what `Promise.any` makes of several. */
export function isCancellation(error: unknown): boolean {
  const { code, errors } = Object(error) as { readonly code?: unknown; readonly errors?: unknown };
  return (
    code === 'SYNOD_CANCELLED' || (Array.isArray(errors) && errors.length > 0 && errors.every(isCancellation))
  );
}

export function isWait(kind: CallName['kind']): boolean {
  return kind === 'sleep' || kind === 'receive';
}

/** Returns the name of a step with its id and number, as in `charge`, `ship:book` or `poll#3`. */
export function labelOf({ name, id, number }: Omit<StepName, 'kind'>): string {
  return `${name}${id === undefined ? '' : `:${id}`}${number === undefined ? '' : `#${number}`}`;
}

/** Describes a call for a message, as in `step 'ship:book'`. */
export function describeCall(call: CallName): string {
  return `${call.kind === 'patched' ? 'call of patched' : call.kind} '${labelOf(call)}'`;
}

/** Returns whether an actor is a statechart that has no transition for a cancellation in its current state. */
export function ignoresCancel(snapshot: AnyMachineSnapshot): boolean {
  if (snapshot.machine === undefined || functionOf(snapshot.machine)) return false;
  return !enteredStatesOf(snapshot).some(({ transitions }) => transitions.has(CANCEL));
}
