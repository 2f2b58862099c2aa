import type { ChildProcess } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { buildSync } from 'esbuild';
import { posixQuoted } from '../../src/support/text.ts';
import { blocksOf, filesIn } from '../doc-pages.ts';
import { ENGINE_FLAGS } from '../engine-flags.ts';
import { ROOT } from '../files.ts';
import { installPackage, packPackage } from '../packed-package.ts';
import { type Ended, ended } from '../src/cli/synod-process.ts';
import { useFolderOnce } from '../temporary-folder.ts';
import { PROGRAM_MS_MAX } from '../timeouts.ts';
import { until } from '../until.ts';
import { needsSshHosts, SshHosts } from './ssh-hosts.ts';

const MAIN = 'node_modules/synod/dist/src/cli/main.js';
const THREE = 'host0,host1,host2';
const SCRIPTS = readdirSync(new URL('examples/chain-replication/scenarios', ROOT)).filter((name) =>
  name.endsWith('.test'),
);

/** A protocol whose node prints what looks like a message of the watchdog. */
const NOISY = `
import { defineProtocol } from 'synod/simulation';
import { program as chain } from './chain.js';
import { protocol as quiet } from './protocol.js';

export const program = (context) => {
  console.log('synod<noise of node ' + context.node);
  console.error('complaint of node ' + context.node);
  return chain(context);
};
export const protocol = defineProtocol({ ...quiet.definition, program: import.meta.url });
`;

describe('a testbed with SSH and the packed package', () => {
  let hosts: SshHosts;
  const masters: ChildProcess[] = [];

  before(function () {
    return needsSshHosts(this);
  });
  const folder = useFolderOnce(async (folder) => {
    // A path that a shell would split or run must reach the hosts unchanged.
    const project = join(folder, "ann's $(project)");
    installPackage(packPackage(folder), project);
    writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
    const example = join(project, 'node_modules/synod/examples/chain-replication');
    cpSync(join(example, 'scenarios'), join(project, 'scenarios'), { recursive: true });
    // A loader would cost about a second on each thread.
    buildSync({
      entryPoints: ['chain.ts', 'protocol.ts'],
      absWorkingDir: example,
      outdir: project,
      format: 'esm',
    });
    for (const name of ['protocol.js', ...SCRIPTS.map((script) => `scenarios/${script}`)]) {
      const text = readFileSync(join(project, name), 'utf8');
      writeFileSync(join(project, name), text.replace(/(chain|protocol)\.ts/g, '$1.js'));
    }
    writeFileSync(join(project, 'noisy.js'), NOISY);
    mkdirSync(join(folder, 'machines'));
    hosts = await SshHosts.open(join(folder, 'machines'), 5);
  });
  afterEach(async () => {
    for (const master of masters.splice(0)) master.kill('SIGKILL');
    await until(() => hosts.leftBehind.length === 0).catch(() => expect(hosts.leftBehind).to.deep.equal([]));
  });
  after(() => hosts?.[Symbol.asyncDispose]());

  const project = (...names: string[]): string => join(folder(), "ann's $(project)", ...names);

  function node(args: readonly string[]): ChildProcess {
    masters.push(hosts.start([process.execPath, ...ENGINE_FLAGS, ...args], project()));
    return masters.at(-1)!;
  }

  function start(line: string, on = THREE, ...more: string[]): ChildProcess {
    const security = more.includes('--insecure') ? [] : ['--tls', hosts.tls];
    return node([MAIN, ...line.split(' '), '--on', on, ...security, ...more]);
  }

  /** Runs a master to its end, at which nothing may be left. */
  async function finish(master: ChildProcess, input = ''): Promise<Ended> {
    master.stdin!.end(input);
    const result = await ended(master);
    if (result.status === 0) expect(hosts.leftBehind).to.deep.equal([]);
    return result;
  }

  /** Starts a prompt, and resolves when its nodes are running. */
  async function prompt(on = THREE, ...more: string[]) {
    const master = start('start --protocol raft', on, ...more);
    const exit = ended(master);
    let printed = '';
    for (const stream of [master.stdout!, master.stderr!])
      stream.on('data', (text) => {
        printed += text;
      });
    const type = async (lines: string, expected: string): Promise<void> => {
      master.stdin!.write(`${lines}\n`);
      // After a timeout, the assertion shows what was printed instead.
      await until(() => printed.includes(expected) || master.exitCode !== null).catch(() => {});
      expect(printed).to.include(expected);
    };
    await type('set colour blue\nget colour', 'colour = blue');
    return { master, exit, type, printed: () => printed };
  }

  /** Hides a path on host1 behind another one while a master runs. */
  async function withMount(source: string, target: string, line: string): Promise<Ended> {
    const [from, to] = [source, target].map(posixQuoted);
    await hosts.run('host1', `mount --bind ${from} ${to}`);
    try {
      return await finish(start(line));
    } finally {
      await hosts.run('host1', `umount --lazy ${to}`);
    }
  }

  function expectError({ status, stderr }: Ended, ...parts: string[]): void {
    for (const part of parts) expect(stderr).to.include(part);
    expect(stderr).not.to.match(/^\s+at /m);
    expect(status).to.equal(1);
  }

  describe('synod run', () => {
    for (const [protocol, fixture] of [
      ['paxos', 'chat/bomb-after-one-p2a'],
      ['raft', 'chat/leader-cut-off'],
      ['2pc', 'two-phase-commit/a-follower-dies-after-its-vote-yes'],
      ['paxos-commit', 'paxos-commit/leader-crashes-after-responding'],
      ['eventual', 'eventual/middle-of-a-chain-crashes'],
    ] as const)
      it(`prints the solution of ${fixture} on ${protocol}`, async () => {
        cpSync(new URL(`fixtures/${fixture}.test`, ROOT), project('fixture.test'));
        expect(await finish(start(`run fixture.test --protocol ${protocol}`))).to.deep.equal({
          status: 0,
          stdout: readFileSync(new URL(`fixtures/${fixture}.sol`, ROOT), 'utf8'),
          stderr: '',
        });
      });

    it("runs the tutorial's chain as an option of scenarios()", async () => {
      const options = { on: THREE, via: 'ssh -l tester', tls: hosts.tls, timeoutMs: PROGRAM_MS_MAX };
      const test = `import { scenarios } from 'synod/mocha'; scenarios('scenarios', ${JSON.stringify(options)});`;
      writeFileSync(project('scenarios.test.js'), test);
      const { stdout } = await finish(node(['node_modules/mocha/bin/mocha.js', 'scenarios.test.js']));
      expect(stdout)
        .to.include(`on ${THREE}`)
        .and.include('middle-down')
        .and.include(`${SCRIPTS.length} passing`);
    });

    it('converges after 4,000 generated commands on five hosts in a tree', async () => {
      const generated = await finish(node([MAIN, 'generate', '--topology', 'tree', '--commands', '4000']));
      const stores = hosts.names.map((_, server) => `printStore ${server}\n`).join('');
      writeFileSync(project('tree.test'), generated.stdout + stores);
      const { status, stdout, stderr } = await finish(start('run tree.test', hosts.names.join()));
      // Five hosts may take long enough to start that the command reports its progress.
      expect([status, stderr.replace(/^synod: waiting for the watchdog .*\n/gm, '')]).to.deep.equal([0, '']);
      const puts = Array.from(generated.stdout.matchAll(/^put \d+ (\S+) (\S+)$/gm));
      const keys = new Set(puts.map(([, key]) => key));
      const written = new Set(puts.map(([, key, value]) => `${key}:${value}`));
      const lines = stdout.trim().split('\n');
      const first = lines.slice(0, keys.size);
      expect(puts.length).to.be.above(3900);
      expect(first.map((line) => line.split(':')[0])).to.deep.equal([...keys].sort());
      expect(first.filter((line) => !written.has(line))).to.deep.equal([]);
      expect(lines).to.deep.equal(hosts.names.flatMap(() => first));
    });

    it("forwards the nodes' output, even if it looks like a message of the watchdog", async () => {
      writeFileSync(project('noisy.test'), '# protocol: ./noisy.js\nstart 2\nprintState 1/replica\n');
      const { status, stdout, stderr } = await finish(start('run noisy.test', 'host0', '--insecure'));
      expect(stdout.split('\n')).to.have.members([
        'synod<noise of node 0',
        'synod<noise of node 1',
        'tail',
        '',
      ]);
      expect(stderr).to.include('complaint of node 1').and.include('SYNOD_INSECURE');
      expect(status).to.equal(0);
    });
  });

  describe('synod start', () => {
    it('deals the nodes to the hosts in turn, adds a follower, and restarts a failed node', async () => {
      const input = 'set anna 6\nadd\nfail 1\nset ben 4\nprintStore 3\nstatus\n';
      const { status, stdout } = await finish(
        start('start --protocol 2pc', 'host0,tester@host1:7500'),
        input,
      );
      expect(stdout).to.match(/anna.*6\nben.*4\n/);
      expect(stdout.match(/(?:up|leads) .* host\S+/g)?.map((row) => row.split(' ').at(-1))).to.deep.equal([
        'host0:7400',
        'host1:7500',
        'host0:7401',
        'host1:7501',
      ]);
      expect(status).to.equal(0);
    });

    it('restarts a node whose process is killed, and continues without a host whose watchdog is lost', async () => {
      const { master, exit, type, printed } = await prompt();
      const pidOn = (host: string, part: string) =>
        hosts.processesOn(host).find(({ command }) => command.includes(part))!.pid;
      process.kill(pidOn('host1', 'node-process'), 'SIGKILL');
      await type('', 'its process was killed externally');
      await until(() => master.stdin!.write('status\n') && /│ 1 +│ (?:up|leads)/.test(printed()));
      process.kill(pidOn('host2', 'watchdog'), 'SIGTERM');
      await type('', 'the watchdog on host2 has ended');
      await type('replace 2\nset colour red\nget colour', 'colour = red');
      master.stdin!.end();
      expect((await exit).status).to.equal(0);
    });

    for (const [signal, event] of [
      ['SIGKILL', 'is killed'],
      ['SIGINT', 'is interrupted'],
      ['SIGSTOP', 'falls silent'],
    ] as const)
      it(`leaves no process or folder on the hosts when the master ${event}`, async () => {
        const { master } = await prompt();
        const used = THREE.split(',');
        const counts = () =>
          used.flatMap((host) => [hosts.processesOn(host).length, hosts.foldersOn(host).length]);
        expect(counts()).to.deep.equal([2, 1, 2, 1, 2, 1]);
        master.kill(signal);
        await until(() => counts().every((count) => count === 0));
      });
  });

  it("ends a run without ending the user's own login, if SSH shares connections", async () => {
    const via = `ssh -o ControlMaster=auto -o ControlPath=${join(folder(), 'shared')}`;
    // Behind `env`, the master cannot keep SSH from sharing its connection.
    for (const command of [via, `env ${via}`]) {
      const { master, exit } = await prompt('host0', '--via', command);
      const terminal = hosts.start([...via.split(' '), 'host0', 'cat'], project());
      const terminalExit = ended(terminal);
      let echoed = '';
      terminal.stdout!.on('data', (text) => {
        echoed += text;
      });
      terminal.stdin!.write('before\n');
      await until(() => echoed.includes('before'));
      master.stdin!.end();
      const { status } = await exit;
      terminal.stdin!.end('after\n');
      expect((await terminalExit).stdout).to.include('after');
      expect(status).to.equal(0);
      await until(() => hosts.leftBehind.length === 0);
    }
  });

  describe('synod bench', () => {
    it('measures writes, reads and failover', async () => {
      const line = 'bench --protocol raft --json --in-flight 2 --keys 100 --seconds 1 --rounds 1';
      const { status, stdout } = await finish(start(line, THREE, '--data', project('new', 'disk')));
      const rows = stdout
        .trim()
        .split('\n')
        .map((row) => JSON.parse(row));
      expect(rows.map(({ operation }) => operation)).to.deep.equal(['write', 'read', 'failover']);
      for (const row of rows) expect(row.perSecond ?? row.medianMs).to.be.above(0);
      expect(status).to.equal(0);
    });

    it("runs the guide's script of faults during the load of a module, and checks the history", async () => {
      const script = filesIn(blocksOf('docs/protocols/testbed.md')).get('crash.faults')!;
      writeFileSync(project('crash.faults'), script);
      const { status, stdout } = await finish(
        start('bench --protocol protocol.js --faults crash.faults --seconds 1 --rounds 1'),
      );
      expect(stdout).to.match(/sleep 1000.*crash 1.*sleep 1000.*restart 1.*\nok\n$/s);
      expect(status).to.equal(0);
    });
  });

  describe('names the host and the remedy', () => {
    it('of a refused login', async () => {
      const result = await finish(start('start', 'host0,nobody@host1'));
      expectError(result, 'cannot log in to host1', 'Permission denied', 'ssh nobody@host1 true');
    });

    for (const [on, problem] of [
      ['host0,host9', 'the name host9 has no usable address'],
      ['host0,localhost', 'the other hosts cannot reach it at localhost'],
    ] as const)
      it(`of a name in ${on} that leads nowhere`, async () => {
        expectError(await finish(start('start', on)), problem, 'Use an IP address');
      });

    it('of a missing installation', async () => {
      const result = await withMount(project('scenarios'), project('node_modules/synod'), 'start');
      expectError(result, 'Synod does not start on host1', 'main.js does not exist', 'to the same path');
    });

    it('of another version', async () => {
      const manifest = project('node_modules/synod/package.json');
      writeFileSync(
        project('other.json'),
        JSON.stringify({ ...JSON.parse(readFileSync(manifest, 'utf8')), version: '9.0.0' }),
      );
      expectError(
        await withMount(project('other.json'), manifest, 'start'),
        'host1 has Synod 9.0.0',
        'to the same path',
      );
    });

    it('of a module that imports a different file', async () => {
      const result = await withMount(
        project('protocol.js'),
        project('chain.js'),
        'start --protocol noisy.js',
      );
      expectError(result, 'on host1', "chain.js differs from the master's file", 'to the same path');
    });

    it('of missing certificates', async () => {
      expectError(await withMount(project('scenarios'), hosts.tls, 'start'), 'on host1', 'ca.pem');
    });

    it("of another host's certificate", async () => {
      const copy = project('certificates');
      await hosts.run('host0', `cp -r ${hosts.tls} ${posixQuoted(copy)}`);
      expectError(
        await withMount(copy, hosts.tls, 'start'),
        'the master cannot connect to node 1 on host1: the certificate of ',
        'is for another host name',
        '(SYNOD_CERTIFICATE_',
      );
    });

    for (const [source, rule] of [
      ['the master', ''],
      ['node 0 on host0', 'ip saddr host0'],
    ] as const)
      it(`of a port that is blocked for ${source}`, async () => {
        const chain = `chain input { type filter hook input priority 0; ${rule} tcp dport 7400 drop; }`;
        await hosts.run('host1', `/usr/sbin/nft 'table ip firewall { ${chain}; }'`);
        try {
          const result = await finish(start('start', 'host0,host1', '--nodes', '2'));
          expectError(
            result,
            `${source} cannot connect to node 1 on host1`,
            'reach host1:7400 through the firewall',
          );
        } finally {
          await hosts.run('host1', '/usr/sbin/nft delete table ip firewall');
        }
      });

    it('of a port that is in use', async () => {
      expectError(await finish(start('start', 'host0,host1:22')), 'on host1', 'write the host as host:port');
    });
  });
});
