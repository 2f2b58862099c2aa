import { expect } from 'chai';
import { type AnyStateMachine, StateMachine } from 'xstate';
import { loadProgram, type ProgramContext } from '../../actors/core/program.ts';
import { seededRandom } from '../../actors/core/world.ts';
import { VirtualClock } from '../../actors/hosts/simulated/virtual-clock.ts';
import { MemoryJournal } from '../../actors/storage/memory-journal.ts';
import * as machines from '../../machines/index.ts';

const nodes = ['0', '1', '2'];

function contextOf(node: string): ProgramContext {
  const [journal, store] = [new MemoryJournal(), new MemoryJournal()];
  return { node, nodes, memory: 'new', journal, store, random: seededRandom(1), clock: new VirtualClock() };
}

/** Identifies a machine by its states and implementations, because some roles are created for each cluster. */
function signatureOf({ root, implementations }: AnyStateMachine): string {
  return JSON.stringify([
    root.id,
    Object.keys(root.states),
    root.events,
    Object.keys(implementations.actions),
  ]);
}

describe('synod/machines', () => {
  const exported = Object.entries<unknown>(machines)
    .map(([name, value]) => (name.endsWith('Among') ? (value as (nodes: string[]) => unknown)(nodes) : value))
    .filter((value) => value instanceof StateMachine)
    .map(signatureOf);

  for (const [name, reference] of Object.entries({
    Paxos: machines.paxosProgram({ nodes, applications: [] }),
    Raft: machines.raftProgram({ nodes, applications: [] }),
    'two-phase commit': machines.twoPhaseCommitProgram({ nodes }),
    'Paxos Commit': machines.paxosCommitProgram({ nodes }),
    'eventual consistency': machines.eventualProgram(),
  })) {
    it(`exports every role of ${name}`, async () => {
      for (const node of nodes) {
        const { roles } = await loadProgram(reference, contextOf(node));
        for (const [role, machine] of Object.entries(roles))
          expect(exported, role).to.include(signatureOf(machine));
      }
    });
  }
});
