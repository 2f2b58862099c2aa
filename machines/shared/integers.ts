/** Returns whether a value is a safe integer of at least `min`. */
export function isIntegerAtLeast(value: unknown, min: number): value is number {
  return Number.isSafeInteger(value) && (value as number) >= min;
}

/** Returns whether a value is a safe integer of at least 0. Unlike {@link isIntegerAtLeast}, it suits `every`. */
export function isNonNegativeInteger(value: unknown): value is number {
  return isIntegerAtLeast(value, 0);
}
