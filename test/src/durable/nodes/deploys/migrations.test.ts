import { expect } from 'chai';
import { createTestSystem } from 'synod/testing';
import { assign, createMachine, sendTo, setup } from 'xstate';
import { userCodeOf } from '../../../../../src/durable/executor/module/machines-module.ts';
import { rejectionOf } from '../../../../errors.ts';

function machinesOf(version: string | undefined) {
  const child = createMachine({
    ...(version !== undefined && { version }),
    context: { amount: 1 },
    on: { touch: { actions: assign({}) } },
  });
  const parent = setup({ actors: { child } }).createMachine({
    invoke: { id: 'child', src: 'child' },
    on: { touch: { actions: sendTo('child', { type: 'touch' }) } },
  });
  return { parent, child };
}

function toCents(snapshot: unknown): unknown {
  const { context } = snapshot as { context: { amount: number } };
  return { ...(snapshot as object), context: { amount: context.amount * 100 } };
}

describe('a child whose machine only the newer code exports', () => {
  for (const [older, newer] of [
    ['1', '2'],
    ['b', 'a'],
    [undefined, 'a'],
  ])
    it(`is stranded by a rollback from ${newer} to ${older}, and not migrated again`, async () => {
      const first = { machines: { parent: machinesOf(older).parent } };
      const second = { machines: { ...machinesOf(newer), migrations: { child: toCents } } };
      await using system = await createTestSystem({ ...first, onWarning() {} });
      const migrated = await system.start('parent', { id: 'migrated' });
      await system.deploy(second);
      const started = await system.start('parent', { id: 'started' });
      const amounts = () =>
        Promise.all(
          [migrated, started].map(
            async (actor) =>
              (await actor.ask({ type: 'touch' })).children.child!.getSnapshot().context.amount,
          ),
        );
      expect(await amounts()).to.deep.equal([100, 1]);
      await system.deploy(first);
      for (const actor of [migrated, started])
        expect((await rejectionOf(actor.ask({ type: 'touch' }))).code).to.equal('SYNOD_ACTOR_UNREADABLE');
      await system.deploy(second);
      expect(await amounts()).to.deep.equal([100, 1]);
    });

  it('keeps a higher version number under code that never exported the machine', async () => {
    await using system = await createTestSystem({ machines: { parent: machinesOf('2').parent } });
    const actor = await system.start('parent', { id: 'a' });
    await system.deploy({ machines: { parent: machinesOf('1').parent } });
    await actor.ask({ type: 'touch' });
    await system.deploy({ machines: { ...machinesOf('2'), migrations: { child: toCents } } });
    expect((await actor.getSnapshot()).children.child!.getSnapshot().context.amount).to.equal(1);
  });
});

describe('a migration that cannot run', () => {
  for (const [migrations, problem] of [
    [{ chlid: toCents }, "exports no machine 'chlid'"],
    [{ child: toCents, parent: 1 }, 'migrations.parent is a number'],
    [toCents, 'migrations is a function'],
    [new Map([['child', toCents]]), 'without any migration'],
  ] as const)
    it(`stops the start with "${problem}"`, async () => {
      const error = await rejectionOf(createTestSystem({ machines: { ...machinesOf('1'), migrations } }));
      expect(error)
        .to.include({ code: 'SYNOD_BAD_OPTION' })
        .and.have.property('message')
        .that.includes(problem);
    });

  it('is not confused with an empty table, or with a machine named migrations', () => {
    for (const migrations of [{}, undefined, createMachine({})])
      expect(userCodeOf({ ...machinesOf('1'), migrations }).migrations.size).to.equal(0);
  });
});
