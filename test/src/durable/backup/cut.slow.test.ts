import { expect } from 'chai';
import { pause } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/simulated-host.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import type { ThreadPage } from '../../../../src/cluster/backup/backup-file.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { PROTOCOLS, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import { LocalBackend } from '../../../../src/durable/backends/local/local-backend.ts';
import { openReplicated } from '../../../../src/durable/backends/replicated/replicated-backend.ts';
import { settingsInProcess } from '../../../../src/durable/backends/replicated/start-replicated.ts';
import {
  FIRST_POSITION,
  threadsToReplica,
  threadsToThreads,
} from '../../../../src/durable/backends/restore-actors.ts';
import { mergeMachines } from '../../../../src/durable/backup/merge-machines.ts';
import { PAUSE_MS_MAX } from '../../../../src/durable/messages/backup-messages.ts';
import { actorSystemProgram } from '../../../../src/durable/programs/local.ts';
import { replicatedSystem } from '../../../../src/durable/programs/replicated.ts';
import { actorSettings } from '../../../../src/durable/settings.ts';
import { ActorSystem } from '../../../../src/durable/system/actor-system.ts';
import { readShards } from '../../../../src/durable/system/read-shards.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { seeds } from '../../../seeds.ts';
import { all } from '../operating/systems.ts';
import { PLAYERS, player } from './machines.ts';

type Machines = { player: typeof player };
type AnySystem = Pick<ActorSystem<Machines>, 'get' | 'count'>;

const SETTINGS = { machines: String(moduleBeside('./machines', import.meta.url)), ...actorSettings({}) };
const [THREADS, TOKENS, HOPS] = [3, 8, 30];
const LIMIT_MS = 600_000;
const PATIENT = { timeoutMs: 60_000 };
const EVERY_HOP = Array.from(
  { length: TOKENS * HOPS },
  (_, n) => `${n % TOKENS}/${Math.floor(n / TOKENS) + 1}`,
).sort();

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, number) => String(number));
}

class Game extends LocalBackend {
  system!: ActorSystem<Machines>;
  readonly #clientId: string;
  readonly world: SimulatedHost;

  constructor(seed: number, threads = THREADS, isDurable = true) {
    const host = new SimulatedHost({
      nodes: numbered(threads),
      program: actorSystemProgram({ ...SETTINGS, isDurable }),
      seed,
      network: { latencyMsMin: 0, latencyMsMax: 20 },
    });
    super(host, { onNodeEnded: () => {} });
    this.world = host;
    this.#clientId = `client ${seed}`;
  }

  async startThreads(): Promise<void> {
    this.system = await ActorSystem.open(this, { machines: { player }, clientId: this.#clientId });
  }

  run<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.world.runWhile(work(), LIMIT_MS);
  }

  async deal(): Promise<void> {
    await this.startThreads();
    await Promise.all(
      numbered(PLAYERS).map((n) => this.system.start('player', { id: `p${n}`, input: Number(n) })),
    );
    await Promise.all(
      numbered(TOKENS).map((n) =>
        this.system.get('player', `p${n}`).send({ type: 'token', token: Number(n), hops: HOPS }),
      ),
    );
  }

  read(
    limits: { timeoutMs: number; signal?: AbortSignal } = PATIENT,
    consume = all<ThreadPage>,
  ): Promise<ThreadPage[]> {
    return readShards({ gateway: this.gateway, calls: this.calls }, limits, consume);
  }

  /** Pauses every thread, as a client does that dies in the middle of a backup. */
  abandonBackup(): void {
    for (const node of this.gateway.nodes)
      this.gateway.send('gone', node, {
        type: 'backupRequest',
        id: 1,
        ticket: 'gone',
        step: ['pause'],
      } as never);
  }

  /** Delays the steps of backups, so that tokens can make several hops between the snapshots of two threads. */
  staggerBackups(): void {
    const { world } = this;
    const send = world.send.bind(world);
    world.send = (node, envelopes) => {
      const frame = [...envelopes];
      if (frame.some(({ message }) => message.type === 'backupRequest'))
        world.clock.after(Number(node) * 40, () => send(node, frame));
      else send(node, frame);
    };
  }

  async crashRepeatedly(times: number): Promise<void> {
    const { clock, random } = this.world;
    for (let crash = 0; crash < times; crash++) {
      await pause(clock, random.integer(20, 200));
      const thread = random.integer(0, THREADS - 1);
      await this.crash(thread);
      await this.restart(thread);
    }
  }
}

async function hopsSeen(system: AnySystem): Promise<string[]> {
  const snapshots = await Promise.all(
    numbered(PLAYERS).map((n) => system.get('player', `p${n}`).getSnapshot(PATIENT)),
  );
  return snapshots.flatMap(({ context }) => context.seen).sort();
}

async function finalHops(system: AnySystem, { clock }: SimulatedHost): Promise<string[]> {
  await pause(clock, 5000);
  expect((await system.count()).total).to.equal(PLAYERS);
  return hopsSeen(system);
}

async function finishOnThreads(pages: readonly ThreadPage[], threads: number): Promise<string[]> {
  await using game = new Game(1, threads);
  for await (const batch of threadsToThreads(pages, THREADS, threads))
    for (const [thread, writes] of batch.entries())
      for (const write of writes) game.world.diskOf(String(thread)).write(write);
  return await game.run(async () => {
    await game.startThreads();
    // The operations that were in transit must not be delivered again after a crash.
    await pause(game.world.clock, 100);
    await game.crash(0);
    await game.restart(0);
    return finalHops(game.system, game.world);
  });
}

async function finishReplicated(pages: readonly ThreadPage[], protocol: ProtocolName): Promise<string[]> {
  const nodes = numbered(1);
  const settings = settingsInProcess({ protocol, nodes: nodes.length });
  const program = PROTOCOLS[protocol].program({
    nodes,
    applications: [replicatedSystem(SETTINGS)],
    settings,
  });
  const host = new SimulatedHost({ nodes, program, seed: 1 });
  const { anchor, journal } = PROTOCOLS[protocol].beginAfter(FIRST_POSITION, nodes);
  for await (const writes of threadsToReplica(pages, THREADS, anchor))
    for (const write of writes) host.storeDiskOf('0').write(write);
  new MemoryJournal({ disk: host.diskOf('0') }).commit(journal, () => {});
  await using cluster = new Cluster(protocol, host, {});
  const finish = async (): Promise<string[]> => {
    await cluster.start();
    return finalHops(
      await openReplicated<Machines>(cluster, { machines: { player }, clientId: 'client' }),
      host,
    );
  };
  return await host.runWhile(finish(), LIMIT_MS);
}

/** Takes overlapping backups while tokens circulate and threads crash, and plays each to its end. */
async function checkSeed(seed: number): Promise<void> {
  await using game = new Game(seed);
  const backups = await game.run(async () => {
    await game.deal();
    game.staggerBackups();
    const reads = [0, 10, 150, 400].map((ms) => pause(game.world.clock, ms).then(() => game.read()));
    const [, ...pages] = await Promise.all([game.crashRepeatedly(seed % 4), ...reads]);
    expect(await finalHops(game.system, game.world)).to.deep.equal(EVERY_HOP);
    return pages;
  });
  const shapes = [1, 5, 3, seed % 2 === 0 ? 'raft' : 'paxos'] as const;
  for (const [index, pages] of backups.entries()) {
    const shape = shapes[(index + seed) % shapes.length]!;
    const hops = await (typeof shape === 'number'
      ? finishOnThreads(pages, shape)
      : finishReplicated(pages, shape));
    expect(hops, `seed ${seed}, backup ${index} on ${shape}`).to.deep.equal(EVERY_HOP);
  }
}

describe('a backup of several threads', () => {
  for (const seed of seeds(4, 40))
    it(`delivers every event exactly once after a restore to another shape: seed ${seed}`, () =>
      checkSeed(seed));

  it('loses or repeats events if the threads come from different cuts', async () => {
    await using game = new Game(1);
    const [early, late] = await game.run(async () => {
      await game.deal();
      return [await game.read(), await game.read()] as const;
    });
    const mixed = [...early.filter(({ thread }) => thread === 0), ...late.filter(({ thread }) => thread > 0)];
    expect(await finishOnThreads(mixed, 2)).not.to.deep.equal(EVERY_HOP);
  });

  it('discards snapshots that were taken after the pause of another thread had expired', async () => {
    await using game = new Game(1);
    const pages = await game.run(async () => {
      await game.deal();
      const reading = game.read();
      // Thread 0 pauses, but receives the request for its snapshot only after the game has ended.
      await pause(game.world.clock, 21);
      game.world.linkOneWay('clients', '0', false);
      await pause(game.world.clock, 2 * PAUSE_MS_MAX);
      game.world.linkOneWay('clients', '0', true);
      return reading;
    });
    expect(await finishOnThreads(pages, 2)).to.deep.equal(EVERY_HOP);
  });

  it('starts over if a thread restarts during the transfer', async () => {
    await using game = new Game(1);
    let transfers = 0;
    const pages = await game.run(async () => {
      await game.deal();
      return game.read(PATIENT, async (pages) => {
        if (++transfers === 1) await game.crash(1).then(() => game.restart(1));
        return all(pages);
      });
    });
    expect(transfers).to.equal(2);
    expect(await finishOnThreads(pages, 2)).to.deep.equal(EVERY_HOP);
  });

  it('ends the pause if the client disappears', async () => {
    await using game = new Game(1);
    await game.run(async () => {
      await game.deal();
      game.abandonBackup();
      await pause(game.world.clock, PAUSE_MS_MAX - 500);
      expect((await hopsSeen(game.system)).length).to.be.below(EVERY_HOP.length);
      expect(await finalHops(game.system, game.world)).to.deep.equal(EVERY_HOP);
    });
  });

  it('rejects if a thread stays down, or if its signal is aborted', async () => {
    await using game = new Game(1);
    await game.run(async () => {
      await game.startThreads();
      const controller = new AbortController();
      const aborted = rejectionOf(game.read({ ...PATIENT, signal: controller.signal }));
      controller.abort();
      expect((await aborted).code).to.equal('SYNOD_GIVEN_UP');
      await game.crash(2);
      expect((await rejectionOf(game.read({ timeoutMs: 1000 }))).code).to.equal('SYNOD_TIMEOUT');
    });
  });

  it('rejects in an in-memory system', async () => {
    await using game = new Game(1, 2, false);
    const error = await game.run(() =>
      game.startThreads().then(() => rejectionOf(game.system.backUp('unused'))),
    );
    expect(error)
      .to.include({ code: 'SYNOD_UNSUPPORTED' })
      .and.have.property('message')
      .that.includes('dataDir');
  });

  it('merges the version histories of the threads, and reloads a machine on which they disagree', () => {
    const shard = (fingerprint: string, ...versions: (readonly [string, boolean])[]) =>
      new Map([
        [
          'order',
          {
            history: versions.map(([version, hasMigration]) => ({ version, hasMigration })),
            fingerprint,
            reload: undefined,
          },
        ],
      ]);
    const merged = mergeMachines([
      shard('x', ['b', false], ['d', false]),
      shard('y', ['a', true], ['b', true], ['c', false], ['d', false], ['e', false]),
    ]).get('order')!;
    expect(
      merged.history.map(({ version, hasMigration }) => `${version},${hasMigration}`).join(' '),
    ).to.equal('a,true b,true c,false d,false e,false');
    expect(merged.reload).to.deep.equal({});
  });
});
