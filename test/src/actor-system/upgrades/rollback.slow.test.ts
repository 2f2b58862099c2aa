import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { readCheckedJson, writeCheckedJson } from '../../../../actors/storage/folder/checked-json.ts';
import { placeAmong } from '../../../../machines/actor-system/messages/placement.ts';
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
  WITHOUT_FEATURES,
} from './releases.ts';

const END = { type: 'end' };
const PENDING = 'SYNOD_UPGRADE_PENDING';
const SHARDS = 4;
const IDS = ['a', 'b', 'c'];
/** The pause of a sender grows by this much with each event of a stage, so that a slow machine accumulates few more. */
const PAUSE_MS = 25;

/** Sends numbered events to statecharts and functions through whichever processes are up, and checks them in the end. */
class Load {
  readonly processes = new Set<ReleaseProcess>();
  readonly #lanes = ['ledger', 'collector'].flatMap((machine) =>
    IDS.map((id) => ({ machine, id, acknowledged: [] as number[], unknown: new Set<number>() })),
  );
  readonly #waiting: (readonly [machine: string, id: string])[] = [];
  readonly #errors: CodedError[] = [];
  #senders: Promise<void>[] = [];
  #isStopped = false;
  #turn = 0;
  #sentInStage = 0;

  async start(): Promise<void> {
    await Promise.all(this.#lanes.map(({ machine, id }) => this.#next.call('start', machine, id)));
    this.#senders = this.#lanes.map(async ({ machine, id, acknowledged, unknown }) => {
      for (
        let number = 0;
        !this.#isStopped;
        number++, await sleep((PAUSE_MS * ++this.#sentInStage) / this.#lanes.length)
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
    const counts = this.#lanes.map(({ acknowledged }) => acknowledged.length);
    const started = ['order', 'approval'].flatMap((machine) =>
      IDS.map(() => [machine, `${this.#turn++}`] as const),
    );
    await Promise.all(started.map(([machine, id]) => this.#next.call('start', machine, id)));
    const earlier = this.#waiting.splice(0);
    await this.#end(earlier.filter((_, index) => index % 2 === 0));
    this.#waiting.push(...earlier.filter((_, index) => index % 2 === 1), ...started);
    await until(() =>
      this.#lanes.every(({ acknowledged }, lane) => acknowledged.length >= counts[lane]! + 3),
    );
  }

  async check(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#senders);
    expect(this.#errors).to.deep.equal([]);
    await this.#end(this.#waiting);
    for (const { machine, id, acknowledged, unknown } of this.#lanes) {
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

describe(`this release beside ${PREVIOUS} and ${WITHOUT_FEATURES}`, () => {
  const previous = useRelease(PREVIOUS);
  const oldest = useRelease(WITHOUT_FEATURES);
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

  async function expectRejection(options: object, code: string, format = 11): Promise<void> {
    const error = await rejectionOf(open(oldest(), options));
    expect(error.code).to.equal(code);
    expect(error.message).to.match(new RegExp(`(format is|has version) ${format}`));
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

  /** Starts a function that calls `patched`, and checks that it waits and still accepts an event. */
  async function startWaiting(current: ReleaseProcess, id: string, all = [current]): Promise<void> {
    await current.call('start', 'patching', id);
    await until(() => all.some(({ warnings }) => warnings.includes(PENDING)));
    await current.call('send', 'patching', id, END);
    expect(await current.call('state', 'patching', id)).to.not.equal('done');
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

    it('lets the previous release repeat the steps that have outlived a move, and then discards their records', async () => {
      const [options, KEYS, ids] = [newSchema(), newPath(), [...'12345678']];
      const starts = () => (existsSync(KEYS) ? readFileSync(KEYS, 'utf8') : '').match(/^start .*/gm) ?? [];
      const query = `SELECT 1 FROM ${options.postgres.schema}.records WHERE position('remote'::bytea IN key) > 0`;
      const untilRecords = (count: number) =>
        until(async () => (await server().query(query)).rows.length === count);
      const first = await open(CURRENT, { ...options, drainMs: 600_000 }, { KEYS, BROKEN: '1' });
      for (const id of ids) await first.call('start', 'lengthy', id);
      await until(() => starts().length === ids.length);
      const second = await open(CURRENT, options, { KEYS });
      const closed = first.close();
      await untilRecords(ids.length);
      const old = await open(previous(), options, { KEYS });
      await Promise.all([second.close(), closed]);
      for (const id of ids) expect(await old.call('output', 'lengthy', id)).to.equal(old.pid);
      await Promise.all([old.close(), open(CURRENT, options, { KEYS })]);
      await untilRecords(0);
      expect([starts().length, new Set(starts()).size]).to.deep.equal([2 * ids.length, ids.length]);
    });

    it('stores an answer of patched only once the old process has no lease, and then keeps that release out', async () => {
      const options = newSchema();
      const { schema } = options.postgres;
      const shardsOf = async ({ pid }: ReleaseProcess): Promise<number[] | undefined> =>
        (await server().query(`SELECT shards FROM ${schema}.processes WHERE pid = ${pid}`)).rows[0]?.shards;
      // The old process must keep its lease until it is stopped, even on a busy machine.
      const old = await open(oldest(), { postgres: { ...options.postgres, leaseMs: 60_000 } });
      const current = await open(CURRENT, options);
      await until(async () => (await shardsOf(current))?.length === SHARDS / 2);
      const [shard] = (await shardsOf(current))!;
      let id = 0;
      while (placeAmong(['patching', `${id}`], SHARDS) !== shard) id++;
      await startWaiting(current, `${id}`);
      expect((await server().query(`SELECT version FROM ${schema}.settings`)).rows).to.deep.equal([
        { version: 4 },
      ]);

      old.signal('SIGSTOP');
      await until(async () => {
        // A renewal may still have been on its way.
        await expireLease(schema, old);
        return (await shardsOf(current))?.length === SHARDS;
      });
      expect(await current.call('output', 'patching', `${id}`)).to.equal('patched');
      old.signal('SIGCONT');
      await until(() => old.warnings.includes('SYNOD_POSTGRES_SCHEMA'));
      expect(await shardsOf(old)).to.equal(undefined);
      await expectRejection(options, 'SYNOD_POSTGRES_SCHEMA');

      const [file, restored] = [newPath(), newSchema()];
      await current.call('backUp', file);
      await current.call('restore', { file, ...restored });
      await expectRejection(restored, 'SYNOD_POSTGRES_SCHEMA');
      expect(await (await open(CURRENT, restored)).call('output', 'patching', `${id}`)).to.equal('patched');
    });

    it('enqueues beside the previous release, holds declared queues back until it has exited, and then keeps it out', async () => {
      const options = newSchema();
      const oldClient = spawn(previous());
      const old = await open(previous(), options);
      const [current] = await Promise.all([
        open(CURRENT, options, { HAS_QUEUES: '1' }),
        oldClient.call('connect', options),
      ]);
      for (const id of 'abcd') await current.call('enqueue', 'queued', id);
      for (const id of 'abcd') expect(await current.call('output', 'queued', id)).to.equal('served');
      for (const method of ['pause', 'describe'] as const)
        expect(await codeOf(current.call('queue', method))).to.equal('SYNOD_UNSUPPORTED');
      expect(old.warnings).to.deep.equal([]);
      await old.close();
      for (const machine of ['declared', 'declaring']) {
        await current.call('start', machine, 'a');
        await until(async () => Object(await current.call('describe', machine, 'a')).isStranded);
      }
      await until(() => current.warnings.includes(PENDING));
      // The stored step has the job's place.
      expect(await current.call('describe', 'declared', 'a')).to.nested.include({
        'steps[0].phase': 'waiting',
      });
      await oldClient.close();
      for (const machine of ['declared', 'declaring'])
        expect(await current.call('output', machine, 'a')).to.equal('served');
      expect((await rejectionOf(open(previous(), options))).message).to.include('has version 14');
    });

    it('rejects a cancellation, and holds calls and queues back, until the old processes have exited', async () => {
      const options = newSchema();
      const patient = { postgres: { ...options.postgres, leaseMs: 60_000 } };
      const [oldClient, client] = [spawn(oldest()), spawn(CURRENT)];
      const old = await open(oldest(), patient);
      await Promise.all([oldClient.call('connect', patient), client.call('connect', patient)]);
      const current = await open(CURRENT, options);
      const shardsOf = async (): Promise<number[]> =>
        (
          await server().query(
            `SELECT shards FROM ${options.postgres.schema}.processes WHERE pid = ${current.pid}`,
          )
        ).rows[0]?.shards ?? [];
      await until(async () => (await shardsOf()).length === SHARDS / 2);
      const shards = await shardsOf();
      const idOf = (machine: string, isOwn = true): string =>
        [...'abcdefghijklmnopqrstuvwxyz'].find(
          (id) => shards.includes(placeAmong([machine, id], SHARDS)) === isOwn,
        )!;
      for (const id of [idOf('collector'), idOf('collector', false)]) {
        await current.call('start', 'collector', id);
        expect(await codeOf(current.call('cancel', 'collector', id))).to.equal('SYNOD_UNSUPPORTED');
      }
      for (const [index, machine] of ['calling', 'queued'].entries()) {
        await current.call('start', machine, idOf(machine));
        await until(() => current.warnings.filter((code) => code === PENDING).length > index);
      }
      await old.close();
      await until(async () => (await shardsOf()).length === SHARDS);
      expect(await codeOf(client.call('cancel', 'collector', idOf('collector')))).to.equal(
        'SYNOD_UNSUPPORTED',
      );
      await oldClient.close();
      for (const machine of ['calling', 'queued'])
        expect(await current.call('output', machine, idOf(machine))).to.equal('served');
      await current.call('cancel', 'collector', idOf('collector', false));
      expect(await current.call('state', 'collector', idOf('collector', false))).to.equal('cancelled');
      await expectRejection(options, 'SYNOD_POSTGRES_SCHEMA', 12);
    });
  });

  describe('on Raft', () => {
    async function newCluster() {
      const members = { 0: await freeAddress(), 1: await freeAddress(), 2: await freeAddress() };
      return [0, 1, 2].map((node) => ({
        dataDir: newPath(),
        replicate: { protocol: 'raft', node, members },
      }));
    }

    it('loses and repeats no event in an upgrade, a restart of an old node, a rollback and another upgrade', async () => {
      await rollBackAndForth(await newCluster());
    });

    it('stores an answer of patched only once the last node is upgraded, and then keeps the old release out', async () => {
      const places = await newCluster();
      // The old node must not become the leader, which would run the function without `patched`.
      const settings = { electionTimeoutMs: 600_000, quorumTimeoutMs: 1_200_000 };
      const follower = { ...places[2], replicate: { ...places[2]!.replicate, settings } };
      const [first, second, old] = await Promise.all([
        open(CURRENT, places[0]!),
        open(CURRENT, places[1]!),
        open(oldest(), follower),
      ]);
      await startWaiting(first, 'a', [first, second]);
      await old.close();
      const third = await open(CURRENT, places[2]!);
      expect(await first.call('output', 'patching', 'a')).to.equal('patched');
      const file = newPath();
      await first.call('backUp', file);
      const nodes = [first, second, third];
      for (const node of nodes)
        await until(() => node.call('hasLocally', 'patching', 'a', nodes.indexOf(node)));
      await Promise.all(nodes.map((node) => node.kill()));
      await Promise.all(places.map((options) => expectRejection(options, 'SYNOD_WRONG_FOLDER')));
      const restoring = spawn(oldest()).call('restore', { file, dataDir: newPath() });
      expect(await codeOf(restoring)).to.equal('SYNOD_BAD_BACKUP');
    });
  });

  describe('on a data folder', () => {
    for (const direction of ['an upgrade', 'a rollback'])
      it(`continues steps in every state with their keys after ${direction}`, async () => {
        const [from, to] = direction === 'an upgrade' ? [previous(), CURRENT] : [CURRENT, previous()];
        const [options, KEYS] = [{ dataDir: newPath() }, newPath()];
        const first = await open(from, options, { KEYS, BROKEN: '1' });
        const has = (id: string, text: string) =>
          until(async () => JSON.stringify(await first.call('describe', 'everything', id)).includes(text));
        for (const id of ['waiting', 'cancelled', 'failed']) await first.call('start', 'everything', id);
        for (const id of ['waiting', 'cancelled']) await has(id, '"name":"end"');
        await first.call('cancel', 'everything', 'cancelled');
        await has('cancelled', '"outcome"');
        await has('failed', '"failedEvent"');
        await first.kill();

        const second = await open(to, options, { KEYS });
        await second.call('retry', 'fragile', 'failed');
        await second.call('retry', 'everything', 'failed');
        for (const id of ['waiting', 'failed']) {
          for (const machine of ['approval', 'everything']) await second.call('send', machine, id, END);
          expect(await second.call('output', 'everything', id)).to.equal('done');
        }
        expect(await second.call('output', 'everything', 'cancelled')).to.equal('cleaned up');
        const attempts = readFileSync(KEYS, 'utf8').trim().split('\n');
        const steps = attempts.map((line) => line.split(' ')[0]!);
        expect(new Set(attempts).size, 'keys').to.equal(new Set(steps).size);
        const once = steps.filter((step) => /done|handled|cancelled.(running|queued)/.test(step));
        expect(once)
          .to.have.length(7)
          .and.to.deep.equal([...new Set(once)]);
        expect(second.warnings).to.not.include('SYNOD_ACTOR_UNREADABLE');
      });

    it('hands back a run whose undeclared step is still running, and its backup', async () => {
      const [options, file] = [{ dataDir: newPath(), closeGraceMs: 0 }, newPath()];
      const first = await open(CURRENT, options);
      await first.call('start', 'race', 'a');
      await until(async () => (await first.call('steps', 'race', 'a')).includes('end running'));
      await first.call('send', 'race', 'a', { type: 'cancel' });
      await until(async () => (await first.call('steps', 'race', 'a')).includes('cancel done'));
      await first.close();
      const second = await open(CURRENT, options, { SCREENING: 'hangs' });
      // The text of the function has not changed, so only a call loads the actor.
      await second.call('state', 'race', 'a');
      await until(async () => (await second.call('steps', 'race', 'a')).includes('screen running'));
      await second.call('backUp', file);
      await second.close();
      const old = await open(oldest(), options, { SCREENING: 'ends' });
      await old.call('send', 'race', 'a', END);
      expect(await old.call('output', 'race', 'a')).to.equal('paid');
      await old.call('restore', { file, dataDir: newPath() });
    });

    it('keeps the old release out after an answer of patched, also from a backup and from its restored folder', async () => {
      const [options, restored, file] = [{ dataDir: newPath() }, { dataDir: newPath() }, newPath()];
      const current = await open(CURRENT, options);
      await current.call('start', 'patching', 'a');
      await current.call('send', 'patching', 'a', END);
      expect(await current.call('output', 'patching', 'a')).to.equal('patched');
      await current.call('backUp', file);
      await current.call('restore', { file, ...restored });
      await current.kill();
      const [{ code, message }] = await Promise.all([
        rejectionOf(spawn(oldest()).call('restore', { file, dataDir: newPath() })),
        expectRejection(options, 'SYNOD_WRONG_FOLDER'),
        expectRejection(restored, 'SYNOD_WRONG_FOLDER'),
      ]);
      expect([code, message.includes('format 11')]).to.deep.equal(['SYNOD_BAD_BACKUP', true]);
      expect(await (await open(CURRENT, options)).call('output', 'patching', 'a')).to.equal('patched');

      // This is the state of a replica that has run the old release while it received the data.
      const cluster = join(restored.dataDir, 'cluster.json');
      writeCheckedJson(cluster, { ...readCheckedJson(cluster)!.content, formatVersion: 8 });
      const old = spawn(oldest());
      // The shard may fail before or after the system has opened.
      old.call('open', restored).catch(({ code }) => old.warnings.push(code));
      await until(() => old.warnings.includes('SYNOD_ROLE_FAILED'));
    });
  });
});
