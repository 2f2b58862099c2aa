import { checkOption, flag, oneOf, optionsOf, type Rule } from '../../../actors/support/options.ts';
import { isObject } from '../../../actors/support/realms.ts';
import type { History } from './history.ts';
import { isCustomModel } from './linearizability/custom-model.ts';
import { checkContinuedHistory, checkLinearizability } from './linearizability/linearizability.ts';
import { MODEL, type SequentialModel } from './linearizability/sequential-models.ts';
import { checkSerializability } from './serializability/serializability.ts';
import { checkSessions, type SessionCheckOptions } from './sessions/sessions.ts';
import { type CheckLimits, EARLIER_CLIENTS, type Findings } from './verdict.ts';

/** The names of the built-in models. */
export const MODEL_NAMES = ['register', 'kv', 'transactions', 'sessions'] as const;
export type ModelName = (typeof MODEL_NAMES)[number];

/**
 * Says which histories are valid: the name of a built-in model, that name with options, or a custom model.
 * @example
 * const model: ConsistencyModel = { name: 'transactions', realTime: true };
 */
export type ConsistencyModel = ModelName | SequentialModel | TransactionsModel | SessionsModel;

/**
 * Requires transactions to be serializable. All keys start without a value, and the values of a key must be unique.
 *
 * @example
 * const end = new HistoryRecorder().invoke({ process: 0, f: 'txn', value: [['r', 'x', null], ['append', 'y', 12]] });
 * end('ok', { value: [['r', 'x', [7]], ['append', 'y', 12]] }); // or end('fail') if it was aborted
 */
export interface TransactionsModel {
  readonly name: 'transactions';
  /** Whether the order must also respect real time (strict serializability). Defaults to false. */
  readonly realTime?: boolean;
}

/** Requires puts and gets to keep the four session guarantees. All keys start without a value. */
export interface SessionsModel extends SessionCheckOptions {
  readonly name: 'sessions';
}

const NAME = oneOf(MODEL_NAMES);
const TRANSACTIONS_MODEL = optionsOf<TransactionsModel>({ name: NAME, realTime: flag });
const SESSIONS_MODEL = optionsOf<SessionsModel>({ name: NAME, siblings: flag, perKey: flag });

export const CONSISTENCY_MODEL: Rule = {
  expected: `${NAME.expected}, an object with such a \`name\` and options, or an object with \`initial\` and \`step\``,
  accepts: (value) => NAME.accepts(value) || isObject(value),
  checkInside(value, option) {
    if (typeof value !== 'object') return;
    const name = nameOfModel(value as ConsistencyModel);
    if (!isCustomModel(value)) checkOption(NAME, name, `${option}.name`);
    if (name === 'transactions') checkOption(TRANSACTIONS_MODEL, value, option);
    else if (name === 'sessions') checkOption(SESSIONS_MODEL, value, option);
    else checkOption(MODEL, value, option);
  },
};

export function nameOfModel(model: ConsistencyModel): ModelName | 'custom' {
  if (typeof model === 'string') return model;
  return isCustomModel(model) ? 'custom' : model.name;
}

/** The properties that models require, which are also the names of their violations. */
export const HISTORY_PROPERTIES = [
  'linearizability',
  'serializability',
  'strict serializability',
  'session guarantees',
] as const;

/** How the histories of a model are checked. */
export interface HistoryChecker {
  readonly property: (typeof HISTORY_PROPERTIES)[number];
  /** @throws BadHistoryError if the model does not support an operation, or if values must be unique and are not. */
  check(history: History, limits?: CheckLimits): Findings;
  /** Checks the history of a system that other clients may have used before. */
  checkContinued(history: History, limits?: CheckLimits): Findings;
}

/** Maps a model to its checker, for every tool that checks histories. */
export function checkerOf(model: ConsistencyModel): HistoryChecker {
  if (model === 'transactions' || model === 'sessions') return checkerOf({ name: model });
  if (typeof model === 'string' || isCustomModel(model)) return linearizabilityChecker(model);
  switch (model.name) {
    case 'transactions': {
      const { realTime = false } = model;
      return fromEmptyStore(realTime ? 'strict serializability' : 'serializability', (history, limits) =>
        checkSerializability(history, { realTime, ...(limits && { limits }) }),
      );
    }
    case 'sessions': {
      const { siblings = false, perKey = false } = model;
      return fromEmptyStore('session guarantees', (history, limits) =>
        checkSessions(history, limits, { siblings, perKey }),
      );
    }
    default:
      return linearizabilityChecker(model);
  }
}

function linearizabilityChecker(model: SequentialModel): HistoryChecker {
  return {
    property: 'linearizability',
    check: (history, limits) => checkLinearizability(history, model, limits),
    checkContinued: (history, limits) => checkContinuedHistory(history, model, limits),
  };
}

/** For a check that assumes an empty store, a value of an earlier client looks like a violation. */
function fromEmptyStore(
  property: HistoryChecker['property'],
  check: HistoryChecker['check'],
): HistoryChecker {
  return {
    property,
    check,
    checkContinued(history, limits) {
      const findings = check(history, limits);
      return findings.verdict === 'violated'
        ? { ...findings, verdict: 'unknown', reason: EARLIER_CLIENTS }
        : findings;
    },
  };
}
