import { createHash } from 'node:crypto';
import { appendFileSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createActorSystem, createCluster, kv, openActors, openKeyValueStore } from 'synod';
import { openStoredActors } from '../../../../src/durable/stored/stored-actors.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { unpackFolder } from '../../../packed-folder.ts';
import { PATIENT } from '../../../timeouts.ts';
import { counters } from '../../durable/counters.ts';
import { Workplace } from '../synod-process.ts';

type Previous = typeof import('../../durable/upgrades/previous-machines.ts');

const moduleOf = (name: string) => moduleBeside(`../../durable/upgrades/${name}`, import.meta.url);

function check(workplace: Workplace, machines: string, data: string, ...options: string[]) {
  return workplace.run([
    'actors',
    'check',
    '--machines',
    fileURLToPath(moduleOf(machines)),
    '--data',
    data,
    ...options,
  ]);
}

function contentOf(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => {
    const path = join(folder, name);
    const stats = statSync(path);
    return `${name} ${stats.mtimeMs} ${stats.isFile() && createHash('sha1').update(readFileSync(path)).digest('hex')}`;
  });
}

describe('synod actors check', () => {
  it('rejects a config with an integer that would be rounded', async () => {
    using workplace = new Workplace();
    const config = join(workplace.path, 'config.json');
    writeFileSync(config, '{"tenant": 9007199254740993}');
    const { status, stderr } = await check(workplace, 'changed-machines', workplace.path, '--config', config);
    expect([status, stderr.includes('would round the integer')]).to.deep.equal([2, true]);
  });

  it('warns about the same exports as a running system, and fails for a mistyped migration', async () => {
    using workplace = new Workplace();
    const [machines, dataDir] = [join(workplace.path, 'machines.mjs'), join(workplace.path, 'data')];
    writeFileSync(
      machines,
      `import { createMachine } from '${import.meta.resolve('xstate')}';
      export const door = createMachine({});
      export const queues = { mail: { concurrency: 1 } };`,
    );
    const codes: string[] = [];
    {
      await using system = await createActorSystem({
        machines,
        dataDir,
        threads: 1,
        onWarning: ({ code }) => void codes.push(code),
      });
      await (await system.start('door', { id: 'a', ...PATIENT })).getSnapshot(PATIENT);
    }
    expect(codes).to.deep.equal(['SYNOD_BAD_QUEUES']);
    const { status, stderr } = await workplace.run([
      'actors',
      'check',
      '--machines',
      machines,
      '--data',
      dataDir,
    ]);
    expect([status, stderr.match(/SYNOD_\w+/g)]).to.deep.equal([0, codes]);
    appendFileSync(machines, 'export const migrations = { dor: (snapshot) => snapshot };');
    const mistyped = await workplace.run(['actors', 'check', '--machines', machines, '--data', dataDir]);
    expect([mistyped.status, mistyped.stderr.includes("no machine 'dor'")]).to.deep.equal([2, true]);
  });

  it('fails for the jobs whose code names an invalid queue, but not for a renamed one', async () => {
    using workplace = new Workplace();
    const dataDir = join(workplace.path, 'data');
    const write = (name: string, queue: string, concurrencyMax: unknown): string => {
      const file = join(workplace.path, `${name}.mjs`);
      writeFileSync(
        file,
        `import { createMachine, fromPromise } from '${import.meta.resolve('xstate')}';
        import { fromSteps, withRetry } from '${import.meta.resolve('synod/actor')}';
        const queue = '${queue}';
        export const job = fromSteps(({ step }) => step('send', () => {}, { queue }));
        export const chart = createMachine({ invoke: { id: 'send', src: withRetry(fromPromise(async () => {}), { queue }) } });
        export const queues = { [queue]: ${JSON.stringify({ concurrencyMax })} };`,
      );
      return file;
    };
    {
      await using system = await createActorSystem({
        machines: write('first', 'mail', 5),
        dataDir,
        threads: 1,
      });
      await system.queue('mail').pause(PATIENT);
      for (const machine of ['job', 'chart'])
        await (await system.start(machine, { id: 'a', ...PATIENT })).getSnapshot(PATIENT);
    }
    const check = (machines: string) =>
      workplace.run(['actors', 'check', '--machines', machines, '--data', dataDir]);
    const { status, stdout } = await check(write('invalid', 'mail', '5'));
    expect([status, stdout.match(/waits in the queue 'mail'/g)?.length]).to.deep.equal([1, 2]);
    expect((await check(write('renamed', 'email', 5))).status).to.equal(0);
  });

  it('lists stranded and migrated actors with inert ids, and changes nothing', async () => {
    using workplace = new Workplace();
    const dataDir = join(workplace.path, 'data');
    {
      await using system = await createActorSystem<Previous>({
        machines: moduleOf('previous-machines'),
        dataDir,
        threads: 2,
      });
      const actors = await Promise.all([
        system.start('ticket', { id: 't' }),
        system.start('scarf', { id: 's' }),
        ...['\x1b[2J\n\x9b', 'b', 'c', 'd', 'e', 'f'].map((id) => system.start('coat', { id })),
        system.start('hat', { id: '\x1b[2J\n\x9b' }),
      ]);
      for (const actor of actors) await actor.getSnapshot(PATIENT);
      const inUse = await check(workplace, 'changed-machines', dataDir);
      expect([inUse.status, inUse.stdout]).to.deep.equal([2, '']);
      expect(inUse.stderr).to.include('SYNOD_FOLDER_IN_USE');
    }
    const before = contentOf(dataDir);
    const { status, stdout } = await check(workplace, 'changed-machines', dataDir);
    expect(status).to.equal(1);
    expect(stdout)
      .to.include('coat: 6 actors in state "hung", from version 1 to 2')
      .and.include('and 1 more')
      .and.include('ids: "\\u001b[2J\\n\\u009b"')
      .and.include("the module exports no machine 'scarf'")
      .and.match(/ticket: 1 actor\n.*migration/)
      .and.include('9 actors checked: 8 stranded, 1 changed, 0 unchanged');
    expect([contentOf(dataDir), workplace.leftBehind]).to.deep.equal([before, []]);
  });

  for (const name of ['durable', 'raft'])
    it(`reads a ${name} folder that a killed process of an earlier release left`, async () => {
      using workplace = new Workplace();
      const dataDir = join(workplace.path, 'data');
      unpackFolder(new URL(`test/src/durable/upgrades/released-data/${name}.br`, ROOT), dataDir);
      const before = contentOf(dataDir);
      const { status, stdout } = await check(workplace, 'released-data-machines', dataDir, '--json');
      const { actors, causes } = JSON.parse(stdout);
      expect([status, causes, contentOf(dataDir)]).to.deep.equal([0, [], before]);
      expect(actors).to.be.above(10);
    });

  it('rejects a folder without actors', async () => {
    using workplace = new Workplace();
    const { status, stderr } = await check(workplace, 'changed-machines', workplace.path);
    expect(status).to.equal(2);
    expect(stderr).to.include('the data folder of an actor system');
  });
});

describe('the stored actors of a replicated folder', () => {
  for (const protocol of ['raft', 'paxos'] as const)
    it(`include those that are only in the ${protocol} log`, async () => {
      using workplace = new Workplace();
      const dataDir = join(workplace.path, 'data');
      await using system = await createActorSystem<Previous>({
        machines: moduleOf('previous-machines'),
        dataDir,
        replicate: { protocol, nodes: 1 },
      });
      await (await system.start('coat', { id: 'a' })).getSnapshot(PATIENT);
      await system.cluster.crash(0);
      await system[Symbol.asyncDispose]();
      await using stored = await openStoredActors(dataDir);
      expect(stored.shards.flatMap((shard) => [...shard.keys()])).to.deep.equal([['coat', 'a']]);
    });

  it('are found among the unsaved operations of other applications', async () => {
    using workplace = new Workplace();
    const dataDir = join(workplace.path, 'data');
    {
      const options = { application: [kv, counters], dataDir, settings: { writeBehindMs: 1e9 } };
      await using cluster = await createCluster({ protocol: 'raft', nodes: 1, ...options });
      const client = await cluster.client();
      await openKeyValueStore(client).put('colour', 'blue');
      await openActors(client, counters).start({ id: 'a', input: { from: 5 } });
      await cluster.crash(0);
    }
    await using stored = await openStoredActors(dataDir, { applications: [counters.name] });
    expect(stored.shards.flatMap((shard) => [...shard.keys()].map(([, id]) => id))).to.deep.equal(['a']);
  });

  it('are found among deferred operations', async () => {
    using workplace = new Workplace();
    const dataDir = join(workplace.path, 'data');
    const options = { protocol: 'raft', nodes: 1, dataDir, onWarning: () => {} } as const;
    {
      const settings = { writeBehindMs: 1e9 };
      await using cluster = await createCluster({ ...options, application: counters, settings });
      await openActors(await cluster.client(), counters).start({ id: 'a', input: { from: 5 } });
      await cluster.crash(0);
    }
    {
      await using cluster = await createCluster({ ...options, application: kv });
      // A backup waits until the state is on disk.
      await cluster.backUp(join(workplace.path, 'backup'));
    }
    await using stored = await openStoredActors(dataDir, { applications: [counters.name] });
    expect(stored.shards.flatMap((shard) => [...shard.keys()].map(([, id]) => id))).to.deep.equal(['a']);
  });
});
