import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { type CodedError, codeOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE, temporaryPaths } from '../harness.ts';

const ALONE = { concurrencyMax: 1 };
const FOREVER = { drainMs: Number.POSITIVE_INFINITY };

/** Opens a system in which the first steps of the jobs named `slow` run until `finish` is called. */
async function open(options: object) {
  const [started, warnings] = [[] as string[], [] as CodedError[]];
  let finish!: () => void;
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const system: ActorSystem = await createActorSystem({
    machines: moduleBeside('./drain-machines', import.meta.url),
    services: { work: (name: string) => started.push(name) && /slow.*first/.test(name) && finished },
    onWarning: (warning) => warning.code === 'SYNOD_ATTEMPTS_ABORTED' && warnings.push(warning),
    threads: 2,
    ...options,
  });
  const start = (id: string, input?: object) => system.start('job', { id, input, ...PATIENT });
  return {
    system,
    start,
    started,
    warnings,
    finish,
    [Symbol.asyncDispose]: () => system.close({ drainMs: 0 }),
  };
}

describe('a drain', () => {
  const [newPath, server] = [temporaryPaths(), usePostgres()];
  const storages = {
    'a folder': () => ({ dataDir: newPath() }),
    PostgreSQL: () => ({
      postgres: { connectionString: server().url, schema: server().newSchema(), shards: 4, ...STEADY_LEASE },
    }),
    Raft: () => ({ dataDir: newPath(), threads: 1, replicate: { protocol: 'raft', nodes: 1 } }),
  };

  for (const [name, storageOf] of Object.entries(storages))
    it(`on ${name} serves calls, takes no further job, and ends with the running step`, async () => {
      const storage = storageOf();
      await using first = await open({ ...storage, ...FOREVER, closeGraceMs: 30_000 });
      await first.start('slow', ALONE);
      await until(() => first.started.length === 1);
      await first.start('queued', ALONE);
      const closed = first.system.close();
      await (await first.start('awaited')).output(PATIENT);
      await first.start('late');
      first.finish();
      await closed;
      expect([first.started, first.warnings]).to.deep.equal([
        ['slow first', 'awaited first', 'awaited second'],
        [],
      ]);

      await using second = await open(storage);
      await until(() => second.started.length === 5);
      expect(second.started).to.have.members([
        'slow second',
        'queued first',
        'queued second',
        'late first',
        'late second',
      ]);
    });

  for (const name of ['a folder', 'PostgreSQL'] as const)
    it(`on ${name} can be cut short, after which the aborted attempts are reported once and counted`, async () => {
      const [storage, ids] = [storages[name](), [...'abcde'].map((letter) => `slow-${letter}`)];
      await using first = await open({ ...storage, closeGraceMs: 4000 });
      for (const id of ids) await first.start(id, id === 'slow-a' ? ALONE : undefined);
      await until(() => first.started.length === ids.length);
      await first.start('queued', ALONE);
      await Promise.all([
        first.system.close(FOREVER),
        first.system.close(),
        first.system.close({ drainMs: 10 }),
      ]);
      expect(first.warnings).to.have.length(1);
      expect(first.warnings[0]!.message).to.match(/^5 running attempts were aborted.*`drainMs`/);

      await using second = await open({ ...storage, listenMetrics: '127.0.0.1:0' });
      second.finish();
      for (const id of [...ids, 'queued']) {
        await second.system.get('job', id).output(PATIENT);
        const { attempts, interruptions } = (await second.system.get('job', id).describe(PATIENT)).steps![0]!;
        expect([attempts, interruptions], id).to.deep.equal([1, id === 'queued' ? undefined : 1]);
      }
      const metrics = async () => (await fetch(`http://${second.system.metricsAddress}/metrics`)).text();
      await until(async () => /retries_total\{.*kind="interruption".*\} 5/.test(await metrics()));
    });

  for (const isQueued of [false, true])
    it(`does not fail a step whose service waits for ${isQueued ? 'a queued job' : 'another function'}`, async () => {
      const [dataDir, seen] = [newPath(), [] as unknown[]];
      const work = async (name: string): Promise<unknown> => {
        if (name === 'inner first') return until(() => seen.push('inner') && seen.includes('closing'));
        if (name !== 'outer first') return undefined;
        const inner = await first.start('inner', isQueued ? ALONE : undefined);
        seen.push('waiting');
        if (isQueued) await until(() => seen.includes('closing'));
        return inner.output(isQueued ? { timeoutMs: 100 } : PATIENT).finally(() => seen.push('ended'));
      };
      await using first = await open({ dataDir, threads: 1, services: { work } });
      const outer = await first.start('outer', { attemptsMax: 1 });
      await until(() => seen.includes('inner') && seen.includes('waiting'));
      await first.system.get('job', 'inner').getSnapshot(PATIENT);
      const closed = first.system.close(FOREVER);
      await first.system.get('job', 'inner').ask({ type: 'any' }, PATIENT);
      seen.push('closing');
      await until(() => seen.includes('ended'));
      await closed;
      await using second = await open({ dataDir, threads: 1 });
      await second.system.get('job', outer.id).output(PATIENT);
      expect(second.started.includes('outer first')).to.equal(isQueued);
    });

  for (const name of ['a folder', 'PostgreSQL'] as const) {
    it(`on ${name} does not wait for a step whose service waits for a held job without a timeout`, async () => {
      const steps: string[] = [];
      const work = async (step: string): Promise<unknown> => {
        steps.push(step);
        await until(() => steps.includes('closing'));
        return (await only.start('inner', ALONE)).output({ timeoutMs: Number.POSITIVE_INFINITY });
      };
      await using only = await open({ ...storages[name](), threads: 1, services: { work } });
      const output = codeOf((await only.start('outer')).output({ timeoutMs: Number.POSITIVE_INFINITY }));
      await until(() => steps.length > 0);
      steps.push('closing');
      await only.system.close(FOREVER);
      expect([await output, steps]).to.deep.equal(['SYNOD_CLOSED', ['outer first', 'closing']]);
      expect(only.warnings).not.to.be.empty;
    });

    it(`on ${name} warns of an attempt that blocks its thread beyond the close`, async () => {
      const input = newPath();
      writeFileSync(input, '');
      await using only = await open({ ...storages[name](), threads: 1, closeGraceMs: 4000 });
      await only.system.start('busy', { id: 'a', input, ...PATIENT });
      await until(() => existsSync(`${input}.starts`));
      await only.system.close({ drainMs: 10 });
      expect(only.warnings[0]?.message).to.include('given up 1 running attempt');
    });
  }

  for (const [name, storageOf] of Object.entries(storages))
    it(`on ${name} continues a function whose earlier output is pending, with its callee, but not under a limit`, async () => {
      await using only = await open(storageOf());
      const output = (await only.system.start('caller', { id: 'slow', ...PATIENT })).output(PATIENT);
      const limited = codeOf((await only.start('slow and limited', ALONE)).output(PATIENT));
      await until(() => only.started.length === 2);
      const closed = only.system.close(FOREVER);
      await only.system.count({}, PATIENT);
      only.finish();
      await Promise.all([output, closed]);
      expect([await limited, only.started.slice(2)]).to.deep.equal(['SYNOD_CLOSED', ['slow second']]);
    });

  for (const [name, storageOf] of Object.entries(storages))
    it(`on ${name} waits for the promises of an awaited function's statechart, but not for a callback`, async () => {
      await using only = await open(storageOf());
      const outputOf = async (input: string) =>
        (await only.system.start('chartCaller', { id: input, input, ...PATIENT })).output({
          timeoutMs: Number.POSITIVE_INFINITY,
        });
      const outputs = Promise.all([outputOf('chart'), codeOf(outputOf('listener'))]);
      await until(() => only.started.length === 2);
      const closed = only.system.close(FOREVER);
      await only.system.count({}, PATIENT);
      only.finish();
      expect(await outputs).to.deep.equal(['finished', 'SYNOD_CLOSED']);
      await closed;
    });

  it('warns of an attempt although its thread never finishes aborting it', async () => {
    await using only = await open({ ...storages.PostgreSQL(), threads: 1, closeGraceMs: 4000 });
    await only.system.start('stubborn', { id: 'a', ...PATIENT });
    await until(() => only.started.length === 1);
    await only.system.close();
    expect(only.warnings.join()).to.include('1 running attempt was aborted');
  });

  it('does not look like a crash if it gives up a blocked thread', async () => {
    const [input, codes] = [newPath(), new Set<string>()];
    const options = {
      dataDir: newPath(),
      threads: 1,
      closeGraceMs: 4000,
      onWarning: ({ code }: CodedError) => codes.add(code),
    };
    writeFileSync(input, '');
    for (let run = 0; run < 3; run++) {
      await using only = await open(options);
      if (run === 0) await only.system.start('busy', { id: 'a', input, ...PATIENT });
      await until(() => existsSync(`${input}.starts`));
      rmSync(`${input}.starts`);
    }
    expect([...codes]).to.deep.equal(['SYNOD_ATTEMPTS_ABORTED']);
  });

  it('waits beyond the lease for a busy thread, and for an awaited function that has moved', async () => {
    const [input, leaseMs] = [newPath(), 4000];
    const storage = { postgres: { ...storages.PostgreSQL().postgres, shards: 1, leaseMs }, threads: 1 };
    writeFileSync(input, '');
    await using first = await open({ ...storage, hungMs: 600_000 });
    await using second = await open({ ...storage, services: { work: () => sleep(1000) } });
    const output = (await first.start('slow')).output(PATIENT);
    await until(() => first.started.length === 1);
    await first.system.start('busy', { id: 'a', input, ...PATIENT });
    await until(() => existsSync(`${input}.starts`));
    const closed = first.system.close(FOREVER);
    // Any other move gives up within this time.
    await sleep(leaseMs + 2000);
    rmSync(input);
    await second.system.get('busy', 'a').output(PATIENT);
    first.finish();
    await Promise.all([output, closed]);
    expect([readFileSync(`${input}.starts`, 'utf8'), first.warnings]).to.deep.equal(['start\n', []]);
  });

  it('lets in-memory functions run to their end, and rejects an invalid option without closing', async () => {
    await using only = await open({ threads: 1, closeGraceMs: 0 });
    expect(await codeOf(only.system.close({ drainMs: -1 }))).to.equal('SYNOD_BAD_OPTION');
    const actor = await only.start('slow');
    const closed = only.system.close(FOREVER);
    await actor.describe(PATIENT);
    only.finish();
    await Promise.all([closed, only.system.close('SIGTERM' as never)]);
    expect(only.started).to.deep.equal(['slow first', 'slow second']);
  });
});
