import type { ActorInvariant } from '../invariants/invariant.ts';

/** The default lease. */
export const ANSWER_MS_MAX = 6000;
/** The rate of a flood must be this part of the rate at its beginning, when no call has timed out yet. */
const FLOOD = { beginningMs: 4000, ratioMin: 0.7 };

/** An `ask`, whose number is its index among all calls. */
export interface LoadCall {
  readonly actor: string;
  readonly startMs: number;
  endMs?: number;
  /** The code of its error. */
  code?: string;
}

export interface LoadEvidence {
  /** A burst has calls with long timeouts. A flood and an outage have a stream of calls with the default. */
  readonly trouble: 'burst' | 'flood' | 'outage';
  readonly calls: readonly LoadCall[];
  readonly startMs: number;
  readonly endMs: number;
  /** The time from the end until a new call has succeeded. */
  readonly answerMs: number;
  /** The longest call of another process. */
  readonly neighbourMs: number;
  /** The number of lost leases, or of elections, that no outage explains. */
  readonly losses: number;
}

export const LOAD_INVARIANTS: readonly ActorInvariant<LoadEvidence>[] = [
  {
    name: 'Work costs no lease or leadership',
    *violations({ trouble, losses }) {
      if (losses > 0) yield `the ${trouble} has cost ${losses}`;
    },
  },
  {
    name: 'Overload does not stop a system',
    *violations({ trouble, calls, startMs, endMs, answerMs }) {
      const rateUntil = (untilMs: number): number =>
        (1000 * calls.filter(({ code, endMs = untilMs }) => !code && endMs < untilMs).length) /
        (untilMs - startMs);
      const [early, whole] = [rateUntil(startMs + FLOOD.beginningMs), rateUntil(endMs)];
      const failed = calls.filter(({ code }) => code !== undefined).length;
      if (trouble === 'burst' && failed > 0) yield `${failed} calls of a burst have failed`;
      if (trouble === 'flood' && whole <= FLOOD.ratioMin * early)
        yield `${whole} calls per second succeeded during a flood, and ${early} at its beginning`;
      if (answerMs >= ANSWER_MS_MAX) yield `no call succeeded within ${answerMs} ms after the ${trouble}`;
    },
  },
  {
    name: 'A burst starves no other client',
    *violations({ neighbourMs }) {
      if (neighbourMs >= ANSWER_MS_MAX / 2) yield `a call of another process took ${neighbourMs} ms`;
    },
  },
];

export const SHEDDING_INVARIANTS: readonly ActorInvariant<{
  readonly calls: readonly LoadCall[];
  /** The numbers that each actor has received. */
  readonly numbers: ReadonlyMap<string, readonly number[]>;
}>[] = [
  {
    name: 'A call is dropped only with those that wait behind it',
    *violations({ calls, numbers }) {
      const received = new Map([...numbers].map(([actor, own]) => [actor, [...own]]));
      /** Until this time, a call to the actor was waiting that has had no effect. */
      const droppedMs = new Map<string, number>();
      for (const [number, { actor, startMs, endMs = startMs, code }] of calls.entries()) {
        const hasEffect = received.get(actor)![0] === number;
        if (hasEffect) received.get(actor)!.shift();
        else droppedMs.set(actor, Math.max(droppedMs.get(actor) ?? 0, endMs));
        if (hasEffect ? code === 'SYNOD_OVERLOADED' : code === undefined)
          yield `call ${number} has ${code ?? 'succeeded'}, but ${hasEffect ? 'an' : 'no'} effect`;
        if (hasEffect && startMs < (droppedMs.get(actor) ?? 0))
          yield `call ${number} has taken effect without an earlier one to ${actor}`;
      }
      for (const [actor, [extra]] of received)
        if (extra !== undefined) yield `${actor} has received call ${extra} twice or out of order`;
    },
  },
];
