import { expect } from 'chai';
import { seededRandom } from '../../../actors/core/world.ts';
import type { Memory } from '../../../actors/storage/memory.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import type { CoordinatorInput } from '../../../machines/two-phase-commit/coordinator/coordinator.ts';
import { incarnationRecord } from '../../../machines/two-phase-commit/coordinator/records.ts';
import { program, type TwoPhaseCommitOptions } from '../../../machines/two-phase-commit/program.ts';
import { thrownBy } from '../../errors.ts';

function load(
  node: string,
  options: TwoPhaseCommitOptions,
  memory: Memory = 'new',
  journal = new MemoryJournal(),
) {
  const clock = { now: () => 0, soon: () => {}, after: () => () => {} };
  return program(
    {
      node,
      nodes: options.nodes,
      memory,
      journal,
      store: new MemoryJournal(),
      random: seededRandom(1),
      clock,
    },
    options,
  );
}

const NODES = { nodes: ['0', '1', '2'] };

describe('the two-phase commit program', () => {
  it('starts a coordinator on the first node and a participant on the others', async () => {
    expect((await load('0', NODES)).start.map(({ role }) => role)).to.deep.equal(['coordinator']);
    expect((await load('2', NODES)).start.map(({ role }) => role)).to.deep.equal(['participant']);
  });

  it('increments the incarnation each time the coordinator starts', async () => {
    const journal = new MemoryJournal();
    journal.commit([incarnationRecord(4, 'nothing')], () => {});
    const { start } = await load('0', NODES, 'kept', journal);
    expect((start[0]!.input as CoordinatorInput).incarnation).to.equal(5);
  });

  it('rejects a journal that was written with a different presumption', () => {
    const journal = new MemoryJournal();
    journal.commit([incarnationRecord(4, 'nothing')], () => {});
    const options = { ...NODES, settings: { presume: 'commit' } } as const;
    expect(thrownBy(() => load('0', options, 'kept', journal)).code).to.equal('SYNOD_WRONG_FOLDER');
  });

  it('does not start a coordinator that has lost its journal', () => {
    expect(thrownBy(() => load('0', NODES, 'lost')).code).to.equal('SYNOD_LEADER_FORGOT');
  });

  it('requires at least two nodes', () => {
    expect(() => load('0', { nodes: ['0'] })).to.throw(TypeError);
  });
});
