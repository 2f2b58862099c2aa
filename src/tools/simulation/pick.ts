import type { Random } from '../../../actors/core/world.ts';

/** Returns a random element of a non-empty array. */
export function pick<Value>(random: Random, values: readonly Value[]): Value {
  return values[random.integer(0, values.length - 1)]!;
}

/** Removes a random element from a non-empty array, and returns it. */
export function takeRandom<Value>(random: Random, values: Value[]): Value {
  return values.splice(random.integer(0, values.length - 1), 1)[0]!;
}
