import { isError } from '../../../../actors/support/realms.ts';
import type { ExperimentRecord } from '../../../traces/experiment-record.ts';
import { describeEvent } from '../../../traces/show-record.ts';
import { type ExperimentOptions, type ExperimentResult, experiment } from '../experiment.ts';
import { BadProtocolError, isMistake } from '../user-protocol/mistakes.ts';
import { unseededCallIn } from '../user-protocol/unseeded.ts';
import { Violation } from '../violation.ts';

/** The result of running one seed. */
export interface Verdict {
  readonly seed: number;
  /** The experiment's result, or undefined if it failed. */
  readonly result: ExperimentResult | undefined;
  readonly failure: Failure | undefined;
}

/** A violation and the events that preceded it. */
export interface Failure {
  /** The name of the violated invariant, or `error` if any other error was thrown. */
  readonly invariant: string;
  readonly message: string;
  readonly stack: string | undefined;
  /** Set if the error was `SYNOD_BAD_PROTOCOL`. */
  readonly isMistake?: true;
  /** See {@link Violation.occurredMs}. */
  readonly occurredMs?: number;
  /** The last events before the failure, in chronological order. */
  readonly lastSteps: readonly ExperimentRecord[];
}

const STEPS_MAX = 24;
/** The events that are omitted because other events imply them. */
const IMPLIED: readonly ExperimentRecord['event'][] = [
  'turn',
  'timer',
  'send',
  'state',
  'begin',
  'strike',
  'struck',
  'calm',
];
/** After the faults, events of these kinds only say that all is normal again. */
const RESTORED: readonly ExperimentRecord['event'][] = ['network', 'pace', 'pause'];

/** Runs an experiment. If it fails, reruns it with tracing to collect the last events before the failure. */
export async function examine(options: Omit<ExperimentOptions, 'trace'>): Promise<Verdict> {
  const { seed } = options;
  let error: unknown;
  try {
    return { seed, result: await experiment(options), failure: undefined };
  } catch (thrown) {
    error = thrown;
  }
  const steps = new Map<unknown, ExperimentRecord>();
  const { invariant, occurredMs = Number.POSITIVE_INFINITY } = failureOf(error, []);
  let isCalm = false;
  const trace = (record: ExperimentRecord) => {
    isCalm ||= record.event === 'calm';
    if (IMPLIED.includes(record.event) || record.atMs > occurredMs) return;
    if (isCalm && RESTORED.includes(record.event)) return;
    // While requests wait, their repetitions and heartbeats would push everything else out.
    const key = invariant === 'liveness' ? describeEvent(record) : record;
    steps.delete(key);
    steps.set(key, record);
    if (steps.size > STEPS_MAX) steps.delete(steps.keys().next().value);
  };
  let again: unknown;
  await experiment({ ...options, trace }).catch((thrown: unknown) => {
    again = thrown;
  });
  const failure = failureOf(error, [...steps.values()]);
  if (again !== undefined || failure.isMistake) return { seed, result: undefined, failure };
  const cause = await unseededCallIn(() => experiment(options));
  return { seed, result: undefined, failure: nondeterminism(failure, cause) };
}

/** Converts an error thrown by an experiment to a failure. */
export function failureOf(error: unknown, lastSteps: readonly ExperimentRecord[]): Failure {
  const { message, stack } = isError(error) ? error : new Error(String(error));
  const invariant = error instanceof Violation ? error.invariant : 'error';
  const occurredMs = error instanceof Violation ? error.occurredMs : undefined;
  return {
    invariant,
    message,
    stack,
    lastSteps,
    ...(occurredMs !== undefined && { occurredMs }),
    ...(isMistake(error) && { isMistake: true }),
  };
}

/** Throws a mistake in a protocol again, after it has crossed threads as a failure. No other seed can succeed. */
export function throwMistake(failure: Failure | undefined): void {
  if (failure?.isMistake) throw new BadProtocolError(failure.message);
}

/**
 * Reports a failure that did not recur. The same seed must produce the same result with and without tracing.
 */
function nondeterminism({ message }: Failure, cause: string | undefined): Failure {
  const detail = `the failure did not recur when the seed was rerun: ${message}`;
  return failureOf(new Violation('determinism', cause === undefined ? detail : `${detail}\n${cause}`), []);
}
