import { expect } from 'chai';
import {
  type ExperimentOptions,
  experiment,
  SIMULATED_PROTOCOLS,
} from '../../../../src/tools/simulation/index.ts';
import { Coverage } from '../../../../src/tools/simulation/search/coverage.ts';
import type { System, SystemOptions } from '../../../../src/tools/simulation/system.ts';

const { raft } = SIMULATED_PROTOCOLS;

describe('legacy names in the simulation API', () => {
  it('remain available as aliases on systems and system options', async () => {
    let created: SystemOptions | undefined;
    let seen: System | undefined;
    const protocol: ExperimentOptions['protocol'] = {
      ...raft,
      create: (options) => {
        created = options;
        return raft.create(options);
      },
    };
    const look = (system: System) => {
      seen = system;
    };
    await experiment({ protocol, seed: 1, nodes: 1, stormMs: 20, look });
    expect(created?.doomed).to.equal(created?.markedForCrash);
    expect(seen?.witness).to.equal(seen?.violations);
    expect(seen?.mayForget?.('0')).to.equal(seen?.mayLoseFiles?.('0'));
    expect(seen).to.have.property('peace');
    expect(seen).to.have.property('mend');
  });

  it('are accepted in the state description that Coverage uses', () => {
    const host = {
      nodes: ['0'],
      clock: { now: () => 0 },
      stateOf: () => ({ actors: [{ address: '0/server', snapshot: {} }] }),
    };
    const coverage = new Coverage(host as unknown as ConstructorParameters<typeof Coverage>[0], {
      foremost: ([first]) => first!,
      tell: (node) => [...node.keys()].join(),
    });
    coverage.noteTurn('0');
    expect(coverage.reached.size).to.equal(1);
  });
});
