import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { simulateCommand } from '../../../../src/cli/commands/simulate-command.ts';
import { UsageError } from '../../../../src/support/exit-status.ts';
import { SIMULATED_PROTOCOL_NAMES } from '../../../../src/tools/built-in-protocols.ts';
import { moduleBeside } from '../../../files.ts';
import { isLong } from '../../../long.ts';
import { ended, Workplace } from '../synod-process.ts';

const FAULTY = fileURLToPath(moduleBeside('../../tools/simulation/support/faulty-paxos', import.meta.url));
const NO_PROTOCOL = fileURLToPath(moduleBeside('../../../../src/errors', import.meta.url));
const FAULTY_SEEDS = isLong ? 12 : 3;

describe('synod simulate', () => {
  let workplace: Workplace;
  beforeEach(() => {
    workplace = new Workplace();
  });
  afterEach(() => workplace[Symbol.dispose]());

  for (const protocol of isLong ? SIMULATED_PROTOCOL_NAMES : ['eventual', '2pc']) {
    it(`reports the seed count and no violations for ${protocol}`, async () => {
      const args = ['simulate', '--protocol', protocol, '--seeds', '2', '--seed-from', '5'];
      const { status, stdout, stderr } = await workplace.run(args);
      expect(stderr).to.equal('');
      expect(stdout).to.match(new RegExp(`^${protocol}: 2 seeds, 0 violated; .* seeds/s\n$`));
      expect(status).to.equal(0);
      expect(workplace.leftBehind).to.deep.equal([]);
    });
  }

  it('prints the faults and outcome of a single seed, identically on every run', async () => {
    const runs = await Promise.all(
      [1, 2].map(() => workplace.run(['simulate', '--seed', '3', '--faults', 'crash,loss=0.5'])),
    );
    const [{ status, stdout }] = runs as [(typeof runs)[number]];
    expect(status).to.equal(0);
    expect(stdout).to.match(/^paxos, seed 3: \d nodes; no violations\n/);
    expect(stdout).to.match(/\n {2}loss .*\n {2}crash /);
    expect(stdout).to.not.contain('partition');
    expect(runs[1]?.stdout).to.equal(stdout);
  });

  it('names each requested fault that it will not inject', async () => {
    const faults = ['--seed', '1', '--nodes', '3', '--faults', 'members,restore'];
    const raft = await workplace.run(['simulate', '--protocol', 'raft', ...faults]);
    expect(raft.stderr).to.equal(
      'synod: --faults: ignoring restore, which cannot be combined with members\n',
    );
    const paxos = await workplace.run(['simulate', '--protocol', 'paxos', ...faults]);
    expect(paxos.stderr).to.equal(
      'synod: --faults: ignoring members, which paxos does not claim to tolerate\n',
    );
  });

  it('prints the totals as one JSON line with --json', async () => {
    const { status, stdout } = await workplace.run(['simulate', '--seeds', '2', '--json', '--nodes', '3']);
    expect(status).to.equal(0);
    const tally: Record<string, unknown> = JSON.parse(stdout);
    expect(tally).to.include({ protocol: 'paxos', seeds: 2, violated: 0 });
    expect(tally.virtualMs).to.be.above(2000);
  });

  it('prints a violation with its last steps and a command that reproduces it, and exits with status 1', async () => {
    const args = [
      'simulate',
      '--protocol',
      FAULTY,
      '--seeds',
      String(FAULTY_SEEDS),
      '--nodes',
      '3',
      '--faults',
      'crash,bomb,cut',
    ];
    const { status, stdout } = await workplace.run(args);
    expect(status).to.equal(1);
    expect(stdout).to.match(new RegExp(`faulty-paxos: ${FAULTY_SEEDS} seeds, [1-9]\\d* violated`));
    expect(stdout).to.match(/^seed \d+ failed\n {2}[a-z ,]+: .*\n/m);
    expect(stdout).to.match(/\n {2}last steps:\n +\d+\.\d{3} ms {2}\S/);
    const [, again] = / {2}reproduce: npx synod (.*)\n/.exec(stdout) ?? [];
    expect(again).to.match(
      /^simulate --protocol file:\S*faulty-paxos\.[jt]s --seed \d+ --faults cut,crash,bomb --nodes 3$/,
    );
    const replayed = await workplace.run(again!.split(' '));
    expect(replayed.status).to.equal(1);
    expect(stdout).to.contain(replayed.stdout);
  });

  it('prints the totals so far when interrupted with Ctrl-C', async () => {
    const child = workplace.start(['simulate', '--until', '1h', '--json', '--protocol', FAULTY], '');
    const end = ended(child);
    // The first output is a failing seed, so at least one seed has finished.
    await once(child.stdout!, 'data');
    child.kill('SIGINT');
    const { status, stdout } = await end;
    expect(status).to.equal(130);
    const lines: Record<string, unknown>[] = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(lines.at(-1)).to.include({ protocol: 'faulty-paxos' });
    expect(lines.at(-1)?.violated).to.equal(lines.length - 1);
  });

  it('starts no new seed after the --until time', async () => {
    const { status, stdout } = await workplace.run(['simulate', '--until', '1s']);
    expect(status).to.equal(0);
    expect(stdout).to.match(/^paxos: \d+ seeds, 0 violated/);
  });

  it('is undecided if --until ends it before its --seeds', async () => {
    const { status, stdout } = await workplace.run(['simulate', '--seeds', '1000000', '--until', '1s']);
    expect(status).to.equal(3);
    expect(stdout).to.match(/^undecided: only \d+ of the 1000000 seeds/m);
  });

  it('is undecided if no operation succeeds in any run', async () => {
    const failing = moduleBeside('../../tools/simulation/user-protocol/failing-register', import.meta.url);
    const { status, stdout } = await workplace.run([
      'simulate',
      '--seeds',
      '2',
      '--protocol',
      fileURLToPath(failing),
    ]);
    expect(status).to.equal(3);
    expect(stdout).to.include('undecided: no operation succeeded in any run');
  });

  const invalidArguments: Readonly<Record<string, readonly string[]>> = {
    'a non-numeric seed': ['--seed', 'seven'],
    'a negative seed': ['--seed', '-1'],
    'a seed count of zero': ['--seeds', '0'],
    'a non-numeric first seed': ['--seed-from', 'x'],
    '--seed combined with --seeds': ['--seed', '1', '--seeds', '2'],
    'a duration with an unknown unit': ['--until', '10x'],
    'an unknown protocol': ['--protocol', 'gossip'],
    'a module that exports no protocol': ['--protocol', NO_PROTOCOL],
    'an unknown fault': ['--faults', 'crash,flood'],
    'a non-numeric fault strength': ['--faults', 'loss=much'],
    'too many nodes': ['--nodes', '26'],
  };
  for (const [what, args] of Object.entries(invalidArguments)) {
    it(`rejects ${what}`, async () => {
      const command = simulateCommand(() => {}).exitOverride();
      const outcome = await command.parseAsync(args, { from: 'user' }).catch((error: unknown) => error);
      expect(outcome).to.be.instanceOf(UsageError);
      expect(String(outcome)).to.contain(args[0]);
    });
  }

  it('exits with status 2 for an invalid option value', async () => {
    const { status, stdout, stderr } = await workplace.run(['simulate', '--seed', 'seven']);
    expect(status).to.equal(2);
    expect(stdout).to.equal('');
    expect(stderr).to.equal('synod: --seed must be an integer of at least 0, not "seven"\n');
  });
});
