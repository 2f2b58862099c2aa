import { escaped } from '../../../../actors/support/inert.ts';
import { checkOption } from '../../../../actors/support/options.ts';
import { excerpt, revealed } from '../../../support/text.ts';
import type { SearchResult } from '../backtracking-search.ts';
import { drawOperations, nameOf } from '../drawing.ts';
import { HISTORY, type History, type Operation } from '../history.ts';
import { textOf, type Value } from '../values.ts';
import {
  type Anomaly,
  atMost,
  type CheckLimits,
  type Deadline,
  deadlineOf,
  EARLIER_CLIENTS,
  type Findings,
  OUT_OF_MEMORY,
  OUT_OF_TIME,
  unlessNothingSucceeded,
} from '../verdict.ts';
import type { Call } from './calls.ts';
import { type CustomModel, isCustomModel, type ModelAction, modelActionOf } from './custom-model.ts';
import { lastCallsBeforeFailure, searchModelOrder } from './model-search.ts';
import type { OrderSearcher } from './order-search.ts';
import { PlainValues } from './plain-values.ts';
import { type Action, actionOf, MODEL, partsOfModel, type SequentialModel } from './sequential-models.ts';
import { smallestPart } from './smallest-part.ts';
import {
  searchAfter,
  searchAfterAnyValue,
  searchAfterUnfinished,
  startThatExplains,
} from './unknown-past.ts';

/** Operations on one key or register that no order explains, as {@link checkLinearizability} reports them. */
export interface LinearizabilityAnomaly extends Anomaly {
  readonly name: 'not linearizable';
  /** The affected key, or null for a single register. */
  readonly key: Value;
}

interface KnownCall<Effect> extends Call<Effect> {
  readonly operation: Operation;
}

interface KeyCalls<Effect> {
  readonly key: Value;
  readonly calls: readonly KnownCall<Effect>[];
}

/** How the calls to one key are checked. */
interface KeyCheck<Effect> {
  actionOf(history: History, operation: Operation): Effect | undefined;
  search(calls: readonly Call<Effect>[], deadline: Deadline): SearchResult;
  /** Reduces calls that have no order to those that a report shows. */
  select(calls: readonly KnownCall<Effect>[], deadline: Deadline): readonly KnownCall<Effect>[];
  /** Whether the selected calls have no order regardless of the earlier ones. */
  readonly isSelfContained: boolean;
  /** Returns advice if another initial value would explain the results up to a moment. */
  advise?(calls: readonly Call<Effect>[], moment: number, deadline: Deadline): string | undefined;
}

/**
 * Checks linearizability (Herlihy and Wing, 1990): whether all operations can be totally ordered so that each
 * takes effect between its invocation and its completion. Linearizability is a local property, so keys are
 * checked separately. For the first key that fails, a minimal non-linearizable subset of its operations is
 * reported. All keys start without a value, unless the model has an `initial` one. If no operation has succeeded, the
 * verdict is `unknown`.
 * @throws BadHistoryError if the history contains an operation that the model does not support.
 * @throws BadModelError if a custom model throws, or returns something that is no outcome.
 * @example
 * const { verdict, violations } = checkLinearizability(history, 'kv');
 * if (verdict === 'violated') console.log(violations[0]?.drawing);
 */
export function checkLinearizability(
  history: History,
  model: SequentialModel,
  limits?: CheckLimits,
): Findings<LinearizabilityAnomaly> {
  checkOption(HISTORY, history, 'history');
  checkOption(MODEL, model, 'model');
  if (isCustomModel(model)) return checkKeys(history, customCheck(model, history), deadlineOf(limits));
  const { name, initial } = partsOfModel(model);
  const check: KeyCheck<Action> = {
    ...builtInCheck(name, searchAfter(initial)),
    advise: (calls, moment, deadline) => initialAdvice(name, startThatExplains(calls, moment, deadline)),
  };
  return checkKeys(history, check, deadlineOf(limits));
}

function initialAdvice(name: string, value: Value | undefined): string | undefined {
  if (value === undefined) return undefined;
  const subject = name === 'kv' ? 'every key' : 'the register';
  const shown = revealed(excerpt(textOf(value)), escaped);
  return `If ${subject} starts as ${shown}, set that as the initial value: with --initial in synod verify, or with the model { name: '${name}', initial }`;
}

/**
 * Checks the history of a system that may have been in use before. Each key may start with any value. If only unfinished
 * operations of earlier clients can explain the history, the verdict is `unknown`, with the operations in question.
 */
export function checkContinuedHistory(
  history: History,
  model: SequentialModel,
  limits?: CheckLimits,
): Findings<LinearizabilityAnomaly> {
  if (isCustomModel(model)) {
    // Earlier clients may have left a custom model in any state.
    const fresh = checkLinearizability(history, model, limits);
    return fresh.verdict === 'violated' ? { ...fresh, verdict: 'unknown', reason: EARLIER_CLIENTS } : fresh;
  }
  const { name } = partsOfModel(model);
  const findings = checkKeys(history, builtInCheck(name, searchAfterAnyValue), deadlineOf(limits));
  if (findings.verdict !== 'violated') return findings;
  const lenient = checkKeys(
    history,
    builtInCheck(name, searchAfterUnfinished, searchAfterAnyValue),
    deadlineOf(limits),
  );
  return lenient.verdict === 'violated'
    ? lenient
    : { ...findings, verdict: 'unknown', reason: EARLIER_CLIENTS };
}

/** Returns whether a few calls to one key, which starts without a value, are linearizable. */
export function hasOrder(calls: readonly Call[]): boolean {
  return searchAfter(null)(calls, () => false) !== 'none';
}

/** @param searchPart The search with which a violation is reduced to a few operations. */
function builtInCheck(
  model: Extract<SequentialModel, string>,
  search: OrderSearcher,
  searchPart = search,
): KeyCheck<Action> {
  return {
    actionOf: (history, operation) => actionOf(model, history, operation),
    search,
    select: (calls, deadline) => smallestPart(calls, deadline, searchPart),
    isSelfContained: true,
  };
}

function customCheck(model: CustomModel, history: History): KeyCheck<ModelAction> {
  const values = new PlainValues(history);
  return {
    actionOf: (_history, operation) => modelActionOf(model, values, operation),
    search: searchModelOrder,
    select: lastCallsBeforeFailure,
    isSelfContained: false,
  };
}

function checkKeys<Effect>(
  history: History,
  check: KeyCheck<Effect>,
  deadline: Deadline,
): Findings<LinearizabilityAnomaly> {
  let reason: string | undefined;
  let left = [...callsByKey(history, check)];
  // The first pass gives each key a small budget, so that one hard key cannot use up the time of the others.
  for (const deadlineChecks of [FIRST_PASS_CHECKS, Number.POSITIVE_INFINITY]) {
    const undecided: KeyCalls<Effect>[] = [];
    for (const { key, calls } of left) {
      const result = check.search(calls, atMost(deadlineChecks, deadline));
      if (result === 'none')
        return { verdict: 'violated', violations: [violation(history, { key, calls }, check, deadline)] };
      if (result === OUT_OF_MEMORY) reason = OUT_OF_MEMORY;
      if (result === OUT_OF_TIME) undecided.push({ key, calls });
    }
    left = undecided;
  }
  if (left.length > 0) reason = OUT_OF_TIME;
  return reason === undefined
    ? unlessNothingSucceeded(history, { verdict: 'ok', violations: [] })
    : { verdict: 'unknown', violations: [], reason };
}

/** The budget of each key in the first pass, as a number of deadline checks. */
const FIRST_PASS_CHECKS = 200;
/** The budget of the search for another initial value. */
const ADVICE_CHECKS = 2000;

function callsByKey<Effect>(history: History, check: KeyCheck<Effect>): Iterable<KeyCalls<Effect>> {
  const byKey = new Map<string, { readonly key: Value; readonly calls: KnownCall<Effect>[] }>();
  for (const operation of history.operations) {
    const action = check.actionOf(history, operation);
    if (action === undefined) continue;
    const { key, invoked, completed } = operation;
    const text = textOf(key);
    const known = byKey.get(text) ?? { key, calls: [] };
    byKey.set(text, known);
    known.calls.push({ operation, action, invoked, completed });
  }
  return byKey.values();
}

function violation<Effect>(
  history: History,
  { key, calls }: KeyCalls<Effect>,
  check: KeyCheck<Effect>,
  deadline: Deadline,
): LinearizabilityAnomaly {
  const operations = check.select(calls, deadline).map(({ operation }) => operation);
  const earlier = calls.filter(
    ({ operation }) => operation.invoked < operations.at(-1)!.invoked && !operations.includes(operation),
  );
  const before =
    check.isSelfContained || earlier.length === 0 ? '' : ` and of the ${earlier.length} before them`;
  const headline = `no order of these operations${nameOf(key)}${before} explains what they returned:`;
  const moment = operations.reduce(
    (latest, { completed }) => (Number.isFinite(completed) ? Math.max(latest, completed) : latest),
    0,
  );
  const advice = check.advise?.(calls, moment, atMost(ADVICE_CHECKS, deadline));
  return {
    name: 'not linearizable',
    key,
    operations,
    drawing: `${headline}\n\n${drawOperations(history, operations)}${advice === undefined ? '' : `\n\n${advice}`}`,
  };
}
