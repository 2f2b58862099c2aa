import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { type Application, chatroom, connectCluster, createCluster, kv, openKeyValueStore } from 'synod';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { type CodedError, codeOf, rejectionOf } from '../../../errors.ts';
import { isLong } from '../../../long.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../harness.ts';
import {
  CURRENT,
  PREVIOUS,
  type Release,
  type ReleaseProcess,
  useProcesses,
  useRelease,
} from './releases.ts';
import { ALL_WORK } from './unfinished-work.ts';

const END = { type: 'end' };
const SHARDS = 4;
const IDS = ['a', 'b', 'c'];
/** The pause of a sender grows by this much with each event of a stage, so that a slow machine accumulates few more. */
const PAUSE_MS = 25;

/** Sends numbered events to statecharts and functions through whichever processes are up, and checks them in the end. */
class Load {
  readonly processes = new Set<ReleaseProcess>();
  readonly #streams = ['ledger', 'collector'].flatMap((machine) =>
    IDS.map((id) => ({ machine, id, acknowledged: [] as number[], unknown: new Set<number>() })),
  );
  readonly #waiting: (readonly [machine: string, id: string])[] = [];
  readonly #errors: CodedError[] = [];
  #senders: Promise<void>[] = [];
  #isStopped = false;
  #turn = 0;
  #sentInStage = 0;

  async start(): Promise<void> {
    await Promise.all(this.#streams.map(({ machine, id }) => this.#next.call('start', machine, id)));
    this.#senders = this.#streams.map(async ({ machine, id, acknowledged, unknown }) => {
      for (
        let number = 0;
        !this.#isStopped;
        number++, await sleep((PAUSE_MS * ++this.#sentInStage) / this.#streams.length)
      )
        await this.#next.call('send', machine, id, { type: 'add', number }).then(
          () => acknowledged.push(number),
          (error: CodedError) => {
            unknown.add(number);
            if (error.code !== 'EXITED' && error.code !== 'SYNOD_CLOSED') this.#errors.push(error);
          },
        );
    });
  }

  /** Waits until every sender has made progress. Ends half of the actors that wait since earlier stages, and starts more. */
  async passStage(): Promise<void> {
    this.#sentInStage = 0;
    const counts = this.#streams.map(({ acknowledged }) => acknowledged.length);
    const started = ['order', 'approval'].flatMap((machine) =>
      IDS.map(() => [machine, `${this.#turn++}`] as const),
    );
    await Promise.all(started.map(([machine, id]) => this.#next.call('start', machine, id)));
    const earlier = this.#waiting.splice(0);
    await this.#end(earlier.filter((_, index) => index % 2 === 0));
    this.#waiting.push(...earlier.filter((_, index) => index % 2 === 1), ...started);
    await until(() =>
      this.#streams.every(({ acknowledged }, stream) => acknowledged.length >= counts[stream]! + 3),
    );
  }

  async check(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#senders);
    expect(this.#errors).to.deep.equal([]);
    await this.#end(this.#waiting);
    for (const { machine, id, acknowledged, unknown } of this.#streams) {
      await this.#next.call('send', machine, id, END);
      const numbers = (await this.#next.call('output', machine, id)) as number[];
      expect(numbers.filter((number) => !unknown.has(number))).to.deep.equal(acknowledged);
      expect(new Set(numbers).size).to.equal(numbers.length);
    }
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
  }

  get #next(): ReleaseProcess {
    return [...this.processes][this.#turn++ % this.processes.size]!;
  }

  async #end(actors: readonly (readonly [string, string])[]): Promise<void> {
    const end = async ([machine, id]: readonly [string, string]): Promise<void> => {
      await this.#next.call('send', machine, id, END);
      expect(await this.#next.call('output', machine, id)).to.equal('approved');
    };
    await Promise.all(actors.map(end));
  }
}

describe(`this release beside ${PREVIOUS}`, () => {
  const previous = useRelease(PREVIOUS);
  const newPath = temporaryPaths();
  const spawn = useProcesses();

  async function open(
    release: Release,
    options: object,
    env?: Record<string, string>,
  ): Promise<ReleaseProcess> {
    const started = spawn(release, env);
    await started.call('open', { threads: 1, ...options });
    return started;
  }

  /** Upgrades processes one at a time under load, rolls them back, and upgrades them again. */
  async function rollBackAndForth(
    places: readonly object[],
    killed?: (process: ReleaseProcess) => Promise<unknown>,
  ): Promise<void> {
    using load = new Load();
    const processes = await Promise.all(places.map((options) => open(previous(), options)));
    for (const started of processes) load.processes.add(started);
    await load.start();
    await load.passStage();
    const replace = async (
      index: number,
      release: Release,
      how: 'close' | 'kill' = 'close',
    ): Promise<void> => {
      // Loading the modules meanwhile saves time.
      const next = spawn(release);
      load.processes.delete(processes[index]!);
      await processes[index]![how]();
      if (how === 'kill') await killed?.(processes[index]!);
      await next.call('open', { threads: 1, ...places[index] });
      processes[index] = next;
      load.processes.add(next);
      await load.passStage();
    };
    await replace(0, CURRENT);
    await replace(1, previous(), 'kill');
    for (let index = 1; index < places.length; index++) await replace(index, CURRENT);
    for (const index of places.keys()) await replace(index, previous(), index === 0 ? 'kill' : 'close');
    // The rest of the second upgrade repeats the first.
    for (const index of isLong ? places.keys() : [0]) await replace(index, CURRENT);
    await load.check();
  }

  describe('on PostgreSQL', () => {
    const server = usePostgres();
    const newSchema = () => ({
      postgres: {
        connectionString: server().url,
        schema: server().newSchema(),
        shards: SHARDS,
        leaseMs: 12_000,
      },
    });

    /** Saves the wait for the end of a lease, which has to be long for a busy machine. */
    const expireLease = (schema: string, { pid }: ReleaseProcess) =>
      server().query(`
        UPDATE ${schema}.members SET expires_at = now() WHERE id IN (SELECT id FROM ${schema}.processes WHERE pid = ${pid})`);

    it('loses and repeats no event in an upgrade, a restart of an old process, a rollback and another upgrade', () => {
      const options = newSchema();
      return rollBackAndForth([options, options], (killed) => expireLease(options.postgres.schema, killed));
    });

    it('rejects the update of a schedule that a worker of the previous release runs, and changes nothing', async () => {
      const options = newSchema();
      const old = await open(previous(), options);
      const client = spawn(CURRENT);
      await client.call('connect', {
        postgres: { ...options.postgres, shards: undefined, leaseMs: undefined },
      });
      await client.call('setSchedule', 's');
      expect(await codeOf(client.call('updateSchedule', { overlaps: true }))).to.equal('SYNOD_UNSUPPORTED');
      await client.call('updateSchedule', { overlaps: false });
      expect(await client.call('describeSchedule')).not.to.have.property('overlaps');

      await old.close();
      await open(CURRENT, options);
      await client.call('updateSchedule', { overlaps: true });
      expect(await client.call('describeSchedule')).to.include({ overlaps: true });
    });

    for (const side of ['worker', 'client'])
      it(`serves every kind of call if the ${side} has the previous release`, async () => {
        const options = newSchema();
        const KEYS = newPath();
        const [ofWorker, ofClient] = side === 'worker' ? [previous(), CURRENT] : [CURRENT, previous()];
        const client = spawn(ofClient);
        const first = await open(ofWorker, options, { KEYS, BROKEN: '1' });
        await client.call('connect', options);
        for (const { begin } of ALL_WORK) await begin(client);
        await client.call('start', 'order', 'bulk');
        const filter = { machine: 'order', idPrefix: 'bulk' };
        expect(await client.call('inBulk', 'pause', filter)).to.include({ paused: 1 });
        expect(await client.call('inBulk', 'count', { isPaused: true })).to.include({ total: 2 });
        expect(await client.call('describe', 'order', 'bulk')).to.include({ isPaused: true });
        expect(await client.call('inBulk', 'resume', filter)).to.include({ resumed: 1 });
        await client.call('control', 'erase', 'order', 'bulk');
        expect(await client.call('queue', 'describe')).to.include({ waiting: 1 });
        await client.call('setSchedule', 's');
        await first.kill();
        await expireLease(options.postgres.schema, first);
        await open(ofClient, options, { KEYS });
        for (const { finish } of ALL_WORK) await finish(client, KEYS);
        expect(await client.call('describeSchedule')).to.not.have.property('blocked');
      });
  });

  describe('on Raft', () => {
    async function newCluster(settings = {}) {
      const members = { 0: await freeAddress(), 1: await freeAddress(), 2: await freeAddress() };
      return [0, 1, 2].map((node) => ({
        dataDir: newPath(),
        replicate: { protocol: 'raft', node, members, settings },
      }));
    }

    it('loses and repeats no event in an upgrade, a restart of an old node, a rollback and another upgrade', async () => {
      await rollBackAndForth(await newCluster());
    });

    it('lets a client of the previous release remove a node that this release has added', async () => {
      // An election would reset the order numbers that are under test.
      const places = await newCluster({ electionTimeoutMs: 4000, quorumTimeoutMs: 8000 });
      const { replicate } = places[0]!;
      const members = { ...replicate.members, 3: await freeAddress() };
      await Promise.all(places.map((options) => open(previous(), options)));
      const place = { dataDir: newPath(), replicate: { ...replicate, node: 3, members, joins: true } };
      const joined = open(previous(), place);
      await using cluster = await connectCluster({ members, onNodeEnded: () => {} });
      await until(() => cluster.nodes.includes(3) && cluster.isUp(3));
      expect(await cluster.addNode()).to.equal(3);
      await joined;
      await spawn(previous()).call('removeNode', members, 3);
      const voters = (await cluster.status()).nodes.filter(({ member }) => member === 'voter');
      expect(voters.map(({ node }) => node)).to.deep.equal([0, 1, 2]);
    });

    it('keeps upgraded followers running when a leader of the previous release rejects an unknown application', async () => {
      // A slow machine must not cause an election, because the old node has to be the one that rejects.
      const places = await newCluster({ electionTimeoutMs: 4000, quorumTimeoutMs: 8000 });
      const [leader, ...followers] = await Promise.all(
        places.map((options, node) => open(node === 0 ? previous() : CURRENT, options)),
      );
      await using cluster = await connectCluster({
        members: places[0]!.replicate.members,
        onNodeEnded: () => {},
      });
      await cluster.transferLeadership(0);
      const store = openKeyValueStore(await cluster.client());
      expect(await codeOf(store.put('a', 'b'))).to.equal('SYNOD_UNKNOWN_APPLICATION');
      await leader!.call('start', 'ledger', 'a');
      await until(() => followers.every(({ warnings }) => warnings.includes('SYNOD_UNKNOWN_APPLICATION')));
      await cluster.settled();
      await leader!.kill();
      expect(await followers[0]!.call('describe', 'ledger', 'a')).to.include({ status: 'active' });
    });
  });

  it('keeps a schedule that the previous release has accepted although it is misread, also through a rollback', async () => {
    const options = { dataDir: newPath() };
    const misread = { cron: '0 0 */31 1 MON', timeZone: 'BST' };
    const old = await open(previous(), options);
    await old.call('setSchedule', 's', misread);
    const { nextAt } = await old.call('describeSchedule');
    await old.close();

    const current = await open(CURRENT, options);
    await current.call('setSchedule', 's', misread);
    expect(await codeOf(current.call('setSchedule', 's', { ...misread, input: 1 }))).to.equal(
      'SYNOD_BAD_OPTION',
    );
    expect(await codeOf(current.call('updateSchedule', { timeZone: 'AST' }))).to.equal('SYNOD_BAD_OPTION');
    await current.call('updateSchedule', { overlaps: true });
    expect(await current.call('describeSchedule'))
      .to.include({ nextAt })
      .and.have.property('misreading');
    expect(current.warnings.splice(0)).to.deep.equal(['SYNOD_CRON_MISREAD']);
    await current.close();

    const again = await open(previous(), options);
    expect(await again.call('describeSchedule')).to.include({ ...misread, nextAt, overlaps: true });
    await again.call('setSchedule', 's');
    expect((await again.call('describeSchedule')).nextAt).not.to.equal(nextAt);
  });

  it('lets the previous release finish the work in a data folder, and in the restore of its backup', async () => {
    const options = { dataDir: newPath() };
    const restored = { dataDir: newPath() };
    const KEYS = newPath();
    const file = newPath();
    const current = await open(CURRENT, options, { KEYS, BROKEN: '1' });
    for (const { begin } of ALL_WORK) await begin(current);
    await current.call('backUp', file);
    await current.kill();
    const attempts = readFileSync(KEYS);
    const old = spawn(previous(), { KEYS });
    await old.call('restore', { file, ...restored });
    for (const place of [options, restored]) {
      writeFileSync(KEYS, attempts);
      await old.call('open', { threads: 1, ...place });
      for (const { finish } of ALL_WORK) await finish(old, KEYS);
      await old.call('close');
    }
    expect(old.warnings).to.not.include('SYNOD_ACTOR_UNREADABLE');
  });

  it('does not pass an operation that the previous release has rejected to a new Raft node', async () => {
    const dataDir = newPath();
    expect(await codeOf(spawn(previous()).call('putRejected', dataDir))).to.equal(
      'SYNOD_UNKNOWN_APPLICATION',
    );
    await using cluster = await createCluster({ protocol: 'raft', nodes: 3, dataDir, application: chatroom });
    await cluster.addNode();
    await cluster.settled();
    for (const node of (await cluster.status()).nodes) expect(node).to.not.have.property('deferred');
  });

  for (const protocol of ['raft', 'paxos'] as const) {
    /** Starts the cluster, and returns its deferred operations once they are on disk. */
    async function run(dataDir: string, others: Application<never>[], settings = {}): Promise<unknown> {
      const application = [chatroom, ...others];
      const options = { dataDir, application, settings, onWarning: () => {} };
      await using cluster = await createCluster({ protocol, nodes: 1, ...options });
      await cluster.settled();
      const { deferred } = (await cluster.status()).nodes[0]!;
      // A backup waits until the state is on disk. The start has already waited for the end of a replay.
      if (deferred !== undefined) await cluster.backUp(newPath());
      return deferred;
    }

    it(`keeps the previous release from skipping deferred operations, until they are replayed: ${protocol}`, async () => {
      const dataDir = newPath();
      const old = spawn(previous());
      await old.call('putUnsaved', protocol, dataDir, true);
      expect(await run(dataDir, [])).to.deep.equal({ kv: 1 });
      const error = await rejectionOf(old.call('readValue', protocol, dataDir));
      expect(error.message).to.include('the header of the replicated state is corrupt');
      expect(await run(dataDir, [kv])).to.equal(undefined);
      expect(await old.call('readValue', protocol, dataDir)).to.equal('blue');
    });

    it(`opens a folder with an operation that the previous release has rejected, and can discard it: ${protocol}`, async () => {
      const dataDir = newPath();
      const old = spawn(previous());
      expect(await codeOf(old.call('putUnsaved', protocol, dataDir, false))).to.equal(
        'SYNOD_UNKNOWN_APPLICATION',
      );
      expect(await run(dataDir, [])).to.deep.equal({ kv: 1 });
      expect(await run(dataDir, [], { discardDeferredUntil: { kv: 100 } })).to.equal(undefined);
      expect(await old.call('readValue', protocol, dataDir)).to.equal('none');
    });
  }
});
