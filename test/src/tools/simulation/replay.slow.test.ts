import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { SIMULATED_PROTOCOL_NAMES } from '../../../../src/tools/built-in-protocols.ts';
import { FAULT_NAMES, type Strengths } from '../../../../src/tools/simulation/faults/index.ts';
import { type RecordOptions, recordExperiment } from '../../../../src/tools/simulation/record.ts';
import { replay } from '../../../../src/tools/simulation/replay.ts';
import { readTrace } from '../../../../src/traces/read-trace.ts';
import type { Trace } from '../../../../src/traces/trace.ts';
import { Workplace } from '../../cli/synod-process.ts';
import { plantedBug } from './support/planted-bugs.ts';

/** A planted bug. The faults in `FAULTY` expose it with many seeds. */
const instruments = [plantedBug('a scout ignores previously accepted values')];
const NONE: Strengths = Object.fromEntries(FAULT_NAMES.map((name) => [name, 0]));
const FAULTY: Omit<RecordOptions, 'seed'> = {
  protocol: 'paxos',
  nodes: 3,
  faults: { ...NONE, crash: 3, bomb: 8, cut: 2 },
};

describe('recording and replaying an experiment', () => {
  const workplace = new Workplace();
  after(() => workplace[Symbol.dispose]());

  async function recorded(options: RecordOptions): Promise<Trace> {
    const path = workplace.file('run.jsonl', '');
    await recordExperiment(path, options);
    return readTrace(path, readFileSync(path, 'utf8'));
  }

  let violating: Trace | undefined;
  /** Returns the trace of the first seed that exposes the planted bug. */
  async function recordedViolation(): Promise<Trace> {
    for (let seed = 1; violating === undefined; seed++) {
      const trace = await recorded({ ...FAULTY, seed, instruments });
      if (trace.outcome.violated && trace.outcome.invariant === 'one batch per slot') violating = trace;
    }
    return violating;
  }

  it('writes a byte-identical trace in another process', async () => {
    const here = workplace.file('here.jsonl', '');
    const there = workplace.file('there.jsonl', '');
    await recordExperiment(here, { protocol: 'raft', seed: 5 });
    const { status } = await workplace.run([
      'simulate',
      '--protocol',
      'raft',
      '--seed',
      '5',
      '--trace',
      there,
    ]);
    expect(status).to.equal(0);
    const digests = [here, there].map((path) =>
      createHash('sha256').update(readFileSync(path)).digest('hex'),
    );
    expect(digests[1]).to.equal(digests[0]);
  });

  it('replays a version 1 trace even though its states have other names', async () => {
    const { header, records, ...trace } = await recorded({ protocol: 'raft', seed: 11 });
    const legacy = records.map((record) =>
      record.event === 'state' ? { ...record, after: 'former' } : record,
    );
    const replayed = await replay({ ...trace, header: { ...header, version: 1 }, records: legacy });
    expect(replayed.kind).to.equal('same');
  });

  for (const protocol of SIMULATED_PROTOCOL_NAMES) {
    it(`replays a ${protocol} trace event by event`, async () => {
      const trace = await recorded({ protocol, seed: 11 });
      expect(trace.records.filter(({ event }) => event === 'strike').length).to.be.above(3);
      const replayed = await replay(trace);
      expect(replayed).to.deep.include({ kind: 'same', outcome: { violated: false } });
      expect(replayed.events).to.equal(trace.records.length);
    });
  }

  it('reproduces a recorded violation', async () => {
    const trace = await recordedViolation();
    expect(trace.outcome).to.deep.include({ violated: true, invariant: 'one batch per slot' });
    const replayed = await replay(trace, { instruments });
    expect(replayed).to.deep.include({ kind: 'same', outcome: trace.outcome });
  });

  it('reports the first diverging event when the program has changed', async () => {
    const trace = await recordedViolation();
    const replayed = await replay(trace);
    if (replayed.kind !== 'departs')
      throw new Error(`expected the replay to diverge, but the result is ${replayed.kind}`);
    const { n, recorded: before, now } = replayed.departure;
    expect(n)
      .to.equal(replayed.events + 1)
      .and.to.be.within(2, trace.records.length);
    expect(before).to.deep.equal(trace.records[n - 1]);
    expect(now).to.not.deep.equal(before);
  });

  it('injects the recorded faults instead of drawing them from the seed', async () => {
    const trace = await recorded({ protocol: 'paxos', seed: 11 });
    const indexes = trace.records.flatMap(({ event }, index) => (event === 'strike' ? [index] : []));
    const calm = trace.records.findIndex(({ event }) => event === 'calm');
    const injectionStart = indexes.filter((index) => index < calm).at(-1)!;
    const injectionEnd = trace.records.findIndex(
      ({ event }, index) => index > injectionStart && event === 'struck',
    );
    const before = trace.records.findLastIndex(
      ({ event }, index) => index < injectionStart && event === 'struck',
    );
    const withoutFault = trace.records.filter(
      (_, index) => index !== injectionStart && index !== injectionEnd,
    );
    const replayed = await replay({ ...trace, records: withoutFault });
    if (replayed.kind !== 'departs')
      throw new Error(`expected the replay to diverge, but the result is ${replayed.kind}`);
    // A replay that drew from the seed would wait for the omitted fault here.
    expect(replayed.departure.now?.event).to.equal('calm');
    expect(replayed.events).to.equal(before + 1);
  });

  it('stops at the requested event and returns the actors of every node', async () => {
    const trace = await recorded({ protocol: 'raft', seed: 3, nodes: 3 });
    const firstDelivery = trace.records.findIndex(({ event }) => event === 'deliver');
    const replayed = await replay(trace, { until: firstDelivery });
    expect(replayed).to.include({ kind: 'stopped' });
    expect(replayed.events).to.be.at.least(firstDelivery);
    expect([...replayed.actors.keys()]).to.deep.equal(['0', '1', '2']);
    expect(replayed.actors.get('1')?.map(({ address }) => address)).to.include('1/server');
  });

  it('reports a different outcome when all events match but the outcome does not', async () => {
    const trace = await recorded({ protocol: 'paxos', seed: 11, nodes: 3, faultPhaseMs: 50 });
    const outcome = { violated: true, invariant: 'liveness', message: 'liveness: not in time' } as const;
    expect(await replay({ ...trace, outcome })).to.deep.include({ kind: 'differs', recorded: outcome });
  });

  it('rejects with the abort reason when the signal is aborted', async () => {
    const trace = await recorded({ protocol: 'paxos', seed: 11, nodes: 3, faultPhaseMs: 50 });
    const reason = new Error('enough');
    const ended = await replay(trace, { signal: AbortSignal.abort(reason) }).catch((error: unknown) => error);
    expect(ended).to.equal(reason);
  });

  it('replays as the same if the violation message was reworded, but not if the invariant differs', async () => {
    const trace = await recordedViolation();
    const reworded = { violated: true, invariant: 'one batch per slot', message: 'other wording' } as const;
    const replayed = await replay({ ...trace, outcome: reworded }, { instruments });
    expect(replayed).to.deep.include({ kind: 'same', outcome: trace.outcome });

    const other = { ...reworded, invariant: 'liveness' };
    expect((await replay({ ...trace, outcome: other }, { instruments })).kind).to.equal('differs');
  });
});
