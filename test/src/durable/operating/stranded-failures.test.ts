import { expect } from 'chai';
import { rejectionOf } from '../../../errors.ts';
import { accountOf, idsOf } from './search-machines.ts';
import { describeEachSystem } from './systems.ts';

describeEachSystem('a failed actor whose snapshot does not fit the code', (open) => {
  async function openWithFailures() {
    const warnings: Error[] = [];
    const onWarning = (warning: Error) => void warnings.push(warning);
    const system = await open({ machines: { account: accountOf() }, idleMs: 1000, onWarning });
    for (const [id, types] of Object.entries({ fits: ['throw'], a: ['pay', 'throw'], b: ['pay', 'throw'] })) {
      const actor = await system.start('account', { id });
      for (const type of types) await actor.send({ type });
    }
    await system.advance(100);
    await system.deploy({ machines: { account: accountOf('2', 'settled') } });
    return Object.assign(system, { warnings, stranded: () => idsOf(system.list({ isStranded: true })) });
  }

  it('is stranded until code that fits is deployed, also after an eviction and a restart', async () => {
    await using system = await openWithFailures();
    expect(await system.stranded()).to.deep.equal(['a', 'b']);
    expect((await rejectionOf(system.get('account', 'a').retry())).code).to.equal('SYNOD_ACTOR_UNREADABLE');
    expect(await system.get('account', 'a').describe()).to.include({ status: 'error', isStranded: true });
    await system.advance(5000);
    expect(await system.stranded()).to.deep.equal(['a', 'b']);
    await system.crash();
    expect((await system.count({ isStranded: true })).byStatus.error).to.equal(2);
    await system.deploy({ machines: { account: accountOf('3') } });
    expect(await system.stranded()).to.deep.equal([]);
    expect(system.warnings).to.deep.equal([]);
  });

  it('does not make a later actor with its id stranded', async () => {
    await using system = await openWithFailures();
    await system.stranded();
    await system.get('account', 'a').delete();
    await system.start('account', { id: 'a' });
    await system.advance(5000);
    expect(await system.stranded()).to.deep.equal(['b']);
  });
});

describeEachSystem('a paused actor whose snapshot does not fit the code', (open) => {
  it('can be read, is reported as stranded, and continues after a fix, whether it was paused before or after the deploy', async () => {
    await using system = await open({ machines: { account: accountOf() }, idleMs: 1000, onWarning() {} });
    const [early, late] = await Promise.all(['a', 'b'].map((id) => system.start('account', { id })));
    for (const actor of [early!, late!]) await actor.ask({ type: 'pay' });
    await early!.pause();
    await system.deploy({ machines: { account: accountOf('2', 'settled') } });
    await late!.pause();
    for (const actor of [early!, late!]) {
      await actor.send({ type: 'finish' });
      expect((await actor.getSnapshot()).value).to.equal('paid');
    }
    expect(await idsOf(system.list({ isStranded: true, isPaused: true }))).to.deep.equal(['a', 'b']);
    await late!.resume();
    expect(await rejectionOf(late!.getSnapshot())).to.include({ code: 'SYNOD_ACTOR_UNREADABLE' });
    await system.deploy({ machines: { account: accountOf('3') } });
    expect(await idsOf(system.list({ isStranded: true }))).to.deep.equal([]);
    expect(await idsOf(system.list({ status: 'done' }))).to.deep.equal(['b']);
    await early!.resume();
    expect((await early!.getSnapshot()).value).to.equal('closed');
  });
});
