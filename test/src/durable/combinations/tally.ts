import { ACTIONS, type Action } from './scenarios.ts';
import type { Mode } from './worlds.ts';

const SITUATIONS = [
  'the limit of a key',
  'the limit of a process',
  'the total limit',
  'an inline limit',
  'the last attempt',
  'a fallback for a step',
  'a fallback for a call',
  'a callee that a bulk retry leaves out',
  'a callee that is kept for its caller',
  'a catch that a deploy has added',
  'a deadline before a callee',
  'a load that changes a run',
  'a call of a service',
  'a deadline before a permit',
  'a result before its deadline',
  'a backlog larger than memory',
  'other work beside a backlog',
  'jobs that are halted before their start',
  'a line with one key',
  'a line with a key for each job',
  'a deadline during a pause',
  'a reused id',
  'a killer at its bound',
  'an interruption with a bound of 0',
  'a repetition after a stored start',
  'a drain with an awaited function',
  'a punctual chosen back-off',
  'a deploy that renames a history state',
  'a deploy of an inconsistent state',
  'a change through the console',
  'a run that the console shows',
  'a disrupted schedule',
  'an update of a schedule',
  'an attempt',
  'a repetition after a fault',
] as const;

export type Situation = (typeof SITUATIONS)[number];

/** The threads of a folder have no network and one release, and only PostgreSQL has several runs on one thread. */
const LACKING: Readonly<Record<Mode, readonly Action[]>> = {
  durable: ['stall', 'cut off', 'roll out', 'end a run'],
  postgres: [],
  raft: ['end a run'],
};

/** Counts the actions that have taken effect, and the situations that were reached. */
export class Tally {
  readonly counts: Map<Action | Situation, number>;

  constructor(mode: Mode) {
    const actions = ACTIONS.filter((action) => !LACKING[mode].includes(action));
    this.counts = new Map([...actions, ...SITUATIONS].map((name) => [name, 0]));
  }

  add(name: Action | Situation): void {
    if (this.counts.has(name)) this.counts.set(name, this.counts.get(name)! + 1);
  }

  below(countMin: number): string[] {
    return [...this.counts]
      .filter(([, count]) => count < countMin)
      .map(([name, count]) => `${name}: ${count}`);
  }
}
