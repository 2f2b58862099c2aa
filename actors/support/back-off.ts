/** Returns the delay of an exponential back-off: `firstMs`, doubled this many times, and at most `maxMs`. */
export function doubledMs(firstMs: number, doublings: number, maxMs: number): number {
  // After 1,024 doublings, the factor is infinite, and its product with 0 would be NaN.
  return firstMs === 0 ? 0 : Math.min(firstMs * 2 ** doublings, maxMs);
}
