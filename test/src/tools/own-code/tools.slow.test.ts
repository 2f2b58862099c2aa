import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { defineVariant } from '../../../../src/protocols/variants/define-variant.ts';
import { checkApplication, checkProtocol } from '../../../../src/tools/simulation/check-protocol.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import type { Violation } from '../../../../src/tools/simulation/violation.ts';
import { rejectionIfAny, rejectionOf } from '../../../errors.ts';
import { moduleBeside, nodeArguments, ROOT } from '../../../files.ts';
import { Pins, pinnedFirst } from '../../../pinned-seeds.ts';
import { ended, Workplace } from '../../cli/synod-process.ts';

const pathOf = (name: string): string => fileURLToPath(moduleBeside(`./${name}`, import.meta.url));
const ADD = 'execute {"type":"add","amount":5}';
const TOTAL = 'query {"type":"total"}';

/** Returns the arguments of the command that a report prints after a label. */
const commandAfter = (label: string, report: string): string[] =>
  new RegExp(`${label}: +.*npx synod (.*)`).exec(report)![1]!.replaceAll("'", '').split(' ');

describe('an application', () => {
  it('can be called at the prompt, whose saved scenario passes from standard input on processes', async () => {
    using place = new Workplace();
    const script = join(place.path, 'a.test');
    const typed = [ADD, 'crash 0', TOTAL, `save ${script}`].join('\n');
    expect(await place.run(['start', '--application', pathOf('bank')], typed)).to.include({
      status: 0,
      stdout: '5\n5\n',
    });
    expect(readFileSync(script, 'utf8')).to.match(
      /^# protocol: paxos\n# application: \.\.\/.*bank\.[jt]s\nstart 3 1\nexecute 0 /,
    );
    const options = ['--hosts', '--application', pathOf('bank'), '--expect', join(place.path, 'a.sol')];
    expect(await place.run(['run', ...options], readFileSync(script, 'utf8'))).to.include({
      status: 0,
      stdout: '5\n5\n',
    });
  });

  it('can be called through connect, on a node that serves a variant', async () => {
    using place = new Workplace();
    const address = await freeAddress();
    const application = ['--application', pathOf('bank')];
    const node = ['--node', '0', '--members', `0=${address}`, '--data', join(place.path, 'data')];
    const server = place.start(['serve', '--protocol', pathOf('careless-raft'), ...node, ...application]);
    const served = ended(server);
    try {
      expect(await place.run(['connect', address, ...application], `${ADD}\n${TOTAL}`)).to.include({
        status: 0,
        stdout: '5\n5\n',
      });
    } finally {
      server.kill('SIGTERM');
    }
    expect((await served).stdout).to.include('runs a variant of raft');
  });

  it('has its broken invariant found by simulate and search, whose commands reproduce it', async () => {
    using place = new Workplace();
    for (const args of [
      ['simulate', '--seed', '1'],
      ['search', '--runs', '4'],
    ]) {
      const { status, stdout } = await place.run([...args, '--application', pathOf('overdrawn')]);
      expect(status, stdout).to.equal(1);
      const again = await place.run(commandAfter('reproduce', stdout));
      for (const report of [stdout, again.stdout])
        expect(report).to.include('stays below ten: the invariant returned false');
    }
    const { message } = await rejectionOf(checkApplication(pathOf('overdrawn'), { protocol: 'paxos' }));
    expect(message).to.match(
      /^stays below ten.*replay --protocol paxos --application \S+ --seed 1 --inspect$/s,
    );
  });

  it('passes the simulations if it is correct', () => checkApplication(pathOf('bank'), { seeds: 3 }));

  it('is measured by bench, which says how many calls were rejected', async () => {
    using place = new Workplace();
    const limits = [
      '--operations',
      'execute',
      '--seconds',
      '1',
      '--rounds',
      '1',
      '--in-flight',
      '8',
      '--json',
    ];
    const { stdout, stderr } = await place.run([
      'bench',
      '--protocol',
      pathOf('careless-raft'),
      '--application',
      pathOf('bank'),
      ...limits,
    ]);
    expect(JSON.parse(stdout)).to.include({ protocol: 'raft', operation: 'execute' });
    expect(stderr).to.match(/rules of .*careless-raft.*rejected [\d.]+% of the calls of execute/s);
  });

  it('is refused by a protocol without a log, and by a tool that lacks its workload', async () => {
    using place = new Workplace();
    for (const command of ['start', 'simulate', 'bench']) {
      const { status, stderr } = await place.run([
        command,
        '--protocol',
        '2pc',
        '--application',
        pathOf('bank'),
      ]);
      expect([status, stderr.includes('2pc runs no applications')], stderr).to.deep.equal([2, true]);
    }
    const kv = fileURLToPath(
      moduleBeside('../../../../src/applications/key-value-store/application', import.meta.url),
    );
    expect((await place.run(['search', '--application', kv])).stderr).to.include('exports no workload');
  });

  it('fails in Mocha with a plain message and a diff, until the switch has rewritten the expected output', async () => {
    using place = new Workplace();
    place.file('a.test', '# simulator: seed 1\nstart 1 1\nexecute 0 {"type":"add","amount":5}\n');
    const solution = place.file('a.sol', '5\n');
    const suite = nodeArguments(moduleBeside('./stub-suite', import.meta.url));
    const args = [...suite.slice(0, -1), fileURLToPath(new URL('node_modules/mocha/bin/mocha.js', ROOT))];
    const mocha = (env: object) =>
      ended(
        spawn(process.execPath, [...args, '--no-config', '--reporter', 'json', suite.at(-1)!], {
          env: { ...process.env, FOLDER: place.path, CI: 'true', ...env },
        }),
      );
    expect(JSON.parse((await mocha({})).stdout).failures[0].err).to.include({
      message: `${join(place.path, 'a.test')}:3: \`execute 0 {"type":"add","amount":5}\` printed "42", but "5" was expected`,
      actual: '42\n',
      expected: '5\n',
    });
    expect([(await mocha({ SYNOD_UPDATE: '1' })).status, readFileSync(solution, 'utf8')]).to.deep.equal([
      0,
      '42\n',
    ]);
  });
});

describe('a variant', () => {
  it('changes what the nodes do on threads and in processes', async () => {
    using place = new Workplace();
    const script = place.file('a.test', 'start 2 1\nset 0 a 1\n');
    const args = ['run', script, '--protocol', pathOf('reluctant-2pc')];
    for (const hosts of [[], ['--hosts']])
      expect((await place.run([...args, ...hosts])).stdout).to.equal('ABORT\n');
    expect(
      (await place.run(['start', '--protocol', pathOf('reluctant-2pc')], 'set a 1\nget a')).stdout,
    ).to.not.include('a = 1');
  });

  it('of Raft with a planted bug fails in explore, whose saved run replays', async () => {
    using place = new Workplace();
    const file = join(place.path, 'run.json');
    const { status, stdout } = await place.run([
      'explore',
      '--protocol',
      pathOf('hasty-raft'),
      '--until',
      '5m',
      '--save',
      file,
    ]);
    expect(status, stdout).to.equal(1);
    expect((await place.run(['replay', file])).status).to.equal(1);
  });

  it('of the last lesson has two chosen values found by search', async () => {
    using place = new Workplace();
    const { stdout } = await place.run([
      'search',
      '--protocol',
      'docs/lessons/broken-promise.mjs',
      '--until',
      '5m',
    ]);
    expect(stdout).to.match(/^(?:agreement: entry|one batch per slot: )/);
  });

  it('with quorums that intersect passes on five nodes', () =>
    checkProtocol(pathOf('flexible-paxos'), { seeds: 6 }));

  it('with a planted bug in its quorums is found to be unsafe', async () => {
    const protocol = defineVariant({ name: 'v', of: 'paxos', nodes: 5, quorums: { phase1: 3, phase2: 2 } });
    const pins = new Pins<number>('variants');
    const name = 'quorums that need not intersect';
    for (const seed of pinnedFirst([pins.get(name) ?? 1], 400)) {
      const violation = (await rejectionIfAny(experiment({ protocol, seed, rounds: seed }))) as
        | Violation
        | undefined;
      if (violation === undefined) continue;
      pins.update(name, seed);
      return expect(violation.invariant, `seed ${seed}`).to.be.oneOf([
        'one batch per slot',
        'reads are confirmed',
      ]);
    }
    expect.fail('no seed has found a violation');
  });
});
