import { expect } from 'chai';
import { type MachineApplication, openActors } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import { type AnyStateMachine, createActor, createMachine, sendTo } from 'xstate';
import { driverOf } from '../../drive.ts';
import { codeOf } from '../../errors.ts';
import { type BurstInput, bursts, fuses, supervised, timers, vaults } from './acceptance-applications.ts';
import { Money } from './acceptance-machines.ts';

const NODES = [0, 1, 2];

/** Starts a simulated cluster that hosts one machine, and opens a client for its actors. */
async function simulate<Machine extends AnyStateMachine>(application: MachineApplication<Machine>) {
  const { cluster, world } = createSimulatedCluster({ protocol: 'raft', nodes: 3, seed: 1, application });
  const run = driverOf(world);
  const advance = (ms: number) => world.run(world.clock.now() + ms);
  const connect = async () => {
    const client = await run(cluster.client());
    const failures: string[] = [];
    const deadLetters: string[] = [];
    const actors = openActors(client, application, {
      onActorFailed: (id, _, restarts) => failures.push(`${id} ${restarts ? 'restarts' : 'ends'}`),
      onDeadLetter: (id, event, reason) => deadLetters.push(`${id} ${event.type} ${reason}`),
    });
    return { client, actors, failures, deadLetters };
  };
  await run(cluster.start());
  return {
    cluster,
    run,
    pass: advance,
    connect,
    ...(await connect()),
    async failOver() {
      const { leader } = await run(cluster.status());
      await run(cluster.crash(leader!));
      await advance(1000);
      await run(cluster.restart(leader!));
    },
    async withoutClientLinks(during: () => Promise<unknown>) {
      for (const node of NODES) await run(cluster.disconnect(node, 'clients'));
      await during();
      for (const node of NODES) await run(cluster.connect(node, 'clients'));
    },
    [Symbol.asyncDispose]: () => run(cluster[Symbol.asyncDispose]()),
  };
}

describe('subscribers of a replicated actor', () => {
  /**
   * Subscribes to an actor, interrupts the subscription while the actor is counting, and returns what the
   * observers received.
   */
  async function observe(
    input: BurstInput,
    interrupt: (simulation: Awaited<ReturnType<typeof simulate>>) => Promise<void>,
  ) {
    await using simulation = await simulate(bursts);
    const { actors, run, pass: advance } = simulation;
    const actor = await run(actors.start({ id: 'a', input }));
    await run(actor.ask({ type: 'arm' }));
    const snapshots: (number | 'resync')[] = [];
    const emitted: string[] = [];
    actor.subscribe({
      next: ({ context }) => snapshots.push(context.count),
      resync: () => snapshots.push('resync'),
    });
    actor.on('counted', ({ type }) => emitted.push(type), { resync: () => emitted.push('resync') });
    await run(actor.getSnapshot());
    await advance(100);
    await interrupt(simulation as never);
    await advance(20_000);
    return { snapshots, emitted };
  }

  it('delivers every missed update after a brief disconnection', async () => {
    const { snapshots, emitted } = await observe({ updates: 3 }, ({ withoutClientLinks, pass: advance }) =>
      withoutClientLinks(() => advance(1500)),
    );
    // The second 0 comes from the delayed transition itself.
    expect(snapshots).to.deep.equal([0, 0, 1, 2, 3]);
    expect(emitted).to.deep.equal(Array(3).fill('counted'));
  });

  it('resynchronizes subscribers if the leader changed while they were disconnected', async () => {
    const { snapshots, emitted } = await observe(
      { updates: 3 },
      ({ withoutClientLinks, cluster, run, pass: advance }) =>
        withoutClientLinks(async () => {
          await run(cluster.crash(0));
          await advance(3000);
        }),
    );
    expect(snapshots).to.deep.equal([0, 'resync', 3]);
    expect(emitted).to.deep.equal(['resync']);
  });

  it('delivers the latest snapshot after a single event produces 80 MiB of snapshots', async () => {
    const { snapshots } = await observe({ updates: 80, bytes: 2 ** 20, isOneStep: true }, async () => {});
    expect(snapshots.at(-1)).to.equal(80);
    if (!snapshots.includes('resync')) expect(snapshots).to.have.length(82);
  });

  for (const [bound, input] of [
    ['10,000 updates', { updates: 10_500 }],
    ['32 MiB', { updates: 40, bytes: 2 ** 20 }],
  ] as const)
    it(`resynchronizes subscribers that fall more than ${bound} behind`, async () => {
      const { snapshots, emitted } = await observe(input, ({ withoutClientLinks, pass: advance }) =>
        withoutClientLinks(() => advance(3000)),
      );
      expect(snapshots).to.deep.equal([0, 'resync', input.updates]);
      expect(emitted).to.deep.equal(['resync']);
    });
});

describe('the restart count of a supervised, replicated actor', () => {
  const THROW = { type: 'throwValue', value: 'no' } as const;

  for (const [title, waitMs, hasFailover, second] of [
    ['keeps the restart count 9 s after the last restart', 9000, false, 'a ends'],
    ['resets the restart count 10 s after the last restart', 10_500, false, 'a restarts'],
    ['keeps the restart count across a failover', 1000, true, 'a ends'],
    [
      'resets the restart count 10 s after the last restart, even across a failover',
      10_500,
      true,
      'a restarts',
    ],
  ] as const)
    it(title, async () => {
      await using simulation = await simulate(supervised);
      const { actors, run, pass: advance, failures } = simulation;
      const ledger = await run(actors.start({ id: 'a' }));
      await run(ledger.send(THROW));
      await run(ledger.ask({ type: 'add', value: 'restarted' }));
      if (hasFailover) await simulation.failOver();
      await advance(waitMs);
      await run(ledger.send(THROW));
      await advance(5000);
      expect(failures).to.deep.equal(['a restarts', second]);
    });
});

describe('a replicated actor that is waiting for a supervised restart', () => {
  it('processes events queued during the backoff exactly once after a failover', async () => {
    await using simulation = await simulate(supervised);
    const { actors, run, pass: advance, deadLetters } = simulation;
    const ledger = await run(actors.start({ id: 'a' }));
    await run(ledger.send({ type: 'throwValue', value: 'no' }));
    await run(ledger.send({ type: 'add', value: 1 }));
    await simulation.failOver();
    expect((await run(ledger.ask({ type: 'add', value: 2 }))).context.entries).to.deep.equal([1, 2]);
    await advance(5000);
    expect(deadLetters).to.deep.equal(['a throwValue threw']);
  });

  it("reports rejected events from a local machine's sendTo as dead letters", async () => {
    await using simulation = await simulate(supervised);
    const { actors, run, pass: advance, deadLetters } = simulation;
    const ledger = await run(actors.start({ id: 'a' }));
    await run(ledger.send({ type: 'throwValue', value: 'no' }));
    await advance(100);
    // `sendTo` has no caller that could receive a rejection.
    const entry = [Symbol('unsendable'), 1, 2, 3, 4].map((value) =>
      sendTo(ledger as never, { type: 'add', value } as never),
    );
    createActor(createMachine({ entry: entry as never })).start();
    await advance(5000);
    expect((await run(ledger.getSnapshot())).context.entries).to.deep.equal([1, 2, 3]);
    expect(deadLetters).to.deep.equal(['a throwValue threw', 'a add rejected', 'a add full']);
  });

  it('reports queued events as dead letters when the actor is stopped', async () => {
    await using simulation = await simulate(supervised);
    const { actors, run, pass: advance, deadLetters } = simulation;
    const ledger = await run(actors.start({ id: 'a' }));
    await run(ledger.send({ type: 'throwValue', value: 'no' }));
    await run(ledger.send({ type: 'add', value: 1 }));
    const asked = codeOf(ledger.ask({ type: 'finish' }));
    await run(ledger.delete());
    expect(await run(asked)).to.equal('SYNOD_ACTOR_ENDED');
    await advance(5000);
    expect(deadLetters).to.include.members(['a throwValue threw', 'a add stopped']);
  });
});

describe('a machine application in a simulated cluster', () => {
  it('reports a failure and a dead letter to the next client if no client had received them', async () => {
    await using simulation = await simulate(fuses);
    const { actors, client, run, pass: advance } = simulation;
    await run(actors.start({ id: 'a', input: 'ignite' }));
    await run(client[Symbol.asyncDispose]());
    await advance(2000);
    await simulation.failOver();
    const next = await simulation.connect();
    await advance(5000);
    expect([simulation.failures, next.failures]).to.deep.equal([[], ['a ends']]);
    expect(next.deadLetters).to.deep.equal(['a blow threw']);
  });

  it('reports a delayed event that throws as a dead letter', async () => {
    await using simulation = await simulate(fuses);
    await simulation.run(simulation.actors.start({ id: 'a', input: 'blow' }));
    await simulation.pass(5000);
    expect([simulation.failures, simulation.deadLetters]).to.deep.equal([['a ends'], ['a blow threw']]);
  });

  it('preserves a class across a failover with the `codecs` option', async () => {
    await using simulation = await simulate(vaults);
    const { actors, run } = simulation;
    const vault = await run(actors.start({ id: 'a' }));
    await run(vault.ask({ type: 'put', values: { price: new Money(99) } }));
    await simulation.failOver();
    const { text, values } = (await run(vault.ask({ type: 'use' }))).context;
    expect(text).to.equal('99 cents');
    expect(values.price).to.be.instanceOf(Money);
  });

  it('keeps the due time of a delay across a failover', async () => {
    await using simulation = await simulate(timers);
    const { actors, run, pass: advance } = simulation;
    const timer = await run(actors.start({ id: 'a', input: { delayMs: 20_000 } }));
    await advance(10_000);
    await simulation.failOver();
    await advance(7000);
    expect((await run(timer.getSnapshot())).value).to.equal('waiting');
    await advance(3000);
    expect((await run(timer.getSnapshot())).value).to.equal('fired');
  });
});
