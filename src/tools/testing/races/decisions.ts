import type { Rule } from '../../../../actors/support/options.ts';
import type { RaceRecord } from './race-run.ts';
import { BY_TEST, type CrashMoment, type HeldInput, type Step, type Strategy } from './scheduler.ts';

/** One way in which a run departs from the plain order: an input is late, or the system crashes. */
export interface Decision {
  /** The key of the input, or the moment of the crash. */
  readonly subject: string;
  /** The key of the input that comes first. A late input waits for it as long as it may. */
  readonly after?: string | undefined;
  readonly delayMs?: number | undefined;
}

const PLAIN = 'plain';
const DECISION = /^([0-9a-f]{6}|during|after)(?::([0-9a-f]{6}))?(?:\+([\d.]+))?$/;

export const REPLAY_RULE: Rule = {
  expected: 'the value from the last line of a report',
  accepts: (value) =>
    typeof value === 'string' && (value === PLAIN || value.split(' ').every((part) => DECISION.test(part))),
};

export function formatDecisions(decisions: readonly Decision[]): string {
  const parts = decisions.map(
    ({ subject, after, delayMs }) => `${subject}${after ? `:${after}` : ''}${delayMs ? `+${delayMs}` : ''}`,
  );
  return parts.join(' ') || PLAIN;
}

export function parseDecisions(text: string): Decision[] {
  return (text === PLAIN ? [] : text.split(' ')).map((part) => {
    const [, subject, after, delayMs = 0] = DECISION.exec(part)!;
    return { subject: subject!, after, delayMs: Number(delayMs) };
  });
}

/** Returns the decisions that repeat a run exactly. */
export function decisionsOf({ steps, held }: RaceRecord): Decision[] {
  const decisions: Decision[] = [];
  let after: string | undefined;
  for (const { input, atMs } of steps) {
    const { kind, key, label, isOvertaken, sentMs, minMs } = input;
    const delayMs = atMs - sentMs;
    if (kind === 'crash' && label === BY_TEST) continue;
    if (kind === 'crash') decisions.push({ subject: label, after });
    else if (isOvertaken || delayMs > minMs) decisions.push({ subject: key, after, delayMs });
    if (kind !== 'crash') after = key;
  }
  return [...decisions, ...held.map(({ key, maxMs }) => ({ subject: key, after, delayMs: maxMs }))];
}

/** Follows the plain order, apart from some decisions. */
export class ReplayStrategy implements Strategy {
  readonly #decisions: readonly Decision[];
  readonly #bySubject: ReadonlyMap<string, Decision>;
  readonly #released = new Set<string | undefined>([undefined]);

  constructor(decisions: readonly Decision[]) {
    this.#decisions = decisions;
    this.#bySubject = new Map(decisions.map((decision) => [decision.subject, decision]));
  }

  delayOf(input: HeldInput): number {
    return this.#mustWait(input) ? input.maxMs : (this.#bySubject.get(input.key)?.delayMs ?? 0);
  }

  choose(candidates: readonly HeldInput[]): HeldInput {
    const chosen = candidates.find((input) => !this.#mustWait(input)) ?? candidates[0]!;
    this.#released.add(chosen.key);
    return chosen;
  }

  crashes(moment: CrashMoment, { input }: Step): boolean {
    return this.#decisions.some(({ subject, after }) => subject === moment && after === input.key);
  }

  #mustWait({ key }: HeldInput): boolean {
    return !this.#released.has(this.#bySubject.get(key)?.after);
  }
}
