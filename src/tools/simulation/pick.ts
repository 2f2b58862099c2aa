import type { Random } from '../../../actors/core/world.ts';

/** Returns a random element of a non-empty array. */
export function pick<Value>(random: Random, values: readonly Value[]): Value {
  return values[random.integer(0, values.length - 1)]!;
}

/** Removes a random element from a non-empty array, and returns it. */
export function takeRandom<Value>(random: Random, values: Value[]): Value {
  return values.splice(random.integer(0, values.length - 1), 1)[0]!;
}

/** Returns an element with a probability that is proportional to its weight, or undefined if all weights are 0. */
export function pickWeighted<Value>(
  random: Random,
  values: readonly Value[],
  weightOf: (value: Value) => number,
): Value | undefined {
  const weights = values.map(weightOf);
  let remaining = random.next() * weights.reduce((sum, weight) => sum + weight, 0);
  return values.find((_value, index) => {
    remaining -= weights[index]!;
    return remaining < 0;
  });
}

/** Returns a number between two positive ones, such that each order of magnitude is equally likely. */
export function drawMagnitude(random: Random, min: number, max: number): number {
  return min * (max / min) ** random.next();
}
