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

describe('a migration that has been removed', () => {
  const touch = { type: 'touch' };

  for (const name of ['child', 'parent'] as const)
    for (const versions of ['123', 'cba', '122'])
      it(`strands a paused '${name}' that has missed it in the versions ${[...versions]}, until it is exported again`, async () => {
        const [first, second, third] = [...versions].map(machinesOf);
        const migrations = { child: toCents };
        await using system = await createTestSystem({ machines: first!, onWarning() {} });
        const missed = await system.start(name, { id: 'missed' });
        const migrated = await system.start(name, { id: 'migrated' });
        const amountOf = async (actor: typeof missed) => {
          const snapshot = await actor.ask(touch);
          return (snapshot.children.child?.getSnapshot() ?? snapshot).context.amount;
        };
        await missed.pause();
        await system.deploy({ machines: { ...second, migrations } });
        await system.deploy({ machines: third! });
        await missed.resume();
        expect(await amountOf(migrated)).to.equal(100);
        expect(await rejectionOf(missed.ask(touch)))
          .to.include({ code: 'SYNOD_ACTOR_UNREADABLE' })
          .and.have.property('message')
          .that.includes(`missed the migration of version ${versions[1]}`);
        await system.deploy({ machines: { ...third, migrations } });
        expect(await amountOf(missed)).to.equal(100);
      });

  it('does not strand an actor that had finished before the migration', async () => {
    const jobOf = (version: string) =>
      createMachine({
        version,
        context: { amount: 1 },
        initial: 'done',
        states: { done: { type: 'final' } },
      });
    await using system = await createTestSystem({ machines: { job: jobOf('1') } });
    const actor = await system.start('job', { id: 'a' });
    await system.deploy({ machines: { job: jobOf('2'), migrations: { job: toCents } } });
    await system.deploy({ machines: { job: jobOf('3') } });
    expect((await actor.getSnapshot()).context.amount).to.equal(100);
    expect((await system.count({ isStranded: true })).total).to.equal(0);
  });

  it('is not assumed for the versions of a child that ran before its machine was exported', async () => {
    await using system = await createTestSystem({ machines: { parent: machinesOf('1').parent } });
    const paused = await system.start('parent', { id: 'paused' });
    await paused.pause();
    await system.deploy({ machines: { parent: machinesOf('2').parent } });
    await system.start('parent', { id: 'later' });
    await system.deploy({ machines: machinesOf('3') });
    await paused.resume();
    expect((await paused.ask(touch)).status).to.equal('active');
  });
});

describe('the migration of a machine with several export names', () => {
  const { child } = machinesOf('2');

  for (const [kind, other] of Object.entries({ alias: child, copy: child.provide({}) }))
    it(`must be listed for the ${kind} too`, () => {
      expect(() => userCodeOf({ child, other, migrations: { child: toCents } })).to.throw(
        'Add migrations.other',
      );
      const migrations = { child: toCents, other: toCents };
      expect(userCodeOf({ child, other, migrations }).migrations.size).to.equal(2);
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
