import { checkOption } from '../../../../actors/support/options.ts';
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
} from '../verdict.ts';
import type { Call } from './calls.ts';
import type { OrderSearcher } from './order-search.ts';
import { searchOrder } from './order-search.ts';
import { actionOf, MODEL, type SequentialModel } from './sequential-models.ts';
import { smallestPart } from './smallest-part.ts';
import { searchAfterAnyValue, searchAfterUnfinished } from './unknown-past.ts';

/** Operations on one key or register that no order explains, as {@link checkLinearizability} reports them. */
export interface LinearizabilityAnomaly extends Anomaly {
  readonly name: 'not linearizable';
  /** The affected key, or null for a single register. */
  readonly key: Value;
}

interface KnownCall extends Call {
  readonly operation: Operation;
}

interface KeyCalls {
  readonly key: Value;
  readonly calls: readonly KnownCall[];
}

/**
 * Checks linearizability (Herlihy and Wing, 1990): whether all operations can be totally ordered so that each
 * takes effect between its invocation and its completion. Linearizability is a local property, so keys are
 * checked separately. For the first key that fails, a minimal non-linearizable subset of its operations is
 * reported. All keys start without a value.
 * @throws BadHistoryError if the history contains an operation that the model does not support.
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
  return checkKeys(history, model, deadlineOf(limits), searchOrder);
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
  const findings = checkKeys(history, model, deadlineOf(limits), searchAfterAnyValue);
  if (findings.verdict !== 'violated') return findings;
  const lenient = checkKeys(history, model, deadlineOf(limits), searchAfterUnfinished, searchAfterAnyValue);
  return lenient.verdict === 'violated'
    ? lenient
    : { ...findings, verdict: 'unknown', reason: EARLIER_CLIENTS };
}

/** @param searchPart The search with which a violation is reduced to a few operations. */
function checkKeys(
  history: History,
  model: SequentialModel,
  deadline: Deadline,
  search: OrderSearcher,
  searchPart = search,
): Findings<LinearizabilityAnomaly> {
  let reason: string | undefined;
  let left = [...callsByKey(history, model)];
  // The first pass gives each key a small budget, so that one hard key cannot use up the time of the others.
  for (const deadlineChecks of [FIRST_PASS_CHECKS, Number.POSITIVE_INFINITY]) {
    const undecided: KeyCalls[] = [];
    for (const { key, calls } of left) {
      const result = search(calls, atMost(deadlineChecks, deadline));
      if (result === 'none')
        return { verdict: 'violated', violations: [violation(history, key, calls, deadline, searchPart)] };
      if (result === OUT_OF_MEMORY) reason = OUT_OF_MEMORY;
      if (result === OUT_OF_TIME) undecided.push({ key, calls });
    }
    left = undecided;
  }
  if (left.length > 0) reason = OUT_OF_TIME;
  return reason === undefined
    ? { verdict: 'ok', violations: [] }
    : { verdict: 'unknown', violations: [], reason };
}

/** The budget of each key in the first pass, as a number of deadline checks. */
const FIRST_PASS_CHECKS = 200;

function callsByKey(history: History, model: SequentialModel): Iterable<KeyCalls> {
  const byKey = new Map<string, { readonly key: Value; readonly calls: KnownCall[] }>();
  for (const operation of history.operations) {
    const action = actionOf(model, history, operation);
    if (action === undefined) continue;
    const { key, invoked, completed } = operation;
    const text = textOf(key);
    const known = byKey.get(text) ?? { key, calls: [] };
    byKey.set(text, known);
    known.calls.push({ operation, action, invoked, completed });
  }
  return byKey.values();
}

function violation(
  history: History,
  key: Value,
  calls: readonly KnownCall[],
  deadline: Deadline,
  search: OrderSearcher,
): LinearizabilityAnomaly {
  const operations = smallestPart(calls, deadline, search).map(({ operation }) => operation);
  const headline = `no order of these operations${nameOf(key)} explains what they returned:`;
  return {
    name: 'not linearizable',
    key,
    operations,
    drawing: `${headline}\n\n${drawOperations(history, operations)}`,
  };
}
