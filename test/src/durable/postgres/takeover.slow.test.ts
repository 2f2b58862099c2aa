import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import type { PostgresActorSystem } from 'synod';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { linesOf, release, temporaryPaths, untilBalanced } from '../harness.ts';
import { Deployment, idsByShard, MACHINES, type Replica, SHARDS, type System } from './deployment.ts';

const NEXT_MACHINES = moduleBeside('./next-machines', import.meta.url);

/** Keeps asking a counter in each shard, and checks that each event is applied exactly once. */
function startLoad(system: System): { calls(): number; stop(): Promise<void> } {
  let isStopped = false;
  const counts = idsByShard('counter').map(() => 0);
  const loops = Promise.all(
    idsByShard('counter').map(async (id, shard) => {
      const counter = await system.start('counter', { id, ...PATIENT });
      while (!isStopped) {
        const { context } = await counter.ask({ type: 'add' }, PATIENT);
        expect(context.count).to.equal(++counts[shard]!);
        // Leaves CPU time for the processes that are starting.
        await sleep(20);
      }
    }),
  );
  loops.catch(() => {});
  return {
    calls: () => Math.min(...counts),
    async stop() {
      isStopped = true;
      await loops;
    },
  };
}

describe('moving shards between processes on PostgreSQL', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();

  it('continues an event stream in another process when its actor moves', async () => {
    await using deployment = new Deployment(server());
    const options = { emitted: { eventsMax: 10 }, closeGraceMs: 0, threads: 1 };
    const [file, first] = [newPath(), await deployment.open(options)];
    const speaker = await (await deployment.connect()).start('speaker', { id: 's', input: file, ...PATIENT });
    const events = speaker.events();
    const before = (await events.next()).value!;
    await first.close();
    release(file);
    await deployment.open(options);
    const rest = [];
    for await (const { offset, event, run } of events) rest.push([offset, event.type, run === before.run]);
    expect(rest).to.deep.equal([
      [2, 'first', false],
      [3, 'last', false],
    ]);
  });

  it('fails no call in a rolling deploy or its rollback, and moves shards only to the code that joined last', async () => {
    await using deployment = new Deployment(server());
    const { schema } = deployment;
    const replicas = await Promise.all([deployment.spawn(), deployment.spawn()]);
    const caller = await deployment.connect();
    await untilBalanced(caller, 2);
    await server().query(`
      CREATE TABLE ${schema}.acquisitions (owner text);
      CREATE FUNCTION ${schema}.note() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN INSERT INTO ${schema}.acquisitions VALUES (new.owner); RETURN NULL; END $$;
      CREATE TRIGGER note AFTER UPDATE OF run ON ${schema}.shards FOR EACH ROW EXECUTE FUNCTION ${schema}.note()`);
    const load = startLoad(caller);

    for (const machines of [NEXT_MACHINES, MACHINES]) {
      const outdated: Replica[] = replicas.splice(0);
      for (const replica of outdated) {
        replicas.push(await deployment.spawn({ machines }));
        expect(await replica.close()).to.equal(0);
        expect(replica.warnings).to.deep.equal([]);
      }
      await untilBalanced(caller, 2);
      const calls = load.calls();
      await until(() => load.calls() > calls);
      const { rows } = await server().query(`DELETE FROM ${schema}.acquisitions RETURNING owner`);
      expect([...new Set(rows.map(({ owner }) => owner))]).to.have.members(
        await Promise.all(replicas.map(({ joined }) => joined)),
      );
    }
    await load.stop();
    expect(deployment.warnings).to.deep.equal([]);
  });

  it('moves a shard to the latest code as soon as a call needs a machine that only that code has', async () => {
    await using deployment = new Deployment(server());
    await deployment.open();
    const latest = (await deployment.open({ machines: NEXT_MACHINES })) as unknown as PostgresActorSystem<
      typeof import('./next-machines.ts')
    >;
    await Promise.all(
      idsByShard('added').map(async (id) => {
        const added = await latest.start('added', { id, ...PATIENT });
        expect((await added.ask({ type: 'add' }, PATIENT)).context.count).to.equal(1);
      }),
    );
    expect(new Set(await deployment.owners()).size).to.equal(1);
    expect(deployment.warnings).to.deep.equal([]);
  });

  it('returns the shards to outdated code when the latest code has no process left', async () => {
    await using deployment = new Deployment(server());
    const outdated = await deployment.open();
    const latest = await deployment.open({ machines: NEXT_MACHINES });
    await untilBalanced(outdated, 2);
    expect((await outdated.status()).processes.find(({ isSelf }) => isSelf)!.state).to.equal('outdated');
    await latest.close();
    await untilBalanced(outdated, 1);
    expect((await outdated.status()).processes.map(({ state }) => state)).to.deep.equal(['running']);
  });

  it("keeps the other actors answering after SIGKILL, and takes over when the dead process's lease ends", async () => {
    await using deployment = new Deployment(server(), { leaseMs: 3_600_000 });
    const survivor = await deployment.open({ postgres: { ...deployment.postgres, leaseMs: 12_000 } });
    const victim = await deployment.spawn();
    await untilBalanced(survivor, 2);
    const counters = await Promise.all(
      idsByShard('counter').map((id) => survivor.start('counter', { id, ...PATIENT })),
    );
    const [owners, dead] = [await deployment.owners(), await victim.joined];
    await victim.kill();

    const answered: number[] = [];
    const asks = counters.map(async (counter, shard) => {
      const { context } = await counter.ask({ type: 'add' }, PATIENT);
      answered.push(shard);
      return context.count;
    });
    const alive = [...owners.keys()].filter((shard) => owners[shard] !== dead);
    await Promise.all(alive.map((shard) => asks[shard]));
    expect(answered).to.have.members(alive);
    await server().query(`UPDATE ${deployment.schema}.members SET expires_at = now() WHERE id = $1`, [dead]);
    expect(await Promise.all(asks)).to.deep.equal(Array(SHARDS).fill(1));
  });

  it('takes over from a process that is stopped in the middle of its commits, which then rejoins', async () => {
    await using deployment = new Deployment(server());
    const stalled = await deployment.spawn({ postgres: { ...deployment.postgres, leaseMs: 2000 } });
    const survivor = await deployment.open({ postgres: { ...deployment.postgres, leaseMs: 6000 } });
    await untilBalanced(survivor, 2);
    const load = startLoad(survivor);
    await until(() => load.calls() > 5);
    stalled.signal('SIGSTOP');
    await untilBalanced(survivor, 1);
    const calls = load.calls();
    await until(() => load.calls() > calls + 5);
    stalled.signal('SIGCONT');
    await untilBalanced(survivor, 2);
    await load.stop();
    await until(() => stalled.warnings.includes('SYNOD_LEASE_LOST'));
  });

  it('answers no read from a previous owner whose lease seems valid to it', async () => {
    await using deployment = new Deployment(server(), { shards: 1, leaseMs: 3_600_000 });
    const previous = await deployment.open();
    const counter = await previous.start('counter', { id: 'a', ...PATIENT });
    await counter.ask({ type: 'add' }, PATIENT);
    // Without its row, the previous owner is not notified of the next process.
    await server().query(`DELETE FROM ${deployment.schema}.members`);
    const next = await deployment.open();
    await next.get('counter', 'a').ask({ type: 'add' }, PATIENT);
    expect((await counter.getSnapshot(PATIENT)).context.count).to.equal(2);
  });

  it('runs the cleanups of the actors that move, and resumes them with the same idempotency keys', async () => {
    await using deployment = new Deployment(server());
    const first = await deployment.open({ closeGraceMs: 2000 });
    const files = idsByShard('tenant').map(() => newPath());
    await Promise.all(
      idsByShard('tenant').map((id, shard) =>
        first.start('tenant', { id, input: { file: files[shard]! }, ...PATIENT }),
      ),
    );
    await until(() => files.every((file) => linesOf(file).length === 2));
    const before = await deployment.owners();
    await deployment.open({ closeGraceMs: 2000 });
    await untilBalanced(first, 2);
    const after = await deployment.owners();
    for (const [shard, file] of files.entries()) {
      const [key] = linesOf(file).filter((line) => line.startsWith('key '));
      const moved = before[shard] === after[shard] ? [] : ['aborted', 'unlocking', 'unlocked', key, 'locked'];
      await until(() => linesOf(file).length >= 2 + moved.length);
      expect(linesOf(file).slice(2)).to.have.members(moved);
    }
  });

  it('resumes busy actors whose states exceed the size of one commit', async () => {
    // Without a grace period, a busy process may close before it has freed its shards.
    await using deployment = new Deployment(server(), { shards: 2, schema: 'with-hyphen', leaseMs: 6000 });
    const input = { file: newPath(), bytes: 100_000 };
    const first = await deployment.open({ closeGraceMs: 0 });
    const uploads = await Promise.all(
      Array.from({ length: 300 }, (_, id) => first.start('upload', { id: String(id), input, ...PATIENT })),
    );
    await Promise.all(uploads.map((upload) => upload.getSnapshot(PATIENT)));
    const waiting = codeOf(uploads[0]!.output(PATIENT));
    await first.close();
    expect(await waiting).to.equal('SYNOD_CLOSED');
    release(input.file);
    const next = await deployment.open();
    await until(() => linesOf(input.file).length >= uploads.length);
    await until(async () => (await next.count({ status: 'done' }, PATIENT)).total === uploads.length);
  });

  it('names the missing owner when a call times out, and applies the call once a process has joined', async () => {
    await using deployment = new Deployment(server());
    await (await deployment.open()).close();
    const caller = await deployment.connect();
    const { code, message } = await rejectionOf(caller.start('counter', { id: 'a', timeoutMs: 50 }));
    expect(code).to.equal('SYNOD_TIMEOUT');
    expect(message).to.include('no process runs shard');
    const starting = caller.start('counter', { id: 'b', input: { from: 7 }, ...PATIENT });
    await deployment.open();
    expect((await (await starting).getSnapshot(PATIENT)).context.count).to.equal(7);
  });
});
