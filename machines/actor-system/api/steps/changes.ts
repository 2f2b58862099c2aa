import { isWait, labelOf } from './definition.ts';
import { StepsChangedError } from './errors.ts';
import { type Call, type Environment, Execution } from './execution.ts';
import { keyOf, type StepLog } from './step-log.ts';
import type { StoredStep } from './types.ts';

/** A probe ends after this many new steps, because a made-up result may keep a loop going. */
const PROBED_STEPS_MAX = 100;
/** The same for a loop without steps, such as `while (node.parent) node = node.parent`. */
const PROBED_USES_MAX = 10_000;

/** How an execution that has caught up differs from the stored steps. */
export interface Difference {
  /** The stored steps that it has not asked for. */
  readonly missing: readonly StoredStep[];
  /** The steps that it is waiting for, and that have never started. */
  readonly added: readonly Call[];
  /** Set if it has thrown. */
  readonly thrown: { readonly error?: unknown } | undefined;
}

export function differenceOf(execution: Execution, log: StepLog): Difference {
  const { seen, end } = execution;
  return {
    missing: log.steps.filter(
      (step) => !step.isDetached && step.status !== 'aborted' && !seen.has(keyOf(step)),
    ),
    added: addedBy(execution, log),
    thrown: end?.status === 'error' ? end : undefined,
  };
}

function addedBy({ waiting }: Execution, log: StepLog): Call[] {
  return [...waiting.values()].filter(({ key }) => log.get(key) === undefined);
}

/**
 * Decides whether a function can continue although it has not asked for some stored steps. Returns a description of the
 * change, or the error that strands the actor.
 *
 * A step that was inserted before them looks exactly like one that was renamed, and running a renamed step would repeat
 * its effect. To distinguish them, further executions get made-up results for the new steps.
 */
export function* judge(
  { missing, added, thrown }: Difference,
  environment: Environment,
  log: StepLog,
): Generator<void, string | StepsChangedError> {
  const [first] = added;
  if (first === undefined || thrown !== undefined) {
    const awaited = missing.find(({ status }) => status === 'running');
    return awaited
      ? new StepsChangedError(awaited, undefined, thrown)
      : `no longer uses '${missing[0]!.name}'`;
  }
  const inserted = new Set(added.map(({ key }) => key));
  let lost = missing;
  let [readsResult, meetsWait] = [false, false];
  const anything = anyValue(() => {
    readsResult = true;
  });
  for (const result of [undefined, anything]) {
    if (lost.length === 0) break;
    const probed = yield* probe(Object.assign(new Execution(environment, log), { inserted }), log, result);
    lost = lost.filter((step) => !probed.seen.has(keyOf(step)));
    meetsWait ||= probed.meetsWait;
  }
  // No made-up result passes a check such as `status === 'approved'`. The text then shows whether a step still exists.
  const isStuck = lost.length === missing.length && !meetsWait && (readsResult || !isWait(missing[0]!.kind));
  const text = String(environment.definition.run);
  const isHidden = ({ kind, name, status }: StoredStep): boolean =>
    // Missing a wait repeats no effect.
    isWait(kind)
      ? isStuck || (readsResult && status === 'running')
      : isStuck && [...`'"\``].some((quote) => text.includes(quote + name + quote));
  const blocking = lost.find((step) => !isHidden(step));
  if (blocking !== undefined) return new StepsChangedError(blocking, first.step);
  return `undecided: runs the new ${first.step.kind} '${labelOf(first.step)}', whose result decides whether it reaches '${missing[0]!.name}'`;
}

/** Returns the keys that a function asks for if each new step has the same result, and whether a new one is a wait. */
function* probe(
  execution: Execution,
  log: StepLog,
  output: unknown,
): Generator<void, { seen: ReadonlySet<string>; meetsWait: boolean }> {
  let meetsWait = false;
  yield* execution.catchUp();
  for (let left = PROBED_STEPS_MAX; left > 0 && execution.end === undefined; left--) {
    const added = addedBy(execution, log);
    if (added.length === 0) break;
    meetsWait ||= added.some(({ step }) => isWait(step.kind));
    for (const call of added) call.settle({ status: 'done', output });
    yield;
    yield* execution.catchUp();
  }
  return { seen: execution.seen, meetsWait };
}

/** Returns a truthy value that survives most uses: each of its properties and calls yields the value again. */
function anyValue(onRead: () => void): unknown {
  let usesLeft = PROBED_USES_MAX;
  const use = (): unknown => {
    if (usesLeft-- <= 0) throw new RangeError('the made-up result is used up');
    return value;
  };
  const value: unknown = new Proxy(() => {}, {
    apply: use,
    get(_, name) {
      if (name === 'then') return undefined;
      onRead();
      if (name === Symbol.toPrimitive) return () => 1;
      return name === Symbol.iterator ? () => [value].values() : use();
    },
  });
  return value;
}
