import type { EventTimes } from '../checks/event-times.ts';
import { type Anomaly, NOTHING_SUCCEEDED } from '../checks/verdict.ts';

const BRAND = Symbol.for('synod/violation');

/** Thrown when a safety invariant is violated, or when the system fails to make progress in time. */
export class Violation extends Error {
  /** The name of the violated invariant. */
  readonly invariant: string;
  /** The virtual time of the violation, if only a check at the end of the run has found it. */
  declare readonly occurredMs?: number;

  constructor(invariant: string, detail: string) {
    super(`${invariant}: ${detail}`);
    this.name = 'Violation';
    this.invariant = invariant;
    Object.defineProperty(this, BRAND, { value: true });
  }

  /** Also recognizes violations from a second copy of this module, which a loader such as tsx may create. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: subclasses inherit this method, and keep the ordinary check.
    if (this !== Violation) return Function.prototype[Symbol.hasInstance].call(this, value);
    return typeof value === 'object' && value !== null && BRAND in value;
  }
}

/** Runs a check and returns its result, or the violation that it throws. Other errors are rethrown. */
export function violationIn<Result>(check: () => Result): Result | Violation {
  try {
    return check();
  } catch (error) {
    if (error instanceof Violation) return error;
    throw error;
  }
}

/** The violations that {@link callEach} has found after the one that it has thrown. */
const followers = new WeakMap<Violation, Violation[]>();

/**
 * Passes each item to a check, and then throws the first violation. The later items still learn of the event, because
 * the run continues if that invariant is turned off.
 */
export function callEach<Item>(items: readonly Item[], check: (item: Item) => void): void {
  let first: Violation | undefined;
  for (const item of items) {
    try {
      check(item);
    } catch (error) {
      if (!(error instanceof Violation)) throw first ?? error;
      if (first === undefined) first = error;
      else followers.getOrInsert(first, []).push(error);
    }
  }
  if (first !== undefined) throw first;
}

/** Returns what a check has thrown, unless that is only about invariants that are turned off. */
export function unlessOff(
  thrown: unknown,
  off: ReadonlySet<string>,
): { readonly error: unknown } | undefined {
  if (!(thrown instanceof Violation) || !off.has(thrown.invariant)) return { error: thrown };
  return followers
    .get(thrown)
    ?.map((other) => unlessOff(other, off))
    .find(Boolean);
}

const BEFORE = 40;
const AFTER = 120;

/** Returns two lines that show each string around the first position at which they differ. */
export function difference(one: string, other: string): string {
  let at = 0;
  while (at < one.length && one[at] === other[at]) at += 1;
  const around = (text: string) => `…${text.slice(Math.max(0, at - BEFORE), at + AFTER)}…`;
  return `${around(one)}\n${around(other)}`;
}

/**
 * Asserts that the history of one run passed its check. The faults of a single run may keep every operation from succeeding.
 * @param times Lets the violation say when its first anomaly occurred.
 * @throws Violation if the verdict is not `ok` for another reason.
 */
export function expectOk(
  invariant: string,
  {
    verdict,
    violations,
    reason,
  }: {
    readonly verdict: string;
    readonly reason?: string;
    readonly violations: readonly (Pick<Anomaly, 'drawing'> & Partial<Anomaly>)[];
  },
  times?: EventTimes,
): void {
  if (verdict === 'ok' || reason === NOTHING_SUCCEEDED) return;
  const [first = verdict, ...others] = violations.map(({ drawing }) => drawing);
  const { operations = [] } = violations[0] ?? {};
  if (times === undefined || operations.length === 0)
    throw new Violation(invariant, [first, ...others].join('\n'));
  const [fromMs, toMs] = times.spanOf(operations);
  const when = `these operations ran from ${fromMs.toFixed(1)} ms to ${toMs.toFixed(1)} ms`;
  throw Object.assign(new Violation(invariant, [first, when, ...others].join('\n\n')), { occurredMs: toMs });
}
