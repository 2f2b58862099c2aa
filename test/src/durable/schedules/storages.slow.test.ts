import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { createActorSystem, restoreBackup } from 'synod';
import { createConsoleHandler, openInspector } from 'synod/inspector';
import { schedulesCommand } from '../../../../src/cli/commands/schedules-command.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { installFixture } from '../../../fixture-packages.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { catchWarnings } from '../../../printed-warnings.ts';
import { PATIENT, PROGRAM_MS_MAX } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { runActors } from '../../cli/actors/shop.ts';
import { temporaryPaths } from '../harness.ts';
import { Deployment, MACHINES } from '../postgres/deployment.ts';
import { listening } from '../web/listening.ts';

installFixture('servers');
const { getRequestListener } = await import('../../../../fixtures/servers/index.ts');

const machines = moduleBeside('./machines', import.meta.url);
const MAIN = nodeArguments(moduleBeside('../../../../src/cli/main', import.meta.url));
const DEFINITION = { machine: 'echo', input: 'a', cron: '* * * * * *' };
const run = (...args: string[]) => runActors(args, { command: schedulesCommand });

describe('a schedule with real threads', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();

  it('is set by a client on PostgreSQL, and continues in a restored folder', async () => {
    await using deployment = new Deployment(server());
    await deployment.open({ machines, threads: 1 });
    const web = await deployment.connect({ machines });
    await web.schedule('s').set(DEFINITION, PATIENT);
    await until(async () => (await web.count({ status: 'done' }, PATIENT)).total >= 2);
    const source = ['--postgres', server().url, '--schema', deployment.schema];
    expect((await run('run', 's', ...source)).stdout).to.include('has started echo s@manual-');
    expect((await run('set', 's', '{}', ...source)).stderr).to.include('set needs --url');
    const file = newPath();
    const dataDir = newPath();
    await web.backUp(file, PATIENT);
    await restoreBackup({ file, dataDir, threads: 1 });
    {
      await using system = await createActorSystem({ machines, dataDir });
      const { total } = await system.count({}, PATIENT);
      await until(async () => (await system.count({}, PATIENT)).total > total + 1);
    }
    expect((await run('list', '--data', dataDir)).stdout).to.match(/^s +echo +\* \* .* UTC/m);
    expect((await runActors(['check', '--machines', `${machines}`, '--data', dataDir])).status).to.equal(0);
    expect(
      spawnSync(
        process.execPath,
        [...MAIN, 'actors', 'check', '--machines', `${MACHINES}`, '--data', dataDir],
        { encoding: 'utf8' },
      ).stderr,
    ).to.include("the schedule 's' cannot start");
    expect(deployment.warnings).to.deep.equal([]);
  });

  it('is steered by the command line, in memory and under inspection', async () => {
    const warnings: Error[] = [];
    await using system = await createActorSystem({
      machines,
      threads: 1,
      onWarning: (warning) => warnings.push(warning),
      inspect() {},
    });
    await using inspector = await openInspector(system);
    const command = (...args: string[]) => run(...args, '--url', inspector.url);
    expect((await command('set', 's', JSON.stringify(DEFINITION))).stdout).to.equal(
      'The schedule s is set.\n',
    );
    await until(async () => (await system.count({ status: 'done' }, PATIENT)).total >= 2);
    await command('pause', 's');
    await until(async () => /^s +echo .* paused .* done$/m.test((await command('list', 's')).stdout));
    expect(await command('update', 's', '{"timeZone":"Asia/Tokyo"}')).to.deep.equal({
      status: 0,
      stdout: 'The schedule s is updated.\n',
      stderr: 'Replaced timeZone: "UTC" -> "Asia/Tokyo"\n',
    });
    expect((await command('list')).stderr).to.match(/^Times are in \S+\.\n$/);
    expect((await command('set', 's', '{"machine":"echo","cron":"* * * * * *"}')).stderr).to.equal(
      'Replaced input: "a" -> none\nReplaced timeZone: "Asia/Tokyo" -> "UTC"\n',
    );
    for (const [status, ...args] of [
      [2, 'update', 's', '{"cron":"0 12 * * ? *"}'],
      [2, 'update', 's', '{}'],
      [1, 'update', 't', '{"cron":"@daily"}'],
      [0, 'resume', 's'],
      [2, 'set', 's', '{"machine":"eco","cron":"@daily"}'],
      [0, 'delete', 's'],
      [1, 'delete', 's'],
    ] as const)
      expect((await command(...args)).status).to.equal(status);
    expect((await command('delete', 's')).stderr).to.include('`synod schedules list` shows');
    expect([(await command('list')).stderr, warnings]).to.deep.equal(['There are no schedules.\n', []]);
  });

  it('does not print a concurrent update of another field as its own replacement', async () => {
    await using system = await createActorSystem({ machines, threads: 1 });
    await system.schedule('s').set({ machine: 'echo', cron: '@daily' }, PATIENT);
    const handler = createConsoleHandler(system, {
      async authorize({ action }) {
        // The command has read the schedule by now, and is about to change it.
        if (action === 'set-schedule') await system.schedule('s').update({ cron: '@weekly' }, PATIENT);
        return true;
      },
    });
    using server = await listening(getRequestListener(handler, { overrideGlobalObjects: false }));
    const { stderr } = await run('update', 's', '{"timeZone":"Asia/Tokyo"}', '--url', server.url);
    expect(stderr).to.equal('Replaced timeZone: "UTC" -> "Asia/Tokyo"\n');
    expect(await system.schedule('s').describe(PATIENT)).to.include({
      cron: '@weekly',
      timeZone: 'Asia/Tokyo',
    });
  });

  it('shares its warning with others that skip, whose number is printed when the system closes', async () => {
    using warnings = catchWarnings();
    const system = await createActorSystem({ machines, threads: 1 });
    const schedules = ['a', 'b', 'c'].map((id) => system.schedule(id));
    await Promise.all(schedules.map((one) => one.set({ ...DEFINITION, machine: 'nap' }, PATIENT)));
    for (const one of schedules)
      await until(async () => ((await one.describe(PATIENT)).skipped?.count ?? 0) > 3);
    await system.close();
    // On a slow machine, the period of counting may have ended between the two repetitions.
    const counts = warnings.map(({ message }) => Number(/^\d+/.exec(message)?.[0] ?? 1));
    expect(counts.reduce((sum, count) => sum + count)).to.equal(3);
  });

  it('cannot be changed through the routes for actors', async () => {
    await using system = await createActorSystem({ machines, threads: 1 });
    const handler = createConsoleHandler(system, {
      authorize: ({ action }) => !action.endsWith('-schedule'),
    });
    const schedule = system.schedule('s');
    await schedule.set({ ...DEFINITION, cron: '@yearly' }, PATIENT);
    const before = await schedule.describe(PATIENT);
    const post = (route: string, body: object) =>
      handler(new Request(`http://localhost/api/${route}`, { method: 'POST', body: JSON.stringify(body) }));
    const actor = { machine: 'synod.schedule', id: 's' };
    for (const [routes, body] of [
      [['send'], { ...actor, event: { type: 'pause' } }],
      [['stop', 'erase', 'pause', 'resume', 'cancel', 'retry'], actor],
      [['pause-all', 'resume-all', 'cancel-all', 'retry-all'], { filter: { machine: actor.machine } }],
    ] as const)
      for (const route of routes)
        expect(await (await post(route, body)).text(), route).to.include('Schedules have their own commands');
    expect((await post('set-schedule', { schedule: 's', changes: { cron: '@daily' } })).status).to.equal(403);
    expect(await schedule.describe(PATIENT)).to.deep.equal(before);
  });

  for (const [jump, correction] of [
    ['running', 'running'],
    ['running', 'stopped'],
    ['stopped', 'running'],
  ] as const)
    it(`recovers from a clock that jumps a year ahead while the system is ${jump}, and back while it is ${correction}`, async () => {
      const host = nodeArguments(moduleBeside('./wrong-clock-host', import.meta.url));
      const preload = ['--import', `${moduleBeside('./wrong-clock', import.meta.url)}`];
      const args = [...host.slice(0, -1), ...preload, host.at(-1)!, newPath(), jump, correction];
      const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: PROGRAM_MS_MAX });
      expect(stdout).to.equal('SYNOD_SCHEDULE_REWOUND\n');
    });
});
