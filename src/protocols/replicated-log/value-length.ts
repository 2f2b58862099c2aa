import type { Random } from '../../../actors/core/world.ts';
import { drawMagnitude, pick } from '../../tools/simulation/pick.ts';

const LENGTH = { min: 50, max: 8192 };
/** The share of the runs with large values, depending on whether a value can reach one of the limits. */
const SHARES = { withLimit: 0.6, withoutLimit: 0.15 };

/** Draws the length of the large values of a run, or 0 for none. It is usually close to one of the limits on bytes. */
export function drawValueLength(settings: Readonly<Record<string, unknown>>, random: Random): number {
  const limits = Object.entries(settings)
    .filter(([name]) => name.includes('Bytes'))
    .map(([, bytes]) => Number(bytes))
    .filter((bytes) => bytes >= LENGTH.min && bytes <= LENGTH.max);
  if (limits.length === 0)
    return random.next() < SHARES.withoutLimit
      ? Math.round(drawMagnitude(random, LENGTH.min, LENGTH.max))
      : 0;
  if (random.next() >= SHARES.withLimit) return 0;
  return Math.round(pick(random, limits) * drawMagnitude(random, 0.5, 2));
}
