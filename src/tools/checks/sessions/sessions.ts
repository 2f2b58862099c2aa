import { checkOption, checkOptions, flag, optionsOf } from '../../../../actors/support/options.ts';
import { describe, drawOperations } from '../drawing.ts';
import { HISTORY, type History } from '../history.ts';
import {
  type Anomaly,
  type CheckLimits,
  deadlineOf,
  type Findings,
  OUT_OF_MEMORY,
  OUT_OF_TIME,
  unlessNothingSucceeded,
} from '../verdict.ts';
import { type SessionHistory, sessionHistoriesOf } from './session-history.ts';
import { SessionReasons } from './session-reasons.ts';
import { findPutCycle, SESSION_GUARANTEES, type SessionGuarantee, Visibility } from './visibility.ts';

/** A violation that {@link checkSessions} reports. */
export interface SessionAnomaly extends Anomaly {
  /**
   * At least one of these guarantees is violated. Empty for reads that are invalid regardless of any
   * guarantee.
   */
  readonly guarantees: readonly SessionGuarantee[];
}

/** Options for {@link checkSessions}. */
export interface SessionCheckOptions {
  /**
   * Set this if the store keeps concurrent puts to a key as siblings and returns one of them by its own rule.
   * The puts to a key then need no total order: a get may return any put that it sees, unless it also sees a
   * put that supersedes it.
   */
  readonly siblings?: boolean;
  /**
   * Set this if the store orders only the operations on the same key, as the `eventual` protocol does. The
   * guarantees are then checked as if each key had a history of its own.
   */
  readonly perKey?: boolean;
}

const OPTIONS = optionsOf<SessionCheckOptions>({ siblings: flag, perKey: flag });

/** Memory limit in bits. The check needs one bit for each pair of an operation and a put. */
const BITS_MAX = 8 * 256 * 1024 * 1024;

/**
 * Checks the session guarantees of Terry et al. (1994) on a history of puts and gets in which each process is
 * a session. Reports every minimal set of guarantees that cannot all hold, with the operations that prove it.
 * If no operation has succeeded, the verdict is `unknown`.
 * @throws BadHistoryError if the history is not well-formed or written values are not unique.
 * @example
 * const { violations } = checkSessions(history);
 * for (const { drawing } of violations) console.log(drawing);
 */
export function checkSessions(
  history: History,
  limits?: CheckLimits,
  options: SessionCheckOptions = {},
): Findings<SessionAnomaly> {
  checkOption(HISTORY, history, 'history');
  checkOptions(OPTIONS, options);
  const { siblings = false, perKey = false } = options;
  const deadline = deadlineOf(limits);
  const parts = sessionHistoriesOf(history, perKey);
  const violations: SessionAnomaly[] = wrongReads(history, parts);
  const broken = parts
    .filter(fitsInMemory)
    .filter(
      (part) => !deadline() && contradiction(history, part, SESSION_GUARANTEES, siblings) !== undefined,
    );
  for (const guarantees of subsets()) {
    for (const part of broken) {
      if (violations.some((known) => isSubset(known.guarantees, guarantees))) break;
      if (deadline()) break;
      const found = contradiction(history, part, guarantees, siblings);
      if (found !== undefined) violations.push(found);
    }
  }
  if (!parts.every(fitsInMemory)) return conclude(violations, OUT_OF_MEMORY);
  return unlessNothingSucceeded(history, conclude(violations, deadline() ? OUT_OF_TIME : undefined));
}

function fitsInMemory({ puts, steps }: SessionHistory): boolean {
  return puts.length * (2 * puts.length + steps.length) <= BITS_MAX;
}

function conclude(
  violations: readonly SessionAnomaly[],
  reason: string | undefined,
): Findings<SessionAnomaly> {
  if (violations.length > 0) return { verdict: 'violated', violations };
  return reason === undefined ? { verdict: 'ok', violations } : { verdict: 'unknown', violations, reason };
}

/** Returns all non-empty sets of guarantees, smallest first. */
function subsets(): SessionGuarantee[][] {
  const all = Array.from({ length: 2 ** SESSION_GUARANTEES.length - 1 }, (_, index) =>
    SESSION_GUARANTEES.filter((_guarantee, bit) => ((index + 1) >> bit) & 1),
  );
  return all.sort((a, b) => a.length - b.length);
}

function isSubset(known: readonly SessionGuarantee[], other: readonly SessionGuarantee[]): boolean {
  return known.length > 0 && known.every((guarantee) => other.includes(guarantee));
}

/** Returns an anomaly if the history contradicts this set of guarantees. */
function contradiction(
  history: History,
  sessions: SessionHistory,
  guarantees: readonly SessionGuarantee[],
  siblings: boolean,
): SessionAnomaly | undefined {
  const visibility = new Visibility(sessions, new Set(guarantees), siblings);
  const reasons = new SessionReasons(history, sessions, visibility);
  const [missed] = visibility.missed();
  if (missed !== undefined) {
    reasons.missed(missed.get, missed.put);
  } else if (siblings) {
    const [stale] = visibility.stale();
    if (stale === undefined) return undefined;
    reasons.stale(stale.get, stale.put, stale.later);
  } else {
    const cycle = findPutCycle(sessions.puts.length, visibility);
    if (cycle === undefined) return undefined;
    for (const [index, after] of cycle.entries()) {
      const before = cycle[(index + 1) % cycle.length]!;
      reasons.overwrote(sessions.puts[after]!, sessions.puts[before]!);
    }
  }
  const operations = [...reasons.operations].sort((a, b) => a.invoked - b.invoked);
  const name = guarantees.join(' or ');
  const headline =
    guarantees.length === 1
      ? `${name} is violated`
      : `at least one of these is violated: ${guarantees.join(', ')}`;
  const sentences = reasons.sentences.map((sentence) => `  ${sentence}`).join('\n');
  return {
    name,
    guarantees,
    operations,
    drawing: `${headline}:\n${sentences}\n\n${drawOperations(history, operations)}`,
  };
}

function wrongReads(history: History, parts: readonly SessionHistory[]): SessionAnomaly[] {
  const reads = parts.flatMap((part) => part.wrongReads);
  reads.sort((a, b) => a.operation.invoked - b.operation.invoked);
  return reads.slice(0, 1).map(({ name, operation, put }) => {
    const operations = put === undefined ? [operation] : [operation, put];
    const lines = operations.map((known) => `  ${describe(history, known)}`);
    return {
      name,
      guarantees: [],
      operations,
      drawing: [`${name}: ${EXPLANATIONS[name]}`, ...lines].join('\n'),
    };
  });
}

const EXPLANATIONS = {
  'garbage read': 'this value was never written',
  'aborted read': 'the put that wrote this value failed',
  'read from the future': 'the put that wrote this value began after the get completed',
} as const;
