/*
 * Judges the deploys of programs that do not export `strictDeploys`. They may remove completed steps, and insert
 * steps without declaring them. An inserted step looks exactly like a renamed one, so this module has to guess.
 */

import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import type { Call } from '../call.ts';
import { describeCall, isWait } from '../definition.ts';
import type { Deviation } from '../errors.ts';
import { Execution, type Standstill } from '../execution.ts';
import { isInserted, isOpenInsertion } from '../insertions.ts';
import { type Entry, keyOf } from '../step-log.ts';
import type { StepName } from '../types.ts';
import { FunctionText } from './function-text.ts';

/** A trial ends after this many rounds of new steps, because a made-up result may keep a loop going. */
const ROUNDS_MAX = 100;
/** The same for a loop without steps, such as `while (node.parent) node = node.parent`. */
const USES_MAX = 10_000;

/** Lets a function continue if its deviation is probably harmless. Otherwise, returns the keys of the entries that it misses. */
export function* guessAtDeploy(standstill: Standstill, deviation: Deviation): Generator<void, string[]> {
  const { execution, log, noteChange } = standstill;
  const { ahead } = execution;
  // An aborted step has no result to lose.
  const required = [...ahead].filter((key) => log.entry(key).status !== 'aborted');
  const isAdding = deviation.kind === 'starts' && required.length > 0;
  const missed = isAdding
    ? yield* missedInTrials(standstill, required)
    : required.filter((key) => !isRemovable(log.entry(key)));
  if (missed.length > 0) return missed;

  const [first] = required;
  const next = first && describeCall(log.entry(first));
  if (isAdding) {
    const text = `runs the new ${describeCall(deviation.step)}, whose result decides whether it reaches the ${next}`;
    noteChange({ kind: 'guessed', text });
    for (const key of required) {
      const step = log.get(key);
      if (step !== undefined && !step.isAhead) log.set(key, { ...step, isAhead: true, isDetached: true });
    }
    return [];
  }
  if (next) noteChange({ kind: 'removed', text: `no longer reaches the completed ${next}` });
  for (const key of ahead) log.detach(key);
  ahead.clear();
  return [];
}

function isRemovable({ status, isAhead }: Entry): boolean {
  return (status === 'done' || status === 'error') && !isAhead;
}

/** Returns the keys that the function reaches neither with made-up results nor, judging by its text, with real ones. */
function* missedInTrials(standstill: Standstill, required: string[]): Generator<void, string[]> {
  const { execution, environment, log } = standstill;
  // A loop repeats the step that was accepted in its first round. A trial for each round would take quadratic time.
  const isRepeated = ({ step }: Call): boolean => isInserted(log.get(keyOf({ ...step, number: 1 })));
  if (required.some((key) => log.entry(key).isAhead) && execution.newCalls.every(isRepeated)) return [];
  yield* standstill.adapt();
  const first = yield* trial(standstill, anyValue());
  let missed = required.filter((key) => first.ahead.has(key));
  if (missed.length === 0) return [];

  // No made-up result passes a check such as `status === 'approved'`, so the function then reaches nothing.
  if (missed.length === required.length) {
    const text = new FunctionText(environment.definition.run);
    const newKinds = execution.newCalls.map(({ step }) => step.kind).filter(isWait);
    // Once a real result is known, a step that it has led to may be the way out of the function.
    const hasResult = required.some((key) => log.entry(key).isAhead);
    const isHidden = (stored: Entry): boolean =>
      !(stored.status === 'running' && newKinds.some((kind) => kind === stored.kind)) &&
      first.steps.some((step) => text.decides(step, stored, hasResult && step.number === undefined));
    missed = missed.filter((key) => !isHidden(log.entry(key)));
    if (missed.length === 0) return [];
  }
  // Few steps can return this value, so correct code is more likely to hang on it.
  const second = yield* trial(standstill, undefined);
  const unreached = required.filter((key) => first.ahead.has(key) && second.ahead.has(key));
  return unreached.length < required.length ? unreached : missed;
}

/** Runs the function with the same result for each new step. Returns these steps, and the keys that it has not reached. */
function* trial(
  { environment, log }: Standstill,
  output: unknown,
): Generator<void, { ahead: ReadonlySet<string>; steps: StepName[] }> {
  const execution = new Execution(environment, log);
  const steps: StepName[] = [];
  const isOpen = ({ key }: Call) => log.isNew(key) || isOpenInsertion(log.get(key));
  yield* ignoringRejections(function* () {
    yield* execution.catchUp();
    for (let left = ROUNDS_MAX; left > 0 && execution.end === undefined && execution.ahead.size > 0; left--) {
      const calls = [...execution.waiting.values()].filter(isOpen);
      if (calls.length === 0) break;
      for (const call of calls) {
        steps.push(call.step);
        call.settle({ status: 'done', output });
      }
      yield;
      yield* execution.catchUp();
    }
  });
  return { ahead: execution.ahead, steps };
}

const inTrial = new AsyncLocalStorage<boolean>();
let trials = 0;
let isHandling = false;

/** Gives each promise of a trial a handler, because a made-up result can make a helper reject that nothing awaits yet. */
const handleRejections = createHook({
  init(_id, type, _trigger, promise) {
    if (type !== 'PROMISE' || isHandling || !inTrial.getStore()) return;
    isHandling = true;
    Promise.prototype.then.call(promise, undefined, () => {});
    isHandling = false;
  },
});

function* ignoringRejections(create: () => Generator<void, void>): Generator<void, void> {
  const work = create();
  if (trials++ === 0) handleRejections.enable();
  try {
    while (!inTrial.run(true, () => work.next()).done) yield;
  } finally {
    if (--trials === 0) for (const hook of [handleRejections, inTrial]) hook.disable();
  }
}

/** Returns a truthy value that survives most uses: each of its properties and calls yields the value again. */
function anyValue(): unknown {
  let usesLeft = USES_MAX;
  const use = (): unknown => {
    if (usesLeft-- <= 0) throw new RangeError('the made-up result is used up');
    return value;
  };
  const value: unknown = new Proxy(() => {}, {
    apply: use,
    get(_, name) {
      if (name === 'then') return undefined;
      if (name === Symbol.toPrimitive) return () => 1;
      return name === Symbol.iterator ? () => [value].values() : use();
    },
  });
  return value;
}
