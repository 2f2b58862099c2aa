import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import type { AnyCluster } from '../../../../src/cluster/any-cluster.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { ProgramCluster } from '../../../../src/cluster/programs/program-cluster.ts';
import {
  chatroom,
  chatService,
  connectCluster,
  createCluster,
  joinCluster,
  kv,
  lockService,
  startProgram,
} from '../../../../src/index.ts';
import { anyClusterSession } from '../../../../src/tools/inspector/sessions/live-cluster-session.ts';
import { ACTIONS, type Action, type ProtocolKind } from '../../../../src/tools/scenario/actions.ts';
import { loadScenario } from '../../../../src/tools/scenario/scenario.ts';
import { ClusterShell } from '../../../../src/tools/shell/cluster-shell.ts';
import { Master } from '../../../../src/tools/shell/master.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { moduleBeside, nodeArguments, ROOT } from '../../../files.ts';
import { temporaryPaths } from '../../durable/harness.ts';
import { bank } from '../own-code/bank.ts';
import { type Typist, typistOf } from './typist.ts';

const MODULE = moduleBeside('./echo-protocol', import.meta.url);
const BANK = moduleBeside('../own-code/bank', import.meta.url);
const application = [kv, chatroom, chatService, lockService, bank];
const OPTIONS = {
  paxos: { protocol: 'paxos', application },
  raft: { protocol: 'raft', application },
  '2pc': { protocol: '2pc' },
  'paxos-commit': { protocol: '2pc', coordinator: 'replicated' },
  eventual: { protocol: 'eventual' },
} as const;
const PROTOCOLS = [...Object.keys(OPTIONS), 'module'] as ProtocolKind[];

const LOG = ['put a two words', 'kill 0', 'create al', 'crash 1', 'get a', 'restart 0', 'get a'];
/** What is typed at each prompt, and what its scenario prints. */
const EXPERIMENTS: Record<ProtocolKind, readonly [typed: string[], output: string]> = {
  paxos: [LOG, '0\na:ERR_CONN\na:two words\n'],
  raft: [LOG, '0\na:ERR_CONN\na:two words\n'],
  '2pc': [['crashBefore 0 COMMIT', 'set a "1"', 'get a', 'restart 0', 'get a'], 'COMMIT\na:ERR_CONN\na:1\n'],
  'paxos-commit': [['set a 1', 'crash 0', 'get a', 'restart 0'], 'COMMIT\na:1\n'],
  eventual: [['set a 1', 'crash 0', 'get a', 'move 1', 'get a', 'restart 0', 'move 0'], 'a:ERR_CONN\na:1\n'],
  module: [
    ['crash 1', 'request 1/server {"type":"read"}', 'request 0/server {"type":"read","value":"\\u009b"}'],
    'ERR_CONN\n{"type":"echo","value":"\\u009b"}\n',
  ],
};

/** The commands whose examples precede and follow that of a command, so that each finds a working cluster. */
const BEFORE: Record<string, string> = { commit: 'begin', abort: 'begin' };
const AFTER: Record<string, string> = { begin: 'abort' };

/** Runs the example of each action under each of its names, and returns those lines. */
async function runExamples(
  type: Typist,
  actions: readonly Action[],
  names: readonly string[],
): Promise<string[]> {
  const exampleOf = async (name: string) => /Example: (.*)/.exec(await type(`help ${name}`))![1]!;
  const lines: string[] = [];
  const run = async (line: string): Promise<void> => {
    lines.push(line);
    expect(await type(line), line).to.match(/^(execute|query)/i.test(line) ? /^\d/ : /[a-z]/i);
  };
  // A scheduled crash or a no vote would disturb the other commands.
  const isLast = ({ name }: Action): number => Number(/^(timeBomb|crash[AB]|voteNo)/.test(name));
  for (const { name, aliases = [] } of actions.toSorted((a, b) => isLast(a) - isLast(b)))
    for (const word of [name.toUpperCase(), ...aliases.filter((alias) => !names.includes(alias))]) {
      const help = await type(`help ${word}`);
      expect(help).to.match(new RegExp(`^${name}\\b`));
      expect(help.toLowerCase()).to.include(word.toLowerCase());
      if (name in BEFORE) await run(await exampleOf(BEFORE[name]!));
      await run((await exampleOf(name)).replace(name, word));
      if (name in AFTER) await run(await exampleOf(AFTER[name]!));
    }
  return lines;
}

async function expectHelp(type: Typist, actions: readonly Action[]): Promise<void> {
  const lines = (await type('help')).split('\n');
  expect(lines.length).to.be.at.most(22);
  expect(lines.filter((line) => line.length > 80)).to.deep.equal([]);
  const usages = lines.filter((line) => line.startsWith(' ')).flatMap((line) => line.split('|'));
  expect(usages.map((usage) => usage.trim().split(' ')[0])).to.deep.equal(actions.map(({ name }) => name));
}

const without = (actions: readonly Action[], ...names: string[]) =>
  actions.filter(({ name }) => !names.includes(name));
const shellOf = (cluster: AnyCluster) =>
  ClusterShell.open(cluster, {
    inspect: async () => 'url',
    ...(cluster instanceof ProgramCluster && { module: MODULE.href }),
    ...(cluster instanceof Cluster && { user: { applications: [bank], module: BANK.href, workloads: [] } }),
  });
const messageOf = async (typing: Promise<string>) => (await rejectionOf(typing)).message;

describe('the commands of the table', () => {
  const newPath = temporaryPaths();

  function open(protocol: ProtocolKind, storage: object = { dataDir: newPath() }): Promise<AnyCluster> {
    const options = { nodes: 3, ...storage, onNodeEnded() {} };
    return protocol === 'module'
      ? startProgram({ ...options, name: 'echo', program: MODULE })
      : createCluster({ ...options, ...OPTIONS[protocol] } as never);
  }

  async function expectToPass(folder: string): Promise<void> {
    const mocha = fileURLToPath(new URL('node_modules/mocha/bin/mocha.js', ROOT));
    const suite = nodeArguments(moduleBeside('./saved-suite', import.meta.url));
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [...suite.slice(0, -1), mocha, '--no-config', suite.at(-1)!],
      {
        env: { ...process.env, SAVED_FOLDER: folder },
      },
    );
    expect(stdout).to.include('1 passing');
  }

  for (const protocol of PROTOCOLS) {
    it(`all work at the prompt of ${protocol}, and save a crash as a passing fixture`, async () => {
      await using cluster = await open(protocol);
      const shell = await shellOf(cluster);
      const type = typistOf(shell);
      const folder = newPath();
      const [typed, output] = EXPERIMENTS[protocol];
      // Some of these commands fail because of the crash.
      for (const line of [...typed, 'status']) await type(line).catch(() => {});
      const saved = await type(`save ${join(folder, 'a.test')}`);
      expect(saved.match(/^(left out|a second).*/gm)).to.deep.equal([
        'left out `status`: scripts have no such command',
      ]);
      expect(readFileSync(join(folder, 'a.sol'), 'utf8')).to.equal(output);
      await expectToPass(folder);

      const actions = ACTIONS.filter(({ prompts }) => prompts.includes(protocol));
      await expectHelp(type, actions);
      await type('restart 1');
      if (protocol !== 'module') await type('allClear');
      await runExamples(type, without(actions, 'save'), shell.language.names);
      for (const { name } of ACTIONS.filter(
        ({ prompts }) => prompts.length > 0 && !prompts.includes(protocol),
      ))
        if (name !== 'create' && name !== 'delete')
          expect(await messageOf(type(name))).to.include(`${name} is a command of `);
    });

    it(`all work in a script for ${protocol}, typed or from a file`, async () => {
      await using master = new Master({ protocol: undefined, journal: 'lmdb', warn() {} });
      const type = typistOf(master);
      const headings =
        protocol === 'paxos-commit'
          ? ['# protocol: 2pc', '# coordinator: replicated']
          : [`# protocol: ${protocol === 'module' ? fileURLToPath(MODULE) : protocol}`];
      if (protocol === 'paxos' || protocol === 'raft') headings.push(`# application: ${fileURLToPath(BANK)}`);
      const opening = [...headings, ...(protocol === 'eventual' ? ['join 0', 'join 1', 'move 5 0'] : [])];
      await type(...opening);
      const actions = ACTIONS.filter(({ scripts }) => scripts.includes(protocol));
      await expectHelp(type, [...actions, ...ACTIONS.slice(-3)]);
      const lines = await runExamples(type, actions, master.language.names);
      await loadScenario('a.test', [...opening, ...lines].join('\n'));
    });
  }

  for (const protocol of ['raft', '2pc', 'eventual'] as const)
    it(`work on a remote cluster of ${protocol}, or say what to do instead`, async () => {
      const members = { 0: await freeAddress(), 1: await freeAddress() };
      const options = { ...OPTIONS[protocol], members, onWarning() {}, onNodeEnded() {} };
      const nodes = await Promise.all(
        [0, 1].map((node) => joinCluster({ ...options, node, dataDir: newPath() } as never)),
      );
      await using _first = nodes[0]!;
      await using _second = nodes[1]!;
      await using cluster = await connectCluster({ protocol, members, onNodeEnded() {} } as never);
      await Promise.all([0, 1].map((node) => cluster.whenUp(node)));
      const shell = await shellOf(cluster);
      const type = typistOf(shell);
      await type('set a secret');
      await using session = await anyClusterSession(cluster);
      const views = JSON.stringify(await session.look({}));
      expect(views).to.include('"1/status"').and.to.include('"roles"').and.to.not.include('secret');
      expect((await session.introduce()).charts).to.have.keys('status');

      const actions = ACTIONS.filter(({ prompts }) => prompts.includes(protocol));
      const offered = actions.filter(({ remotely }) => remotely === undefined);
      await expectHelp(type, offered);
      // The tests of members start the further processes that these need.
      await runExamples(type, without(offered, 'add', 'remove', 'replace'), shell.language.names);
      for (const { name, remotely } of actions)
        if (remotely) expect(await messageOf(type(name))).to.include(remotely);
      if (protocol === '2pc')
        expect(await rejectionOf(type('add')))
          .to.include({ code: 'SYNOD_UNSUPPORTED' })
          .and.property('message')
          .to.match(/members .* are fixed\. Start a new cluster/);
      expect(await rejectionOf(type('disconnect 0 1')))
        .to.include({ code: 'SYNOD_NOT_HERE' })
        .and.property('message')
        .to.include('firewall');
    });

  it('explain the chat service, the status and lost journals in words', async () => {
    await using cluster = await open('paxos', { journal: 'memory' });
    const type = typistOf(await shellOf(cluster));
    expect(await type('set colour blue', 'delete colour')).to.equal(
      'there is no account colour. To delete a key, use del',
    );
    expect(await type('create al', 'create al')).to.equal('the account al already exists');
    expect(await type('message al "b o" hi')).to.include('`create "b o"`');
    expect(await type('create "b o"', 'message al "b o" hi', 'fetch "b o"')).to.equal('al: hi\n1 message');
    expect(await type('list')).to.equal('al\nb o\n2 accounts');
    expect(await type('disconnect 1 2', 'status')).to.match(
      /ballot.*acceptor, replica +│ \d.*cut links: 1-2/s,
    );
    expect(await messageOf(type('crash 0', 'get colour'))).to.include('`restart 0`, `connect 1 2`');
    expect(await messageOf(type('crash 1', 'restart 0', 'restart 1', 'get colour'))).to.include(
      'lost their journals: 0, 1',
    );
  });

  it('are saved with a warning if one that is left out has changed the cluster', async () => {
    await using cluster = await open('eventual', { nodes: 1 });
    const type = typistOf(await shellOf(cluster));
    expect(await type('fail 0', `save ${join(newPath(), 'a')}`)).to.include(
      'without fail, the results can differ',
    );
  });

  it('show how two-phase commit blocks, and how to end that', async () => {
    await using cluster = await open('2pc');
    const type = typistOf(await shellOf(cluster));
    expect(await messageOf(type('create alice'))).to.match(
      /not the number of a node.*paxos and raft does it create an account/,
    );
    expect(await messageOf(type('help fualts'))).to.include('Did you mean faults?');
    expect(await type('help raft')).to.include('--protocol raft');
    const shown = [await type('crashBefore 0 commit', 'set a 1'), await type('allClear')];
    expect(shown.join()).to.include('node 0 has crashed');
    expect(await messageOf(type('get a'))).to.match(/the key is blocked.*`restart 0`/);
    expect(await type('status')).to.include('node 1 is blocked');
    expect(await type('restart 0', 'get a')).to.equal('a = 1');
    expect(await codeOf(type('voteNo 1', 'set a 2'))).to.equal('SYNOD_ABORTED');
    expect(await type('voteNo 1', 'begin', 'set a 2', 'commit')).to.include('aborted: a follower voted no');
  });

  it('refuse to schedule the crash of a node that is down, in a script', async () => {
    await using master = new Master({ protocol: '2pc', journal: 'lmdb', warn() {} });
    const type = typistOf(master);
    await type('start 2 1', 'crash 1');
    expect(await codeOf(type('crashBefore 1 VOTE-YES'))).to.equal('SYNOD_NODE_DOWN');
  });

  it('save the path of a module relative to the script', async () => {
    await using cluster = await open('module');
    const folder = newPath();
    mkdirSync(folder);
    const module = join(folder, 'protocol.mjs');
    writeFileSync(module, `export * from '${MODULE.href}';`);
    const shell = await ClusterShell.open(cluster, { inspect: async () => 'url', module });
    await typistOf(shell)('crash 1', `save ${join(folder, 'a.test')}`);
    expect(readFileSync(join(folder, 'a.test'), 'utf8')).to.match(/^# protocol: \.\/protocol\.mjs\n/);
  });

  it('cost only their own line if they are mistyped in a typed script, which is saved without them', async () => {
    await using master = new Master({ protocol: undefined, journal: 'memory', warn() {} });
    const type = typistOf(master);
    const folder = newPath();
    const save = (name: string) => type(`save ${join(folder, name)}`);
    for (const line of ['set 0 a 1', 'start 1', 'join x', '# protocol: rafd']) await rejectionOf(type(line));
    await type('joinServer 0');
    expect(await messageOf(type('set colour blue'))).to.include('An example is "set 5 colour blue"');
    // The first of these has already read 5 as a server.
    for (const line of ['crash 5 6', 'restart 7', 'start 1 1', '# protocol: raft'])
      await rejectionOf(type(line));
    expect(await type('move 5 0', 'get 5 a')).to.equal('a:ERR_KEY\nthe key has no value');
    expect(await save('a')).to.include('left out `restart 7`: it has not succeeded');
    expect(readFileSync(join(folder, 'a.test'), 'utf8')).to.match(
      /^# protocol: eventual\njoin 0\n# left out `restart 7`.*\nmove 5 0\nget 5 a\n$/,
    );
    await expectToPass(folder);

    writeFileSync(join(folder, 'b.sol'), 'mine');
    const racing = codeOf(save('c.test'));
    writeFileSync(join(folder, 'c.sol'), 'mine');
    expect([await codeOf(save('a.test')), await codeOf(save('b.test')), await racing]).to.deep.equal(
      Array(3).fill('SYNOD_NOT_SAVED'),
    );
    for (const name of ['b', 'c'])
      expect([
        existsSync(join(folder, `${name}.test`)),
        readFileSync(join(folder, `${name}.sol`), 'utf8'),
      ]).to.deep.equal([false, 'mine']);
  });
});
