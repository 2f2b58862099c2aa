import { PERIOD_MS, TICKS, type TickerContext } from '../../protocols/actors/schedules/schedule-machines.ts';
import type { ActorInvariant } from './invariant.ts';

/** A schedule fires only after an occurrence that follows the entry of its state, and so never catches up twice. */
export const schedulesFireOnce: ActorInvariant<TickerContext> = {
  name: 'A schedule fires once per occurrence',
  *violations({ entered, fired }) {
    for (const [index, firedMs] of fired.entries())
      if (Math.floor(firedMs / PERIOD_MS) <= Math.floor(entered[index]! / PERIOD_MS))
        yield `a schedule fired at ${firedMs} ms, without an occurrence since the entry at ${entered[index]} ms`;
    if (fired.length < TICKS) yield `a schedule has not fired since the entry at ${entered.at(-1)} ms`;
  },
};
