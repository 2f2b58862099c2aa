import { expect } from 'chai';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { Traffic } from '../../../../actors/hosts/simulated/traffic.ts';
import { checkOption } from '../../../../actors/support/options.ts';
import { SIMULATED_PROTOCOLS } from '../../../../src/protocols/index.ts';
import { forPaxos } from '../../../../src/protocols/shared/instruments.ts';
import { drawSettings } from '../../../../src/tools/simulation/draw-settings.ts';
import { type ExperimentOptions, experiment } from '../../../../src/tools/simulation/experiment.ts';
import { FAULT_NAMES, type Strengths } from '../../../../src/tools/simulation/faults/index.ts';
import { observedTypes } from '../../../../src/tools/simulation/message-types.ts';
import { replaceAction } from '../../../../src/tools/simulation/watch/instrumented-program.ts';
import type { ExperimentRecord } from '../../../../src/traces/experiment-record.ts';
import { rejectionOf } from '../../../errors.ts';

const NONE: Strengths = Object.fromEntries(FAULT_NAMES.map((name) => [name, 0]));
const SEEDS = Array.from({ length: 400 }, (_, seed) => seed);

for (const name of ['raft', 'paxos', '2pc', 'paxos-commit'] as const) {
  describe(`the drawn settings and sizes of ${name}`, () => {
    const protocol = SIMULATED_PROTOCOLS[name];
    const rule = protocol.settings!;
    const draws = (pauseMsMax?: number, settings = {}) =>
      SEEDS.map((seed) => drawSettings(rule, { seed, settings, pauseMsMax }));

    it('are valid, and keep the given settings', () => {
      for (const drawn of [...draws(undefined, { retryMs: 77 }), ...draws(100, { retryMs: 77 })]) {
        checkOption(rule, drawn, 'settings');
        expect(drawn.retryMs).to.equal(77);
      }
    });

    it('include the minimum of every limit, and runs without any changed number', () => {
      const all = draws();
      const limits = Object.entries(rule.fields!).filter(([, { range }]) => range && !range.isDuration);
      expect(limits.length).to.be.above(5);
      for (const [setting, { range }] of limits)
        expect(all.filter((drawn) => drawn[setting] === range!.min).length, setting).to.be.above(20);
      expect(all.some((drawn) => Object.values(drawn).every((value) => typeof value !== 'number'))).to.equal(
        true,
      );
    });

    it('include the smallest cluster and one of seven nodes', () => {
      expect(protocol.sizes({})).to.include.members(['raft', 'paxos'].includes(name) ? [1, 2, 7] : [2, 7]);
    });
  });
}

describe('the message types that faults aim at', () => {
  const traffic = new Traffic();
  traffic.fromNodes.set('heartbeat', 500).set('vote', 2);
  const types = observedTypes(traffic);
  const random = derivedRandom(1, 'types');

  it('are those that have been sent, however rarely', () => {
    expect(new Set(SEEDS.map(() => types.ofNodes(random)))).to.have.keys('heartbeat', 'vote', undefined);
  });

  it('include a type that has not been sent yet, so that a node can crash at its first message', () => {
    const selections = SEEDS.map(() => types.beforeCrash(random));
    expect(
      selections.some((selected) => selected.includes('recover') && !selected.includes('vote')),
    ).to.equal(true);
  });
});

describe('an experiment', () => {
  async function recordsOf(options: Partial<ExperimentOptions>): Promise<ExperimentRecord[]> {
    const records: ExperimentRecord[] = [];
    const trace = (record: ExperimentRecord) => records.push(record);
    await experiment({ protocol: SIMULATED_PROTOCOLS.paxos, seed: 2, nodes: 3, trace, ...options });
    return records;
  }

  it('injects faults for longer if a node may pause for seconds', async () => {
    const records = await recordsOf({ faultPhaseMs: 50, faults: { ...NONE, 'long-pause': 3000 } });
    const pausesMs = records.flatMap((record) => (record.event === 'pause' ? record.ms : []));
    expect(Math.max(...pausesMs)).to.be.above(250);
    expect(records.find(({ event }) => event === 'calm')!.atMs).to.be.above(Math.max(...pausesMs));
  });

  it('empties the same node repeatedly', async () => {
    const records = await recordsOf({ faultPhaseMs: 1500, faults: { ...NONE, 'repeated-amnesia': 6 } });
    const emptied = records.flatMap((record) =>
      record.event === 'damage' && record.disk === 'journal' ? record.node : [],
    );
    // The target changes only after an interrupted recovery.
    expect(emptied.join('')).to.match(/(.)\1\1/);
  });

  it('finds a node that never votes, although the other two make up for it', async () => {
    const idle = forPaxos((program) => {
      if (program.node === '2') replaceAction(program, 'acceptor', 'answerP2a', () => undefined);
    });
    const error = await rejectionOf(recordsOf({ faultPhaseMs: 0, faults: NONE, instruments: [idle] }));
    expect(error.message).to.match(/waiting for the nodes \d, 2 to serve a client by themselves/);
  });
});
