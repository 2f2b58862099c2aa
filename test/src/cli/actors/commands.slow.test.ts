import { join } from 'node:path';
import { expect } from 'chai';
import { createActorSystem, joinCluster, openActors, restoreBackup } from 'synod';
import { type InspectorServer, openInspector } from 'synod/inspector';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { SynodError } from '../../../../actors/support/errors.ts';
import { HttpOperator } from '../../../../src/tools/inspector/api/http-operator.ts';
import { ROOT } from '../../../files.ts';
import { unpackFolder } from '../../../packed-folder.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Workplace } from '../synod-process.ts';
import { notes } from './note-application.ts';
import {
  HOSTILE,
  jsonLines,
  MACHINES,
  type Machines,
  openShop,
  runActors,
  type Shop,
  type User,
} from './shop.ts';

const words = (line: string) => line.split(' ');

describe('synod actors --url', () => {
  let system: Shop;
  let inspector: InspectorServer;
  const run = (args: string | string[], user?: User) =>
    runActors(typeof args === 'string' ? words(args) : args, {
      env: { SYNOD_INSPECTOR_URL: inspector.url },
      ...user,
    });
  const start = (...ids: string[]) => Promise.all(ids.map((id) => system.start('note', { id })));
  const fail = async (id: string, event: object = { message: 'bug' }) =>
    (await system.start('note', { id })).ask({ type: 'throw', ...event }).catch(() => {});
  const total = async (idPrefix: string) => (await system.count({ idPrefix })).total;

  before(async () => {
    system = await openShop();
    inspector = await openInspector(system);
  });
  after(async () => {
    await inspector?.[Symbol.asyncDispose]();
    await system?.[Symbol.asyncDispose]();
  });

  it('prints tables of the actors that match a filter', async () => {
    await start('t-1', 't-2', 't-3');
    expect((await run('send note t-3 file')).stdout).to.equal('note t-3: sent, now in state filed\n');
    expect((await run('list --id-prefix t- --matches {"open":"draft"} --limit 1')).stdout).to.match(
      /^MACHINE {2}ID {3}STATUS {2}STATE {7}ENTERED {14}AGE\nnote {5}t-1 {2}active {2}open.draft {2}[\d-]{10} [\d:]{8} {2}\w+\n$/,
    );
    expect((await run('count --id-prefix t-')).stdout.split('\n')).to.deep.equal([
      'MACHINE  STATUS  STATE       COUNT',
      'note     active  filed           1',
      'note     active  open.draft      2',
      '3 actors: 3 active, 0 done, 0 error',
      '',
    ]);
    expect(await run('list --entered-before 2h')).to.deep.equal({
      status: 0,
      stdout: '',
      stderr: 'No actors match.\n',
    });
    expect((await run('show note t-1')).stdout).to.match(/Timers\n.*\(in \w+\) +after \d+ \w+ in open/);
  });

  it('searches by attribute, and tells numbers and booleans from strings', async () => {
    const values = { 'v-number': 7, 'v-text': '7', 'v-padded': '007', 'v-flag': true, 'v-sign': 'a=b' };
    for (const [id, value] of Object.entries(values)) await (await start(id))[0]!.ask({ type: 'set', value });
    const found: string[] = [];
    for (const value of ['7', '"7"', '007', 'true', 'a=b']) {
      const { stdout } = await run(
        `list --json --machine note --attribute kind=note --attribute value=${value}`,
      );
      found.push(...jsonLines(stdout).map(({ id }) => id));
    }
    expect(found).to.deep.equal(Object.keys(values));
    expect((await run('count --machine note --attribute value=8')).stderr).to.include('write value="8"');
    expect((await run('list --stranded')).stderr).to.equal('No actors match.\n');
  });

  it('keeps ids, event types, payloads and errors inert in all output', async () => {
    await start(HOSTILE);
    await run(['send', 'note', HOSTILE, HOSTILE]);
    await run(['send', 'note', HOSTILE, JSON.stringify({ type: 'set', value: { [HOSTILE]: HOSTILE } })]);
    await fail(HOSTILE, { message: HOSTILE });
    for (const args of [
      ['list'],
      ['dead-letters', '--id', HOSTILE],
      ['show', 'note', HOSTILE],
      ['show', 'note', `${HOSTILE}?`],
      ['history', 'note', HOSTILE],
      ['retry', 'note', HOSTILE],
      ['retry', '--id-prefix', HOSTILE, '--yes'],
      ['list', '--status', HOSTILE.replace('\n', '')],
    ])
      for (const format of [[], ['--json']]) {
        const { stdout, stderr } = await run([...args, ...format]);
        expect(stdout + stderr, args[0])
          .to.include('\\u001b[2J\\u009b\\u202e')
          .and.not.match(/[^\n -~]|^\s*forged/m);
      }
    expect(JSON.parse((await run(['show', 'note', HOSTILE, '--json'])).stdout).id).to.equal(HOSTILE);
  });

  it('skips the actors that know the idempotency key of a send', async () => {
    const [first, second] = await start('k-1', 'k-2');
    await first!.send({ type: 'set', value: 1 }, { idempotencyKey: 'é' });
    await first!.send({ type: 'set', value: 2 });
    await run('send --id-prefix k- --yes --idempotency-key é {"type":"set","value":1}');
    const snapshots = await Promise.all([first!.getSnapshot(), second!.getSnapshot()]);
    expect(snapshots.map(({ context }) => context.value)).to.deep.equal([2, 1]);
    expect((await run('send note k-2 file --idempotency-key é')).stderr).to.contain('a different event');
  });

  it('changes nothing without confirmation', async () => {
    await start('c-1', 'c-2');
    const unattended = await run('delete --id-prefix c-');
    expect([unattended.status, unattended.stderr]).to.deep.equal([
      2,
      '2 actors match:\n  2  note  active  open.draft\nsynod: nothing was changed. Without a terminal, add --yes to change 2 actors\n',
    ]);
    const declined = await run('delete --id-prefix c-', { answer: async () => '\n' });
    expect(declined.stderr).to.include('Stop and permanently delete 2 actors? [y/N] ');
    const interrupt = async () => (process.emit('SIGINT', 'SIGINT') ? '' : 'y\n');
    const interrupted = await run('delete --id-prefix c-', { answer: interrupt });
    expect([declined.status, interrupted.status, await total('c-')]).to.deep.equal([1, 130, 2]);
  });

  it('erases matching actors after a confirmation, and a deleted actor by its id', async () => {
    const [deleted] = await start('erase-1', 'erase-2', 'erase-3');
    await deleted!.delete();
    await deleted!.send({ type: 'file' }).catch(() => {});
    const declined = await run('erase --id-prefix erase-', { answer: async () => '\n' });
    expect(declined.stderr).to.include(
      'Permanently erase 2 actors, including dead letters and stored replies? [y/N] ',
    );
    expect(await total('erase-')).to.equal(2);
    expect((await run('erase --id-prefix erase- --yes')).stdout).to.equal('2 erased, 0 failed\n');
    expect(await total('erase-')).to.equal(0);
    const deadLetters = async () => (await run('dead-letters --machine note --id erase-1 --json')).stdout;
    expect(await deadLetters()).to.include('noActor');
    expect((await run('erase notes erase-1')).stderr).to.include("Did you mean 'note'?");
    expect((await run('erase note erase-1')).stdout).to.equal('note erase-1: erased\n');
    expect(await deadLetters()).to.equal('');
  });

  it('changes only the actors that were confirmed and still match', async () => {
    const [moved] = await start('s-1', 's-2');
    const answer = async () => {
      await start('s-0');
      await moved!.ask({ type: 'file' });
      return 'y\n';
    };
    const { status, stdout } = await run('delete --id-prefix s- --matches open', { answer });
    expect([status, stdout]).to.deep.equal([0, '1 stopped, 0 failed, 1 no longer matched\n']);
    const left = jsonLines((await run('list --id-prefix s- --json')).stdout).map(({ id }) => id);
    expect(left).to.have.members(['s-0', 's-1']);
  });

  it('reports each actor that fails again, whatever it throws, and resumes them with --skip', async () => {
    await fail('r-1', { message: 'bug', code: 'SYNOD_CLOSED' });
    await fail('r-2');
    await start('r-3');
    const again = await run('retry --id-prefix r- --yes --json');
    expect(again.status).to.equal(1);
    expect(
      jsonLines(again.stdout).map(({ id, outcome, error }) => `${id} ${outcome} ${error.code}`),
    ).to.have.members(['r-1 failed SYNOD_ACTOR_FAILED', 'r-2 failed SYNOD_ACTOR_FAILED']);
    const skipped = await run('retry --id-prefix r- --yes --skip');
    expect([skipped.status, skipped.stdout]).to.deep.equal([
      0,
      '2 resumed (failed event skipped), 0 failed\n',
    ]);
  });

  it('pauses an actor, stores the events sent to it, and resumes it', async () => {
    const [actor] = await start('h-1', 'h-2');
    expect((await run('pause note h-1')).stdout).to.equal('note h-1: paused\n');
    expect((await run('list --id-prefix h- --paused')).stdout).to.match(/AGE\nnote +h-1 +paused .*\n$/);
    expect(JSON.parse((await run('list --id-prefix h- --no-paused --json')).stdout)).to.include({
      id: 'h-2',
      isPaused: false,
    });
    expect((await run('count --id-prefix h-')).stdout.split('\n').slice(1)).to.deep.equal([
      'note     active  open.draft      1',
      'note     paused  open.draft      1',
      '2 actors: 2 active (1 paused), 0 done, 0 error',
      '',
    ]);
    expect((await run('show note h-1')).stdout)
      .to.match(/Status +paused\n/)
      .and.include('Timers (waiting until the actor is resumed)')
      .and.not.include('Restart');
    expect((await run('send note h-1 file')).stdout).to.equal(
      'note h-1: sent. The actor is paused, so the event waits until it is resumed\n',
    );
    const { stdout, stderr } = await run('send --id-prefix h- --yes --json {"type":"set","value":1}');
    expect(jsonLines(stdout).map(({ id, isPaused }) => `${id} ${isPaused}`)).to.have.members([
      'h-1 true',
      'h-2 undefined',
    ]);
    expect(stderr).to.include('Paused: 1 actor. The event waits');
    expect((await run('resume note h-1')).stdout).to.equal('note h-1: resumed\n');
    expect((await actor!.waitFor(({ context }) => context.value === 1)).value).to.equal('filed');
  });

  it('cancels one actor or those that match, and names those that cannot be cancelled', async () => {
    const [, filed] = await start('x-1', 'x-2', 'x-3');
    await filed!.ask({ type: 'file' });
    expect((await run('cancel note x-1')).stdout).to.equal('note x-1: cancelled\n');
    const { status, stdout } = await run('cancel --id-prefix x- --yes');
    expect(status).to.equal(1);
    expect(stdout).to.match(/^note 'x-2' has no transition for 'synod.cancel'.*\n2 cancelled, 1 failed\n$/);
  });

  it('pauses only active actors that are not paused, and resumes only paused actors', async () => {
    const [paused, deleted] = await start('m-1', 'm-2', 'm-3');
    await Promise.all([paused!.pause(), fail('m-4')]);
    const answer = () => deleted!.delete().then(() => 'y\n');
    const { status, stdout, stderr } = await run('pause --id-prefix m-', { answer });
    expect([status, stdout]).to.deep.equal([0, '1 paused, 0 failed, 1 no longer matched\n']);
    expect(stderr).to.include('Pause 2 actors? [y/N] ');
    await start('m-5');
    const resumed = jsonLines((await run('resume --id-prefix m- --yes --json')).stdout);
    expect(resumed.map(({ id, outcome }) => `${id} ${outcome}`)).to.have.members([
      'm-1 resumed',
      'm-3 resumed',
    ]);
  });

  it('stops a bulk change, and prints one error, if a member does not support it', async () => {
    await start('n-1', 'n-2');
    const { pause } = HttpOperator.prototype;
    HttpOperator.prototype.pause = () => Promise.reject(new SynodError('SYNOD_UNSUPPORTED', 'too old'));
    try {
      const { status, stdout, stderr } = await run('pause --id-prefix n- --yes');
      expect([status, stdout]).to.deep.equal([1, '0 paused, 0 failed, 2 not completed\n']);
      expect(stderr.match(/SYNOD_UNSUPPORTED/g)).to.have.length(1);
    } finally {
      HttpOperator.prototype.pause = pause;
    }
  });

  it('finishes the changes in flight on Ctrl-C, and reports exactly those', async () => {
    await start(...Array.from({ length: 200 }, (_, number) => `i-${number}`));
    let outputs = 0;
    const onOutput = () => ++outputs === 1 && process.emit('SIGINT', 'SIGINT');
    const { status, stdout, stderr } = await run('send --id-prefix i- --yes --json file', { onOutput });
    const { filed } = (await system.count({ idPrefix: 'i-' })).byState;
    expect([status, jsonLines(stdout).length]).to.deep.equal([130, filed]);
    expect(stderr).to.include(`${filed} sent, 0 failed, ${200 - filed!} not completed`);
  });

  it('stops a bulk change when its output is closed, and prints the counts to standard error', async () => {
    await start(...Array.from({ length: 200 }, (_, number) => `p-${number}`));
    const { status, stderr } = await run('send --id-prefix p- --yes --json file', { isPipeClosed: true });
    const { filed } = (await system.count({ idPrefix: 'p-' })).byState;
    expect(status).to.equal(1);
    expect(stderr).to.include(`${filed} sent, 0 failed, ${200 - filed!} not completed`);
  });

  it('prints a failed change as JSON, and shows a thrown undefined', async () => {
    await start('u');
    const { status, stdout, stderr } = await run('send note u throwUndefined --json');
    expect([status, JSON.parse(stdout).error.code]).to.deep.equal([1, 'SYNOD_ACTOR_FAILED']);
    expect(stderr).to.include('run `synod actors retry`');
    expect((await run('show note u')).stdout).to.include('\nError\n  undefined\n');
  });

  it('rejects wrong arguments by name', async () => {
    for (const [line, status, message] of [
      ['list --machine nte', 2, '--machine: expected'],
      ['list --matches opn', 2, '--matches: expected'],
      ['list --entered-before 2', 2, '--entered-before: expected a duration'],
      ['list --limit -1', 2, '--limit: expected'],
      ['list --url x --data y', 2, '--url and --data cannot be used together'],
      ['list --url 127.0.0.1:1/secret', 2, 'must have the form'],
      ['list --application notes', 2, '--application can only'],
      ['list --insecure', 2, 'only be used with --connect'],
      ['delete --yes', 2, 'either a machine and an id, or a filter'],
      ['delete note --yes', 2, 'either a machine and an id, or a filter'],
      ['delete note a --all --yes', 2, 'either a machine and an id, or a filter'],
      ['delete --yes --id-prefix=', 2, '--id-prefix: expected'],
      ['delete note a --data folder', 2, 'read-only'],
      ['delete note missing', 1, 'SYNOD_NO_SUCH_ACTOR'],
      ['delete --machine order --machine note --yes', 2, '--machine can only be given once'],
      ['show nte a', 2, 'synod: machine: expected'],
      ['send --all xstate.init', 2, 'event.type: expected'],
      [`show note missing --url ${inspector.url}api`, 1, '`synod actors list`'],
      ['list --attribute value=1', 2, '--attribute needs --machine'],
      ['delete --yes --machine note --attribute value=', 2, '--attribute: expected name=value'],
      ['list --machine order --attribute value=1', 2, 'no attributes function'],
      ['pause --status error', 2, '--status: expected'],
      ['pause --paused', 2, 'pause cannot be used with --paused'],
      ['resume --no-paused', 2, 'resume cannot be used with --no-paused'],
      ['pause note a --data folder', 2, 'read-only'],
      ['resume note missing', 1, 'SYNOD_NO_SUCH_ACTOR'],
      ['retry --status done', 2, '--status: expected'],
      ['send note a {"secret"', 2, 'not valid JSON'],
      ['send note a {"type":"a","id":9007199254740993}', 2, 'would round the integer'],
      [`list --url ${new URL('/secret/', inspector.url)}`, 1, 'SYNOD_UNAUTHORIZED'],
      [`list --url http://${await freeAddress()}/secret/`, 1, 'SYNOD_NOT_REACHED'],
    ] as const) {
      const result = await run(line);
      expect([result.status, result.stdout], line).to.deep.equal([status, '']);
      expect(result.stderr).to.include(message).and.not.include('secret');
    }
    expect((await runActors(['list'])).stderr).to.include('SYNOD_INSPECTOR_URL');
  });
});

describe('synod actors --data', () => {
  it('prints the same as the running system did', async () => {
    using workplace = new Workplace();
    const dataDir = join(workplace.path, 'data');
    const lines = ['list --status error', 'history note b', 'dead-letters', 'count', 'show note a', 'list'];
    lines.push('list --paused', 'count --no-paused', 'show note c');
    lines.push('list --machine note --attribute kind=note --status error');
    const outputs = (...source: string[]) =>
      lines.reduce<Promise<string[]>>(
        async (earlier, line) => [
          ...(await earlier),
          (await runActors([...words(line), '--json', ...source])).stdout,
        ],
        Promise.resolve([]),
      );
    const [file, restored] = [join(workplace.path, 'backup'), join(workplace.path, 'restored')];
    let live: string[];
    {
      await using system = await openShop({ dataDir, threads: 2 });
      await using inspector = await openInspector(system);
      const [a, b] = await Promise.all(words('a b c d').map((id) => system.start('note', { id })));
      await a!.ask({ type: 'set', value: new Map([[1n, b]]) });
      await b!.ask({ type: 'throw', message: 'bug' }).catch(() => {});
      await system.get('note', 'c').pause();
      live = await outputs('--url', inspector.url);
      await system.backUp(file);
    }
    expect(live).not.to.include('');
    expect(await outputs('--data', dataDir)).to.deep.equal(live);
    await restoreBackup({ file, dataDir: restored, threads: 3 });
    expect((await runActors([...words(lines.at(-1)!), '--json', '--data', restored])).stdout).to.equal(
      live.at(-1),
    );
    const misspelled = await runActors([
      ...words('list --machine note --attribute knd=note --data'),
      dataDir,
    ]);
    expect(misspelled.stderr).to.include('SYNOD_UNKNOWN_ATTRIBUTE');
    expect((await runActors(['list', '--machine', 'nte', '--data', dataDir])).stderr).to.equal(
      'No actors match.\nsynod: warning: no actor has the machine nte. The machines that have actors are: note\n',
    );
  });

  for (const name of ['durable', 'raft'])
    it(`reads a ${name} folder of a release without an index`, async () => {
      using workplace = new Workplace();
      const dataDir = join(workplace.path, 'data');
      unpackFolder(new URL(`test/src/durable/upgrades/released-data/${name}.br`, ROOT), dataDir);
      const json = async (line: string) =>
        jsonLines((await runActors([...words(line), '--json', '--data', dataDir])).stdout);
      const listed = await runActors(['list', '--status', 'error', '--json', '--data', dataDir]);
      expect(jsonLines(listed.stdout).map(({ id }) => id)).to.deep.equal(['failed']);
      expect(listed.stderr).to.match(/^synod: warning: .*--entered-before.*\n$/);
      expect((await json('count --machine recorder'))[0].byStatus).to.include({ done: 1, error: 1 });
      const [busy] = await json('show recorder busy');
      expect([busy.context.log, busy.mailboxDepth]).to.deep.equal([['first old'], 3]);
    });
});

describe('synod actors --connect', () => {
  it('operates a fromMachine application, and leaves its failures for the application to report', async () => {
    using workplace = new Workplace();
    const dataDir = join(workplace.path, 'data');
    const members = { 0: await freeAddress() };
    const run = (line: string) =>
      runActors([...words(line), '--application', 'notes', '--connect', members[0]]);
    {
      await using cluster = await joinCluster({
        protocol: 'raft',
        node: 0,
        members,
        dataDir,
        application: notes,
      });
      {
        await using client = await cluster.client();
        const actors = openActors(client, notes);
        await (await actors.start({ id: 'n', ...PATIENT })).getSnapshot(PATIENT);
        expect((await actors.count({ attributes: { kind: 'note' } }, PATIENT)).total).to.equal(1);
      }
      expect((await run('send --all --yes {"type":"throw"}')).stdout).to.include('0 sent, 1 failed\n');
      expect((await run('retry notes n --skip')).stdout).to.equal(
        'notes n: resumed (failed event skipped)\n',
      );
      expect((await run('pause --all --yes')).stdout).to.equal('1 paused, 0 failed\n');
      expect((await run('send notes n set')).stdout).to.include('waits until it is resumed');
      expect((await run('resume notes n')).stdout).to.equal('notes n: resumed\n');
      const misspelled = await run('delete --machine nte --yes');
      expect(misspelled.status).to.equal(2);
      expect(misspelled.stderr).to.include('The machines that have actors are: notes\n');
      for (const line of ['show nte n', 'dead-letters --machine nte'])
        expect((await run(line)).stderr).to.include('warning: no actor has the machine nte');
      expect((await run('count --matches opn')).stderr).to.include(
        'The states that have actors are: open.draft\n',
      );
      const unknown = await runActors(['list', '--application', 'foo', '--connect', members[0]]);
      expect(unknown.stderr).to.include('SYNOD_UNKNOWN_APPLICATION');
      const failed: string[] = [];
      openActors(await cluster.client(), notes, { onActorFailed: (id) => failed.push(id) });
      await until(() => failed.includes('n'));
    }
    const { stdout } = await runActors(['list', '--json', '--application', 'notes', '--data', dataDir]);
    const search = words('list --json --application notes --machine notes --attribute kind=note --data');
    expect((await runActors([...search, dataDir])).stdout).to.equal(stdout);
    expect(JSON.parse(stdout)).to.include({ machine: 'notes', id: 'n', status: 'active' });
  });

  it('operates a replicated actor system without its machines', async () => {
    using workplace = new Workplace();
    const members = { 0: await freeAddress() };
    await using system = await createActorSystem<Machines>({
      machines: MACHINES,
      dataDir: join(workplace.path, 'data'),
      replicate: { protocol: 'raft', node: 0, members },
    });
    await system.start('note', { id: 'a', ...PATIENT });
    expect((await runActors(['delete', 'note', 'a', '--connect', members[0]])).stdout).to.equal(
      'note a: stopped\n',
    );
    expect((await system.count()).total).to.equal(0);
  });
});
