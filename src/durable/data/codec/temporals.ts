import type { BuiltInClass } from '../../../../actors/support/realms.ts';
import type { TemporalClass } from '../../../../actors/support/temporal.ts';

/** The ISO 8601 form of a duration would turn 1500 milliseconds into one second and 500 milliseconds. */
const DURATION_FIELDS = [
  'years',
  'months',
  'weeks',
  'days',
  'hours',
  'minutes',
  'seconds',
  'milliseconds',
  'microseconds',
  'nanoseconds',
] as const;

export function temporalBuiltIn(name: TemporalClass): BuiltInClass {
  return Temporal[name];
}

/**
 * Returns the stored form of a Temporal value. That of a `ZonedDateTime` has no offset, which would become invalid when
 * the rules of its time zone change.
 */
export function textOfTemporal(name: TemporalClass, value: object): string {
  if (name === 'Duration') return DURATION_FIELDS.map((field) => Reflect.get(value, field)).join(' ');
  if (name !== 'ZonedDateTime') return Temporal[name].prototype.toJSON.call(value);
  const { epochNanoseconds, timeZoneId, calendarId } = value as Temporal.ZonedDateTime;
  return `${epochNanoseconds} ${timeZoneId} ${calendarId}`;
}

/** Reverses {@link textOfTemporal}. */
export function restoreTemporal(name: TemporalClass, text: string): object {
  if (name === 'Duration') return new Temporal.Duration(...text.split(' ').map(Number));
  if (name !== 'ZonedDateTime') return Temporal[name].from(text);
  const [epochNanoseconds, timeZoneId, calendarId] = text.split(' ');
  return new Temporal.ZonedDateTime(BigInt(epochNanoseconds!), timeZoneId!, calendarId);
}
