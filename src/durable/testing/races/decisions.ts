import type { Rule } from '../../../../actors/support/options.ts';
import type { RaceRecord } from './race-run.ts';
import { BY_TEST, type CrashMoment, type HeldInput, type Step, type Strategy } from './scheduler.ts';

/** One way in which a run departs from the plain order: an input is late, two effects overlap, or the system crashes. */
export interface Decision {
  /** The key of the input, or the moment of the crash. */
  readonly subject: string;
  /** The key of the input that comes first. A late input waits for it as long as it may. */
  readonly after?: string | undefined;
  readonly delayMs?: number | undefined;
  /** Whether the subject is an effect that is released together with `after`. */
  readonly isJoined?: boolean;
}

const PLAIN = 'plain';
/** Names the run in which nothing is held back. */
export const IMMEDIATE = 'immediate';
const DECISION = /^([0-9a-f]{6}|during|after)(?:([:&])([0-9a-f]{6}))?(?:\+([\d.]+))?$/;

export const REPLAY_RULE: Rule = {
  expected: 'the value from the last line of a report',
  accepts: (value) =>
    typeof value === 'string' &&
    (value === PLAIN || value === IMMEDIATE || value.split(' ').every((part) => DECISION.test(part))),
};

export function formatDecisions(decisions: readonly Decision[]): string {
  const parts = decisions.map(
    ({ subject, after, delayMs, isJoined }) =>
      `${subject}${after ? `${isJoined ? '&' : ':'}${after}` : ''}${delayMs ? `+${delayMs}` : ''}`,
  );
  return parts.join(' ') || PLAIN;
}

export function parseDecisions(text: string): Decision[] {
  return (text === PLAIN || text === IMMEDIATE ? [] : text.split(' ')).map((part) => {
    const [, subject, relation, after, delayMs = 0] = DECISION.exec(part)!;
    return { subject: subject!, after, delayMs: Number(delayMs), isJoined: relation === '&' };
  });
}

/** Returns the decisions that repeat a run exactly. */
export function decisionsOf({ steps, held }: RaceRecord): Decision[] {
  const decisions: Decision[] = [];
  let after: string | undefined;
  for (const { input, atMs } of steps) {
    const { kind, key, label, isOvertaken, isJoined, sentMs, minMs } = input;
    const delayMs = atMs - sentMs;
    if (kind === 'crash' && label === BY_TEST) continue;
    if (kind === 'crash') decisions.push({ subject: label, after });
    else if (isJoined) decisions.push({ subject: key, after, isJoined });
    else if (isOvertaken || delayMs > minMs) decisions.push({ subject: key, after, delayMs });
    if (kind !== 'crash') after = key;
  }
  return [...decisions, ...held.map(({ key, maxMs }) => ({ subject: key, after, delayMs: maxMs }))];
}

/** Returns whether a run has had the inputs that a decision names, and in that order. */
export function hasFollowed({ steps, held }: RaceRecord, decision: Decision): boolean {
  const { subject, after, delayMs = 0, isJoined = false } = decision;
  const indexOf = (key: string | undefined): number => steps.findIndex(({ input }) => input.key === key);
  const first = indexOf(after);
  if (after !== undefined && first < 0) return false;
  const next = steps[first + 1]?.input;
  if (next?.kind === 'crash' && next.label === subject) return true;
  const index = indexOf(subject);
  if (index < 0) return held.some(({ key }) => key === subject);
  const { input } = steps[index]!;
  return index > first && input.isJoined === isJoined && delayMs <= Math.ceil(input.maxMs);
}

/** Follows the plain order, apart from some decisions. */
export class ReplayStrategy implements Strategy {
  readonly isImmediate: boolean;
  readonly #decisions: readonly Decision[];
  readonly #bySubject: ReadonlyMap<string, Decision>;
  readonly #released = new Set<string | undefined>([undefined]);
  #last: string | undefined;

  constructor(decisions: readonly Decision[], isImmediate = false) {
    this.isImmediate = isImmediate;
    this.#decisions = decisions;
    this.#bySubject = new Map(decisions.map((decision) => [decision.subject, decision]));
  }

  delayOf(input: HeldInput): number {
    return this.#mustWait(input) ? input.maxMs : (this.#bySubject.get(input.key)?.delayMs ?? 0);
  }

  choose(candidates: readonly HeldInput[]): HeldInput {
    return this.#take(candidates.find((input) => !this.#mustWait(input)) ?? candidates[0]!);
  }

  join(effects: readonly HeldInput[]): HeldInput | undefined {
    const joiner = effects.find(({ key }) => {
      const decision = this.#bySubject.get(key);
      return decision?.isJoined && decision.after === this.#last;
    });
    return joiner && this.#take(joiner);
  }

  crashes(moment: CrashMoment, { input }: Step): boolean {
    return this.#decisions.some(({ subject, after }) => subject === moment && after === input.key);
  }

  #take(input: HeldInput): HeldInput {
    this.#released.add(input.key);
    this.#last = input.key;
    return input;
  }

  #mustWait({ key }: HeldInput): boolean {
    return !this.#released.has(this.#bySubject.get(key)?.after);
  }
}
