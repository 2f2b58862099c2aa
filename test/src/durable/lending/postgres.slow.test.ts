import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { openInspector } from 'synod/inspector';
import { queuesCommand } from '../../../../src/cli/commands/queues-command.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { runActors } from '../../cli/actors/shop.ts';
import { openPage, region, shows, startBrowser } from '../../tools/inspector/browser.ts';
import { temporaryPaths } from '../harness.ts';
import { Deployment } from '../postgres/deployment.ts';
import type { Input } from './machines.ts';

const machines = moduleBeside('./machines', import.meta.url);
const limits = (video: number, mail = 0) => ({
  perProcess: { video: { concurrencyMax: video }, mail: { concurrencyMax: mail } },
});
const linesOf = (log: string): string[] =>
  existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1) : [];

async function run(web: ActorSystem, machine: string, count: number, input: Input): Promise<unknown[]> {
  const jobs = await web.enqueue(machine, Array(count).fill({ input }), PATIENT);
  return Promise.all(jobs.map((job) => job.output(PATIENT)));
}

describe('workers in real processes', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();
  const connect = async (deployment: Deployment) =>
    (await deployment.connect({ machines })) as unknown as ActorSystem;

  it('run three long jobs concurrently with a limit of 1 each, and share jobs by their limits', async () => {
    await using deployment = new Deployment(server());
    const [small, ...others] = await Promise.all(
      [0, 1, 2].map(() => deployment.spawn({ machines, threads: 1 })),
    );
    const web = await connect(deployment);
    for (let batch = 0; batch < 10; batch++) {
      const input = { log: newPath(), gate: newPath() };
      const outputs = run(web, 'video', 3, input);
      await until(() => linesOf(input.log).length === 3);
      writeFileSync(input.gate, '');
      expect(new Set(await outputs).size).to.equal(3);
    }

    await Promise.all([
      deployment.spawn({ machines, threads: 1, ...limits(8) }),
      ...others.map((other) => other.close()),
    ]);
    const pids = await run(web, 'video', 90, { log: newPath(), ms: 1000 });
    expect(pids.filter((pid) => pid === small!.pid).length).to.be.within(7, 16);
    expect(small!.warnings).to.deep.equal([]);
  });

  it('run each job once, on its kind, while deploys stop after either kind', async () => {
    await using deployment = new Deployment(server());
    const kinds = ['video', 'mail'] as const;
    const pids = { video: [] as number[], mail: [] as number[] };
    const log = newPath();
    const spawn = async (kind: (typeof kinds)[number], module = './machines') => {
      const own = kind === 'video' ? limits(2, 0) : limits(0, 2);
      const worker = await deployment.spawn({
        machines: moduleBeside(module, import.meta.url),
        threads: 1,
        drainMs: 120_000,
        ...own,
      });
      pids[kind].push(worker.pid);
      return worker;
    };
    const workers = { video: await spawn('video'), mail: await spawn('mail') };
    const web = await connect(deployment);
    let count = 0;
    const runBoth = (input: Input) =>
      Promise.all(
        kinds.map(async (kind) => {
          count += 8;
          const outputs = await run(web, kind, 8, input);
          expect(pids[kind]).to.include.members(outputs);
        }),
      );
    for (const [kind, module] of [
      ['video', './next-machines'],
      ['mail', './next-machines'],
      ['mail', './machines'],
    ] as const) {
      const gate = newPath();
      const old = workers[kind];
      const during = runBoth({ log, gate });
      await until(() => linesOf(log).length === count - 12);
      workers[kind] = await spawn(kind, module);
      const closed = old.close();
      await until(async () => !(await deployment.owners()).includes(await old.joined));
      writeFileSync(gate, '');
      await Promise.all([during, closed]);
      await runBoth({ log });
      expect(old.warnings).to.deep.equal([]);
    }
    expect(linesOf(log)).to.have.length(count);
  });

  it('run the jobs of a worker whose thread is blocked', async () => {
    await using deployment = new Deployment(server(), { shards: 1 });
    const system = (await deployment.open({
      machines,
      threads: 1,
      hungMs: 600_000,
    })) as unknown as ActorSystem;
    await deployment.open({ machines, threads: 1 });
    const input = { does: 'blocks', log: newPath(), gate: newPath() };
    const blocking = run(system, 'rogue', 1, input);
    await until(() => linesOf(input.log).length === 1);
    const others = run(system, 'video', 20, { log: input.log });
    await until(() => linesOf(input.log).length === 21).finally(() => writeFileSync(input.gate, ''));
    await Promise.all([blocking, others]);
  });

  it('fail a borrowed job that throws outside of its promise, hangs or ends its thread three times, but not its neighbour', async () => {
    await using deployment = new Deployment(server(), { shards: 1 });
    const system = (await deployment.open({ machines, threads: 1, ...limits(0) })) as unknown as ActorSystem;
    await deployment.open({ machines, threads: 1, hungMs: 3000, ...limits(2) });
    const log = newPath();
    const gate = newPath();
    const neighbour = run(system, 'video', 1, { log: newPath(), gate });
    for (const [does, cause] of [
      ['rejects', /stray/],
      ['blocks', /POISONOUS/],
      ['exits', /POISONOUS/],
    ] as const) {
      const rogue = await system.start('rogue', { id: does, input: { does, log, gate }, ...PATIENT });
      const { code, message } = Object((await rejectionOf(rogue.output(PATIENT))).cause);
      expect(`${code} ${message}`).to.match(cause);
    }
    expect(linesOf(log)).to.deep.equal(['rejects', 'blocks', 'exits', 'exits', 'exits']);
    writeFileSync(gate, '');
    await system.get('rogue', 'blocks').retry(PATIENT);
    await Promise.all([neighbour, system.get('rogue', 'blocks').output(PATIENT)]);
  });

  it("appear in the console and on the command line, and use the borrower's services", async function () {
    await using browser = await startBrowser(this);
    await using deployment = new Deployment(server(), { shards: 1 });
    const system = (await deployment.open({ machines, threads: 1, ...limits(0) })) as unknown as ActorSystem;
    await using inspector = await openInspector(system);
    const command = (...args: string[]) =>
      runActors([...args, '--url', inspector.url], { command: queuesCommand });
    const lookUp = await system.start('lookUp', { id: 'l-1', ...PATIENT });
    const { page, faults } = await openPage(browser, inspector.url);
    await page.getByRole('link', { name: 'Queues' }).click();
    await page.getByRole('link', { name: 'video', exact: true }).click();
    await shows(page, "1 job in the queue 'video' cannot start. No worker takes");
    expect((await command('list')).stderr).to.include('No worker takes');

    await deployment.open({ machines, threads: 1, ...limits(3), services: { gpu: { name: () => 'large' } } });
    expect(await lookUp.output(PATIENT)).to.equal('large');
    const gate = newPath();
    await system.start('video', { id: 'v-1', input: { log: newPath(), gate }, ...PATIENT });
    await region(page, 'Workers')
      .getByRole('row', { name: `pid ${process.pid} 1 3` })
      .waitFor();
    await shows(region(page, 'Running jobs'), `pid ${process.pid}`);
    expect((await command('workers', 'video')).stdout)
      .to.match(/ 0 +0$/m)
      .and.match(/ 1 +3$/m);
    await page.getByRole('link', { name: 'v-1' }).click();
    await page.locator('button.step-row').click();
    await shows(region(page, 'Steps'), `pid ${process.pid}`);
    writeFileSync(gate, '');
    expect(faults).to.deep.equal([]);
  });

  for (const [storage, options] of Object.entries({
    'a folder': { threads: 2 },
    Raft: { replicate: { protocol: 'raft', nodes: 1 }, threads: 1 },
  }))
    it(`have their own limit, but not 0, on ${storage}`, async () => {
      const open = (perProcess: object) =>
        createActorSystem({
          machines,
          dataDir: newPath(),
          ...options,
          perProcess,
        } as never) as unknown as Promise<ActorSystem>;
      for (const bad of [
        { video: { concurrencyMax: 0 } },
        { vidoe: { concurrencyMax: 1 } },
        { video: 2 },
        new Map(),
      ])
        expect(await codeOf(open(bad))).to.equal('SYNOD_BAD_OPTION');
      await using system = await open({ video: { concurrencyMax: 3 } });
      const input = { log: newPath(), gate: newPath() };
      const outputs = run(system, 'video', 8, input);
      await until(() => linesOf(input.log).length >= 3);
      expect((await system.queue('video').describe(PATIENT)).workers![0]).to.include({
        concurrencyMax: 3,
        running: 3,
      });
      writeFileSync(input.gate, '');
      await outputs;
    });
});
