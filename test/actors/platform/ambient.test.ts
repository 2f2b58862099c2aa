import {
  getRandomValues,
  randomBytes,
  randomFillSync,
  randomInt,
  randomUUID,
  randomUUIDv7,
} from 'node:crypto';
import { mock } from 'node:test';
import { expect } from 'chai';
import { addAmbientSource, withAmbient } from '../../../actors/platform/ambient.ts';
import { freshId, realClock, timeMs } from '../../../actors/platform/real-time.ts';
import { RandomStream } from '../../../actors/support/random-stream.ts';
import { moduleBeside } from '../../files.ts';

const TIME_MS = Date.UTC(2020, 1, 3, 4, 5, 6, 7);

const ambientOf = (seed: string) => ({
  timeMs: () => TIME_MS,
  monotonicMs: () => 1500,
  random: new RandomStream(seed),
});

const RANDOM_VALUES: Record<string, () => unknown> = {
  'Math.random': () => Math.random(),
  'crypto.randomUUID': () => crypto.randomUUID(),
  'crypto.getRandomValues': () => crypto.getRandomValues(new Uint32Array(4)),
  randomUUID: () => randomUUID(),
  randomUUIDv7: () => randomUUIDv7(),
  randomInt: () => [randomInt(1e12), randomInt(-1e12, 0)],
  randomBytes: () => randomBytes(1000),
  randomFillSync: () => randomFillSync(new Uint8Array(16)),
  getRandomValues: () => getRandomValues(new Uint8Array(16)),
};

describe('an ambient', () => {
  it('sets the time of every clock', () => {
    withAmbient(ambientOf('seed'), () => {
      expect([Date.now(), new Date()]).to.deep.equal([TIME_MS, new Date(TIME_MS)]);
      expect(Date()).to.equal(new Date(TIME_MS).toString());
      expect(Temporal.Now.instant().epochMilliseconds).to.equal(TIME_MS);
      expect(String(Temporal.Now.plainDateTimeISO('Asia/Tokyo'))).to.equal('2020-02-03T13:05:06.007');
      expect([performance.now(), process.hrtime.bigint()]).to.deep.equal([1500, 1_500_000_000n]);
      const years = new Intl.DateTimeFormat('en', { year: 'numeric' });
      expect([years.format(), years.formatToParts()[0]!.value, years.format(1e12)]).to.deep.equal([
        '2020',
        '2020',
        '2001',
      ]);
      expect(process.uptime()).to.equal(1.5);
      expect(process.hrtime([0, 600_000_000])).to.deep.equal([0, 900_000_000]);
    });
  });

  for (const [name, draw] of Object.entries(RANDOM_VALUES))
    it(`makes ${name} follow from its seed, and only while it lasts`, () => {
      const drawTwo = (seed: string) => withAmbient(ambientOf(seed), () => [draw(), draw()]);
      const [first, second] = drawTwo('a');
      expect(drawTwo('a')).to.deep.equal([first, second]);
      expect(second).to.not.deep.equal(first);
      expect(drawTwo('b')[0]).to.not.deep.equal(first);
      expect(draw()).to.not.deep.equal(draw());
    });

  it('draws the values of earlier releases from a stored seed', () => {
    const drawn = withAmbient(ambientOf('seed'), () => [Math.random(), randomUUID(), randomUUIDv7()]);
    expect(drawn).to.deep.equal([
      0.4059031474849486,
      '65e4a999-dcab-421a-ad3d-3ef9cb01f8c3',
      '01700939-2957-7886-9a2b-a95827466190',
    ]);
  });

  it('leaves the pools of libraries random, and rejects invalid arguments as before', () => {
    const remove = addAmbientSource(() => ambientOf('seed'));
    const [pools, ids] = [256, 16].map((length) =>
      [1, 2].map(() => crypto.getRandomValues(new Uint8Array(length))),
    );
    remove();
    expect(pools![0]).to.not.deep.equal(pools![1]);
    expect(ids![0]).to.deep.equal(ids![1]);
    expect(() => withAmbient(ambientOf('seed'), () => randomInt(5, 5))).to.throw(RangeError);
  });

  it('takes precedence over fake timers, and works after they are removed', () => {
    const read = () => withAmbient(ambientOf('seed'), () => [Date.now(), new Date()]);
    read();
    mock.timers.enable({ apis: ['Date'], now: 5 });
    try {
      expect(read()).to.deep.equal([TIME_MS, new Date(TIME_MS)]);
      expect([Date.now(), new Date()]).to.deep.equal([5, new Date(5)]);
    } finally {
      mock.timers.reset();
    }
    expect(read()).to.deep.equal([TIME_MS, new Date(TIME_MS)]);
    expect(Date.now()).to.be.above(TIME_MS);
  });

  it('is shared with copies of the modules that load later', async () => {
    const wrappedDate = withAmbient({}, () => Date);
    const copyOf = (name: string) =>
      import(`${moduleBeside(`../../../actors/platform/${name}`, import.meta.url)}?copy`);
    const [ambient, realTime] = [await copyOf('ambient'), await copyOf('real-time')];
    expect(ambient.withAmbient(ambientOf('seed'), () => Date.now())).to.equal(TIME_MS);
    expect(withAmbient({}, () => Date)).to.equal(wrappedDate);
    const id = () => withAmbient(ambientOf('seed'), realTime.freshId);
    expect(id()).to.not.equal(id());
  });

  it('does not affect the runtime, or other dates', () => {
    withAmbient(ambientOf('seed'), () => {
      expect(timeMs()).to.be.above(TIME_MS);
      expect(realClock.now()).to.be.closeTo(withAmbient({}, realClock.now), 1000);
      expect(new Date(5).getTime()).to.equal(5);
      expect(new Date().constructor).to.equal(Date);
      expect(new (class extends Date {})()).to.be.instanceOf(Date);
    });
    const id = () => withAmbient(ambientOf('seed'), freshId);
    expect(id()).to.not.equal(id());
    expect(Date.now()).to.be.above(TIME_MS);
  });
});
