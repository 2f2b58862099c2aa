import { expect } from 'chai';
import { DataCodec } from '../../../src/durable/data/codec/data-codec.ts';
import { digestOf } from '../../../src/durable/data/event-digest.ts';
import { packConfig, unpackConfig } from '../../../src/durable/executor/module/config.ts';
import { jsonReader, TAGS, toPublicJson } from '../../../src/durable/web/json.ts';
import { started } from './functions/harness.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const VALUES = [
  Temporal.Duration.from({ months: -1, minutes: -90 }),
  Temporal.Instant.fromEpochNanoseconds(1_700_000_000_123_456_789n),
  Temporal.PlainDate.from('2026-01-31[u-ca=hebrew]'),
  Temporal.PlainDateTime.from('2026-01-31T12:00:00.000000001'),
  Temporal.PlainMonthDay.from('02-29'),
  Temporal.PlainTime.from('23:59'),
  Temporal.PlainYearMonth.from('2026-01'),
  Temporal.ZonedDateTime.from('2026-10-25T02:30+01:00[Europe/Berlin]'),
];

function described(values: unknown): string[] {
  return (values as object[]).map((value) => `${Object.prototype.toString.call(value)} ${value}`);
}

describe('Temporal', () => {
  const codec = new DataCodec();
  const copy = <Value>(value: Value) =>
    codec.unpack(codec.pack(value, ({ what }) => expect.fail(what))) as Value;

  it('has values that are stored without loss', () => {
    expect(described(copy(VALUES))).to.deep.equal(described(VALUES));
    expect(copy(Temporal.Duration.from({ milliseconds: 1500 })).milliseconds).to.equal(1500);
    // The offset of this time is not a whole number of minutes.
    const old = Temporal.ZonedDateTime.from('1960-01-01T00:00[Africa/Monrovia]');
    expect(copy(old).equals(old)).to.equal(true);
  });

  it('has values that a config can hold', () => {
    const config = unpackConfig(packConfig(VALUES, () => ({})));
    expect(described(config)).to.deep.equal(described(VALUES));
  });

  it('has values that survive their JSON form', () => {
    const read = jsonReader({ tags: TAGS, invalid: (path) => new Error(path) });
    const json = toPublicJson(VALUES, (expected) => new Error(expected));
    expect(described(read(json, 'event'))).to.deep.equal(described(VALUES));
    expect(() => read({ $temporal: ['Instant', 'noon'] }, 'event')).to.throw('event.$temporal');
  });

  it('has values whose digest is that of their text, as in format 17', () => {
    for (const value of VALUES)
      expect(digestOf(codec.pack({ value }))).to.equal(digestOf(codec.pack({ value: value.toJSON() })));
  });

  it('follows virtual time, and sets the end of a sleep', async () => {
    const { system, output } = await started(
      async ({ step, sleep }) => {
        const times: number[] = [];
        const note = async () => times.push((await step('now', Temporal.Now.instant)).epochMilliseconds);
        await sleep('month', Temporal.Duration.from({ months: 1 }));
        await note();
        await sleep('week', Temporal.Duration.from({ weeks: 1 }));
        await note();
        await sleep('instant', Temporal.Now.instant().add({ hours: 1 }));
        await note();
        await sleep('zoned', Temporal.Now.zonedDateTimeISO('Asia/Tokyo').add({ hours: 1 }));
        await note();
        return times;
      },
      { startMs: Date.UTC(2030, 1, 1) },
    );
    await system.advance(40 * DAY_MS);
    const ends = [[1], [8], [8, 1], [8, 2]].map(([day, hour = 0]) => Date.UTC(2030, 2, day, hour));
    expect(await output()).to.deep.equal(ends);
    const countBefore = (timeMs: number) =>
      Array.fromAsync(system.list({ enteredBefore: Temporal.Instant.fromEpochMilliseconds(timeMs) }));
    expect(await countBefore(ends[3]!)).to.have.length(0);
    expect(await countBefore(ends[3]! + 1)).to.have.length(1);
    await system.close();
  });

  it('does not end a sleep before an instant between two milliseconds', async () => {
    const { system, output } = await started(async ({ sleep }) => {
      const deadline = Temporal.Now.instant().add({ hours: 1, microseconds: 500 });
      await sleep('deadline', deadline);
      return Temporal.Instant.compare(Temporal.Now.instant(), deadline);
    });
    await system.advance(2 * 3_600_000);
    expect(await output()).to.equal(1);
    await system.close();
  });

  it('cannot end a sleep at a time without a zone', async () => {
    const { system, failures } = await started(({ sleep }) => sleep('day', VALUES[2] as never));
    expect(failures[0].message).to.include('Temporal.Duration, Instant or ZonedDateTime');
    await system.close();
  });
});
