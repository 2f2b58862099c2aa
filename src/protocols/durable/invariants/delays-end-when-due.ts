import { timerOf } from '../recorder/recorder-machine.ts';
import { PERIOD_MS, TICKS, type TickerContext } from '../schedules/schedule-machines.ts';
import type { ActorInvariant } from './invariant.ts';

/** Wall clocks have a resolution of one millisecond. */
const RESOLUTION_MS = 1;

/** No delay expires early, and a healthy system leaves no delay pending. */
export const delaysEndWhenDue: ActorInvariant = {
  name: 'Delays end when due',
  *violations({ history, actions }) {
    for (const { id, event, called } of history.calls) {
      if (event?.type !== 'arm') continue;
      const [run] = actions.get(timerOf(id)) ?? [];
      if (run !== undefined && run.atMs + RESOLUTION_MS < called.ms + event.ms)
        yield `the ${event.ms} ms delay of ${id} expired only ${run.atMs - called.ms} ms after the call`;
    }
    for (const [actor, final] of history.finals) {
      if (final?.status !== 'active') continue;
      const { timer, log } = final.context;
      if (timer !== undefined && !log.includes(timerOf(timer.id)))
        yield `${actor} is still waiting for the delay of ${timer.id}`;
    }
  },
};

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
