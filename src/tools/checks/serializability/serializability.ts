import { checkOption, checkOptions, flag, optionsOf } from '../../../../actors/support/options.ts';
import { shortened } from '../../../support/text.ts';
import { describe } from '../drawing.ts';
import { HISTORY, type History, type Operation } from '../history.ts';
import { textOf } from '../values.ts';
import {
  type Anomaly,
  atMost,
  type CheckLimits,
  type Deadline,
  deadlineOf,
  type Findings,
  LIMITS,
  OUT_OF_MEMORY,
  OUT_OF_TIME,
  unlessNothingSucceeded,
} from '../verdict.ts';
import { CYCLE_NAMES, type CycleAnomaly, cycleAnomalies } from './cycle-anomalies.ts';
import { type Dependency, DependencyGraph } from './dependency-graph.ts';
import { lostUpdateIn } from './lost-update.ts';
import { readAnomalies } from './read-anomalies.ts';
import { searchSerialOrder } from './serial-search.ts';
import { type KeyHistory, keysOf, seenBy, type Transaction, transactionsOf } from './transactions.ts';
import { allVersionOrders, chooseVersions } from './version-order.ts';
import {
  findFork,
  type ListKey,
  type ListRead,
  listDependencies,
  longestOf,
  type RegisterKey,
  type RegisterVisit,
  realTimePairs,
  registerDependencies,
} from './versions.ts';

/** Options for {@link checkSerializability}. */
export interface SerializabilityOptions {
  readonly limits?: CheckLimits;
  /** Whether the order must also respect real time (strict serializability). */
  readonly realTime?: boolean;
}

const OPTIONS = optionsOf<SerializabilityOptions>({ limits: LIMITS, realTime: flag });

/** Limits the number of dependencies to bound memory use. */
const EDGES_MAX = 2_000_000;

/**
 * Checks serializability by looking for the anomalies of Adya (1999), as Elle does (Kingsbury and Alvaro,
 * 2020): no read may observe an invalid value, and the dependency graph of the transactions must be acyclic.
 * If no transaction has succeeded, the verdict is `unknown`.
 * @throws BadHistoryError if the history is not well-formed or written values are not unique.
 * @example
 * const { verdict, violations } = checkSerializability(history, { realTime: true });
 */
export function checkSerializability(
  history: History,
  options: SerializabilityOptions = {},
): Findings<Anomaly | CycleAnomaly> {
  checkOption(HISTORY, history, 'history');
  checkOptions(OPTIONS, options);
  // An empty transaction shows nothing.
  const operations = history.operations.filter(({ result }) => !Array.isArray(result) || result.length > 0);
  return unlessNothingSucceeded({ operations }, findAnomalies(history, options));
}

function findAnomalies(
  history: History,
  { limits, realTime = false }: SerializabilityOptions,
): Findings<Anomaly | CycleAnomaly> {
  const deadline = deadlineOf(limits);
  const transactions = transactionsOf(history);
  const keys = keysOf(history, transactions);
  const violations: (Anomaly | CycleAnomaly)[] = [...readAnomalies(history, transactions, keys)];
  const committed = committedOf(transactions, keys);
  const numbers = new Map(committed.map((transaction, index) => [transaction, index]));
  const lists = [...keys.values()].filter(({ kind }) => kind === 'list').map((key) => listOf(key, numbers));
  const registers = [...keys.values()]
    .filter(({ kind }) => kind === 'register')
    .map((key): RegisterKey => ({ name: key.name, visits: registerVisits(key, numbers) }));
  violations.push(...forks(history, lists, committed));

  const graph = new DependencyGraph(committed.length);
  for (const dependency of dependencies(lists, registers, numbers, realTime)) {
    graph.add(dependency);
    if (graph.edges > EDGES_MAX)
      return { verdict: violations.length > 0 ? 'violated' : 'unknown', violations, reason: OUT_OF_MEMORY };
  }
  const operations = committed.map(({ operation }) => operation);
  const lostUpdate = lostUpdateIn(keys.values(), numbers);
  violations.push(...cycleAnomalies(graph, { history, operations, realTime, deadline, lostUpdate }));
  if (violations.length > 0) return { verdict: 'violated', violations };
  if (deadline()) return { verdict: 'unknown', violations, reason: OUT_OF_TIME };
  if (registers.length === 0) return OK;
  return checkRegisters({ history, graph, operations, registers, realTime, deadline });
}

const OK: Findings<never> = { verdict: 'ok', violations: [] };

/**
 * The budget, in deadline checks, of the search for a real-time order when the caller does not require one.
 */
const CHECKS_MAX = 2000;

interface RegisterProblem {
  readonly history: History;
  /** The known dependencies. This graph is acyclic. */
  readonly graph: DependencyGraph;
  readonly operations: readonly Operation[];
  readonly registers: readonly RegisterKey[];
  readonly realTime: boolean;
  readonly deadline: Deadline;
}

/** Searches for a version order of the registers, since reads reveal that order only in part. */
function checkRegisters(problem: RegisterProblem): Findings<Anomaly | CycleAnomaly> {
  const { history, graph, operations, registers, realTime, deadline } = problem;
  // Try a real-time order first: it is the most likely to exist and is quick to find.
  const searchDeadline = realTime ? deadline : atMost(CHECKS_MAX, deadline);
  const { result, stuck } = searchSerialOrder(graph, operations, registers, searchDeadline);
  if (result === 'found') return OK;
  const choice = chooseVersions(graph.copy(), registers, realTime, deadline);
  if (choice === 'ordered') return OK;
  if (choice instanceof DependencyGraph)
    return { verdict: 'violated', violations: [certainAnomaly(problem, choice)] };
  if (!realTime || result !== 'none') return { verdict: 'unknown', violations: [], reason: choice };
  const among = stuck.map((index) => operations[index]!);
  return { verdict: 'violated', violations: [noOrder(history, among)] };
}

/**
 * Names a history in which every version order has a cycle. The orders may differ in their anomalies, so only the
 * mildest one is certain. `example` is one order, for a history that has too many to compare.
 */
function certainAnomaly(problem: RegisterProblem, example: DependencyGraph): CycleAnomaly {
  const rankOf = ({ name }: Anomaly): number => CYCLE_NAMES.indexOf(name);
  const worstIn = (graph: DependencyGraph): CycleAnomaly =>
    [...cycleAnomalies(graph, { ...problem, deadline: () => false })].sort(
      (a, b) => rankOf(a) - rankOf(b),
    )[0]!;
  const [mildest] = Array.from(allVersionOrders(problem.graph, problem.registers), worstIn).sort(
    (a, b) => rankOf(b) - rankOf(a),
  );
  if (mildest !== undefined) return mildest;
  const { drawing, ...anomaly } = worstIn(example);
  const headline = 'no serial order: every order of the writes has a cycle, but not always this one:';
  return { ...anomaly, name: 'no serial order', drawing: drawing.replace(/.*/, headline) };
}

function noOrder(history: History, operations: readonly Operation[]): Anomaly {
  const lines = operations.map((operation) => `  ${describe(history, operation)}`);
  const headline =
    'no order explains the reads; after the longest valid prefix, none of these transactions could come next:';
  return { name: 'no serial order', operations, drawing: [headline, ...lines].join('\n') };
}

/**
 * Returns the committed transactions: those with outcome `ok`, and those with outcome `info` whose writes
 * were read.
 */
function committedOf(
  transactions: readonly Transaction[],
  keys: ReadonlyMap<string, KeyHistory>,
): readonly Transaction[] {
  const seen = new Set<Transaction>();
  for (const { kind, writers, visits } of keys.values()) {
    for (const { transaction, steps } of visits) {
      if (transaction.operation.outcome !== 'ok') continue;
      for (const step of steps) {
        const values = step.f === 'r' ? seenBy(step, kind) : [];
        for (const text of values) {
          const writer = writers.get(text)?.transaction;
          if (writer?.operation.outcome === 'info') seen.add(writer);
        }
      }
    }
  }
  return transactions.filter(
    (transaction) => transaction.operation.outcome === 'ok' || seen.has(transaction),
  );
}

function listOf({ name, writers, visits }: KeyHistory, numbers: ReadonlyMap<Transaction, number>): ListKey {
  const reads = visits.flatMap(({ transaction, steps }): ListRead[] => {
    const reader = numbers.get(transaction);
    if (reader === undefined || transaction.operation.outcome !== 'ok') return [];
    return steps.filter(({ f }) => f === 'r').map((step) => ({ reader, elements: seenBy(step, 'list') }));
  });
  const committed = new Map<string, number>();
  for (const [text, { transaction }] of writers) {
    const number = numbers.get(transaction);
    if (number !== undefined) committed.set(text, number);
  }
  return { name, writers: committed, reads };
}

/** Lists with more characters than this are shortened in messages. */
const LIST_MAX = 60;

/** Yields an anomaly if two reads of a list disagree about the order of its elements. */
function* forks(
  history: History,
  lists: readonly ListKey[],
  committed: readonly Transaction[],
): Generator<Anomaly, void, undefined> {
  for (const { name, reads } of lists) {
    const order = longestOf(reads);
    const fork = findFork(order, reads);
    if (fork === undefined) continue;
    const longest = reads.find(({ elements }) => elements === order)!;
    const operations = [longest, fork].map(({ reader }) => committed[reader]!.operation);
    yield {
      name: 'incompatible order',
      operations,
      drawing: [
        `incompatible order: ${name} was read as ${shortened(`[${order.join(' ')}]`, LIST_MAX)} and as ${shortened(`[${fork.elements.join(' ')}]`, LIST_MAX)}`,
        ...operations.map((operation) => `  ${describe(history, operation)}`),
      ].join('\n'),
    };
    return;
  }
}

function* dependencies(
  lists: readonly ListKey[],
  registers: readonly RegisterKey[],
  numbers: ReadonlyMap<Transaction, number>,
  realTime: boolean,
): Generator<Dependency, void, undefined> {
  for (const list of lists) yield* listDependencies(list);
  for (const { name, visits } of registers) yield* registerDependencies(name, visits, realTime);
  if (!realTime) return;
  for (const [from, to] of realTimePairs([...numbers.keys()].map(({ operation }) => operation)))
    yield { from, to, kind: 'rt', realTime: true, explain: (a, b) => `${a} completed before ${b} began` };
}

function registerVisits({ visits }: KeyHistory, numbers: ReadonlyMap<Transaction, number>): RegisterVisit[] {
  return visits.flatMap(({ transaction, steps }) => {
    const number = numbers.get(transaction);
    if (number === undefined) return [];
    const { invoked, completed, outcome } = transaction.operation;
    const [first] = steps;
    const last = steps.findLast(({ f }) => f === 'w');
    return [
      {
        transaction: number,
        read: first?.f === 'r' && outcome === 'ok' ? textOf(first.value) : undefined,
        written: last === undefined ? undefined : textOf(last.value),
        invoked,
        completed,
      },
    ];
  });
}
