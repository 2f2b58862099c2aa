import { expect } from 'chai';
import { type AnyStateMachine, createMachine, setup } from 'xstate';
import type { SavedMachine } from '../../../../../src/durable/data/saved-machine.ts';
import type { Instance } from '../../../../../src/durable/executor/instance/instance.ts';
import { actorOf, fromOutput, fromRequest } from '../../../../../src/durable/logic/index.ts';
import type { MachineRecords } from '../../../../../src/durable/shard/storage/machine-records.ts';
import { patch } from '../../../tools/simulation/support/actor-bugs.ts';
import { prototypeOf } from '../../../tools/simulation/support/retry-bugs.ts';
import { withoutDeclarations } from '../reconcile/deployed-actor.ts';
import { DeployWorld } from './deploy-world.ts';
import type { Release } from './deployed-machines.ts';
import { releaseOf } from './releases.ts';

const recordsIn = (world: DeployWorld, table: string): number =>
  [...world.host.diskOf('0').records.from('')].filter(({ key }) => key[0] === table).length;

describe('the reload after a deploy', () => {
  it('applies a changed delay that is provided to a child', async () => {
    const fired: number[] = [];
    const releaseWith = (grace: number): Release => {
      const teller = createMachine({ after: { grace: { actions: () => fired.push(grace) } } });
      const account = createMachine({ initial: 'open', states: { open: { invoke: { src: teller } } } });
      return { account, teller, provide: () => ({ teller: { delays: { grace } } }) };
    };
    await using world = await DeployWorld.start(releaseWith(3_600_000), { idleMs: 1 });
    await world.startAccounts(1);
    await world.deploy(releaseWith(2000));
    await world.pass(2000);
    expect(fired).to.deep.equal([2000]);
  });

  const teller = createMachine({ on: { hold: { actions: () => {} } } });
  const invoke = ['request', 'output'].map((src) => ({
    id: src,
    src,
    input: ({ self }: { self: never }) => ({
      to: actorOf(self, 'teller', 't'),
      ...(src === 'request' && { event: { type: 'hold' } }),
    }),
  }));
  const accountWith = (open: object): AnyStateMachine =>
    setup({ actors: { request: fromRequest(), output: fromOutput() } }).createMachine({
      initial: 'open',
      states: { open, active: {} },
    });

  for (const [edit, open, records] of [
    ['are removed', {}, 0],
    ['are removed, except for one', { invoke: invoke.slice(1) }, 2],
    ['are exited by a new `always`', { invoke, always: 'active' }, 0],
  ] as const)
    it(`removes the watches of invocations that ${edit}`, async () => {
      await using world = await DeployWorld.start({ teller, account: accountWith({ invoke }) });
      await world.until(world.system.start('teller', { id: 't' }));
      await world.startAccounts(1);
      // Each invocation has a watch at its target and a link at its own actor.
      expect(recordsIn(world, 'by')).to.equal(4);
      await world.deploy({ teller, account: accountWith(open) });
      await world.pass(500);
      expect([recordsIn(world, 'by'), world.warnings]).to.deep.equal([records, []]);
    });

  it('stores the entry times of sleeping actors that an earlier release saved', async () => {
    const instance = await prototypeOf<Instance>('executor/instance/instance', 'Instance');
    const { save } = instance;
    const withoutEntries = patch(instance, {
      save(this: Instance, snapshot) {
        const saved = save.call(this, snapshot);
        return { ...saved, snapshot: withoutDeclarations(saved.snapshot as SavedMachine) };
      },
    });
    const records = await prototypeOf<MachineRecords>('shard/storage/machine-records', 'MachineRecords');
    const withoutRecords = patch(records, { collect() {} });
    await using world = await (async () => {
      using _entries = withoutEntries;
      using _records = withoutRecords;
      const earlier = await DeployWorld.start(releaseOf());
      await earlier.startAccounts(1);
      return earlier;
    })();
    await world.deploy(releaseOf());
    await world.pass(10_000);
    await world.deploy(releaseOf({ delayMs: 12_000 }));
    await world.pass(3000);
    expect((await world.contextOf('0')).items).to.deep.equal(['due']);
  });
});
