/* Recognizes the values of `Temporal`. Browsers load this module too, and not every runtime has `Temporal`. */

export const TEMPORAL_CLASSES = [
  'Duration',
  'Instant',
  'PlainDate',
  'PlainDateTime',
  'PlainMonthDay',
  'PlainTime',
  'PlainYearMonth',
  'ZonedDateTime',
] as const;

export type TemporalClass = (typeof TEMPORAL_CLASSES)[number];

/** An instance of a class of `Temporal`. Unlike the class itself, the type needs no `lib` that declares `Temporal`. */
export interface TemporalValue<Class extends TemporalClass = TemporalClass> {
  /** The name of the class, such as `Temporal.Instant`. */
  readonly [Symbol.toStringTag]: `Temporal.${Class}`;
}

/** A `Date`, a `Temporal.Instant` or a `Temporal.ZonedDateTime`. */
export type PointInTime = Date | TemporalValue<'Instant' | 'ZonedDateTime'>;

const CLASSES_BY_TAG: ReadonlyMap<unknown, TemporalClass> = new Map(
  TEMPORAL_CLASSES.map((name) => [`Temporal.${name}`, name]),
);

/** Returns the built-in class of a Temporal value of any realm. Returns undefined for any other value, such as a polyfill's. */
export function temporalClassOf(value: unknown): TemporalClass | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  try {
    const name = CLASSES_BY_TAG.get(Reflect.get(value, Symbol.toStringTag));
    // The method throws for an object without the internal state of its class.
    if (name !== undefined) Temporal[name].prototype.toJSON.call(value);
    return name;
  } catch {
    return undefined;
  }
}

/** Returns the first `Date` that is not before an `Instant` or a `ZonedDateTime`, and any other value unchanged. */
export function asDate<Value>(value: Value | PointInTime): Value | Date {
  const name = temporalClassOf(value);
  const isExact = name === 'Instant' || name === 'ZonedDateTime';
  if (!isExact) return value as Value | Date;
  const { epochMilliseconds, epochNanoseconds } = value as Temporal.Instant;
  return new Date(epochMilliseconds + (epochNanoseconds % 1_000_000n === 0n ? 0 : 1));
}
