import type { Random } from '../../../actors/core/world.ts';
import type { Rule } from '../../../actors/support/options.ts';
import { drawMagnitude } from '../../tools/simulation/pick.ts';

const DIVISOR = { min: 500, max: 5000 };

/**
 * Returns all byte limits of a protocol, divided by one factor. The limits keep their proportions, and the kilobytes of an
 * experiment then take the paths that hundreds of megabytes take with the defaults.
 */
export function miniatureLimits({ relations }: Rule, random: Random): Record<string, number> {
  const divisor = drawMagnitude(random, DIVISOR.min, DIVISOR.max);
  const limits = Object.entries(relations?.defaults ?? {}).filter(([name]) => name.includes('Bytes'));
  return Object.fromEntries(limits.map(([name, bytes]) => [name, Math.ceil(Number(bytes) / divisor)]));
}
