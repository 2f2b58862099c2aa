/*
 * Draws a protocol's settings from their validation rules, so that no setting and no legal value is forgotten. Bugs
 * gather at the smallest legal values, so those are favoured.
 */
import type { Random } from '../../../actors/core/world.ts';
import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import type { Range, Relations, Rule } from '../../../actors/support/options.ts';
import { drawMagnitude, pick } from './pick.ts';
import type { SystemOptions } from './system.ts';

type Settings = Record<string, unknown>;

/** The shares of the settings that a run changes. Runs with the defaults matter as much as extreme ones. */
const SHARES: readonly number[] = [0, 0.15, 0.4, 0.4, 0.9];
const MINIMUM_SHARE = 0.35;
/** The clients of an experiment would not reach a higher limit. */
const REACHABLE = { count: 64, bytes: 8192 };
/** No cluster makes progress unless its timeouts exceed a few round trips and flushes of a calm world. */
const TIMEOUT_MS_MIN = 30;
const TIMEOUT = /(Timeout|Idle)Ms$/;
/** A periodic message with a shorter interval would dominate the cost of a run. */
const INTERVAL_MS_MIN = 5;
const INTERVAL = /^(heartbeat|progress|collect|syncRetry)Ms$/;
/** A slow world lasts many times longer than other runs, so it has fewer periodic messages. */
const SLOW_WORLD_INTERVAL_FACTOR = 2.5;
/** The same holds for a message that every node sends to all others. */
const BROADCAST_MS_MIN = 30;
const BROADCAST = /^(hello|gossip|linkStateRefresh)Ms$/;
/** A duration that must be less than another is so by this factor, which covers the drift of the clocks. */
const MARGIN = 1.5;
const TRIES_MAX = 20;

/** Returns the given settings, and random values for some of the others. */
export function drawSettings(
  rule: Rule,
  options: Pick<SystemOptions, 'seed' | 'settings' | 'pauseMsMax'> & Partial<Pick<SystemOptions, 'faults'>>,
): Settings {
  const { seed, settings: given, pauseMsMax } = options;
  const { fields = {}, relations } = rule;
  const random = derivedRandom(seed, 'settings');
  // A short run checks no progress, and ends after a number of turns, so it can afford any duration.
  const needsProgress = pauseMsMax === undefined;
  // A slow world checks that the default timeouts need no tuning.
  const isSlow = needsProgress && options.faults?.['slow-world'] !== undefined;
  const possible = isSlow ? [0] : SHARES;
  const shares = { durations: pick(random, possible), others: pick(random, possible) };
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const drawn: Settings = isSlow ? longerIntervals(relations?.defaults ?? {}) : {};
    for (const [name, { values, range }] of Object.entries(fields)) {
      const own = derivedRandom(seed, 'setting', name, tries);
      if (values !== undefined) drawn[name] = pick(own, values);
      if (range === undefined || own.next() >= shares[range.isDuration ? 'durations' : 'others']) continue;
      const min = needsProgress ? Math.max(range.min, floorOf(name)) : range.min;
      drawn[name] = drawNumber(own, { ...range, min }, Number(relations?.defaults[name] ?? range.max), name);
    }
    if (keepsOrders(relations, drawn, given)) return { ...drawn, ...given };
  }
  return given;
}

function longerIntervals(defaults: Settings): Settings {
  const intervals = Object.entries(defaults).filter(([name]) => INTERVAL.test(name));
  return Object.fromEntries(intervals.map(([name, ms]) => [name, SLOW_WORLD_INTERVAL_FACTOR * Number(ms)]));
}

function floorOf(name: string): number {
  if (TIMEOUT.test(name)) return TIMEOUT_MS_MIN;
  if (BROADCAST.test(name)) return BROADCAST_MS_MIN;
  return INTERVAL.test(name) ? INTERVAL_MS_MIN : 0;
}

/** Draws the minimum, or a number up to the default whose order of magnitude is random. */
function drawNumber(random: Random, { min, isDuration }: Range, byDefault: number, name: string): number {
  if (random.next() < MINIMUM_SHARE) return min;
  const reachable = min + (name.includes('Bytes') ? REACHABLE.bytes : REACHABLE.count);
  const max = isDuration ? byDefault : Math.min(byDefault, reachable);
  return Math.round(min - 1 + drawMagnitude(random, 1, Math.max(1, max - min + 1)));
}

function keepsOrders(relations: Relations<Settings> | undefined, drawn: Settings, given: Settings): boolean {
  const all = { ...relations?.defaults, ...drawn, ...given };
  const isDrawn = (name: string) => name in drawn && given[name] === undefined;
  return (relations?.orders ?? []).every(({ less, than, mayBeEqual, when }) => {
    if (when?.(all) === false) return true;
    const [smaller, larger] = [Number(all[less]), Number(all[than])];
    if (!isDrawn(less) && !isDrawn(than)) return smaller <= larger;
    return smaller * (mayBeEqual ? 1 : MARGIN) <= larger;
  });
}
