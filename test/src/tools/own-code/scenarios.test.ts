import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { scenarios } from 'synod/mocha';
import { startProgram } from '../../../../src/cluster/programs/start-program.ts';
import { anyClusterSession } from '../../../../src/tools/inspector/sessions/live-cluster-session.ts';
import { scriptSession } from '../../../../src/tools/inspector/sessions/script-session.ts';
import { actionNamed } from '../../../../src/tools/scenario/actions.ts';
import { type Mismatch, runExpecting } from '../../../../src/tools/scenario/output/expectation.ts';
import { dialectOf, loadScenario } from '../../../../src/tools/scenario/scenario.ts';
import type { Overrides } from '../../../../src/tools/scenario/user-code.ts';
import { ScriptWriter } from '../../../../src/tools/shell/script-writer.ts';
import { rejectionOf, thrownBy } from '../../../errors.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../../durable/harness.ts';
import { bank } from './bank.ts';

const pathOf = (name: string): string => fileURLToPath(moduleBeside(`./${name}`, import.meta.url));
const BANK = `# application: ${pathOf('bank')}`;
const load = (lines: readonly string[], overrides?: Overrides) =>
  loadScenario('a.test', ['# simulator: seed 1', ...lines].join('\n'), overrides);

async function outputOf(lines: readonly string[], overrides?: Overrides): Promise<string[]> {
  const printed: string[] = [];
  await (await load(lines, overrides)).run({ print: (line) => void printed.push(line) });
  return printed;
}

describe('a script with an application', () => {
  for (const protocol of ['raft', 'paxos'])
    it(`prints each kind of outcome on ${protocol}, and keeps the built-in commands`, async () => {
      const exchanges = [
        ['execute 0 {"type":"add","amount":5} # a comment', '5'],
        ['crash 0'],
        ['execute 0 ledger {"type":"add","amount":-7}', 'ERR_REJECTED NO_FUNDS {"balance":-2}'],
        ['execute 0 {"type":"add","amount":0}', 'ERR_REJECTED ZERO'],
        ['execute 0 {"type":"stumble"}', 'ERR_FAILED application "ledger" failed: Error: no code'],
        ['execute 0 {"type":"touch"}', 'undefined'],
        ['query 0 {"type":"total"}', '5'],
        ['get 0 balance', 'balance:ERR_KEY'],
        ['crash 1'],
        ['query 0 {"type":"total"}', 'ERR_CONN'],
      ];
      const lines = [BANK, 'start 3 1', ...exchanges.map(([line]) => line!)];
      expect(await outputOf(lines, { protocol })).to.deep.equal(
        exchanges.flatMap(([, output]) => output ?? []),
      );
    });

  it('fails at an operation that the application lacks, and names the command', async () => {
    const { message } = await rejectionOf(outputOf([BANK, 'start 1 1', 'execute 0 {"type":"ad"}']));
    expect(message).to.match(/^a\.test:4: `execute 0 \{"type":"ad"\}` failed: .*no operation "ad"/);
  });

  it('needs a name to choose among several', async () => {
    const application = [bank, { ...bank, name: 'other', apply: () => 'other' }] as never;
    expect(await outputOf(['start 1 1', 'execute 0 other 1'], { application })).to.deep.equal(['"other"']);
    const { message } = await rejectionOf(load(['start 1 1', 'execute 0 1'], { application }));
    expect(message).to.include('Put one of ledger, other before the JSON');
  });

  const mistakes = {
    'none was given': ['start 1 1', 'execute 0 1'],
    'does not exist. The path of an application is relative to the script': [
      '# application: ./none.ts',
      'start 1 1',
    ],
    'exports no application': [`# application: ${pathOf('careless-raft')}`, 'start 1 1'],
    '2pc runs no applications': ['# protocol: 2pc', BANK, 'start 1 1'],
    'Write "# application: PATH"': ['# aplication: ./bank.ts', 'start 1 1'],
    'it follows the first command': ['start 1 1', BANK],
    'is not JSON': [BANK, 'start 1 1', 'execute 0 add 1'],
  };
  for (const [problem, lines] of Object.entries(mistakes))
    it(`is rejected before it starts with: ${problem}`, async () => {
      expect(await rejectionOf(load(lines)))
        .to.include({ code: 'SYNOD_BAD_SCENARIO' })
        .and.have.property('message')
        .that.includes(problem);
    });

  it('is not confused with a comment about an application', async () => {
    expect(await outputOf(['# application: the chat', '# Application', 'start 1 1'])).to.deep.equal([]);
  });

  it('shows its operations in the log and its state among the data', async () => {
    await using session = await scriptSession(
      'a',
      `${BANK}\nstart 3 1\nexecute 0 {"type":"add","amount":5}\nallClear`,
    );
    await session.order({ do: 'comment' });
    const { nodes } = await session.sample();
    expect(nodes[1]!.paxos!.accepted.at(-1)!.text).to.equal('ledger {"type":"add","amount":5}');
    const replicas = await session.look({ address: '1/replica', path: ['state', 'data'], depth: 4 });
    expect(JSON.stringify(replicas)).to.match(/ledger.*balance.{0,9}5/);
  });
});

describe('a script with a variant', () => {
  it('has the commands of the built-in protocol, and the rules and the view of the variant', async () => {
    const lines = [
      `# protocol: ${pathOf('flexible-paxos')}`,
      'start 5 1',
      'crashAfter 0 p2a',
      'set 0 a 1',
      'get 0 a',
    ];
    expect(await outputOf(lines)).to.deep.equal(['a:1']);
    await using session = await scriptSession(
      'a',
      `${lines[0]}\nstart 5 1\n${[2, 3, 4].map((node) => `drop 0 ${node}\n`).join('')}send 0 x\nsleep 8`,
    );
    await session.order({ do: 'comment' });
    const { paxos } = (await session.sample()).nodes[0]!;
    expect([paxos!.quorum, paxos!.decided.at(-1)!.text]).to.deep.equal([2, 'send x']);
  });
});

describe('the table of a protocol', () => {
  const module = moduleBeside('../shell/echo-protocol', import.meta.url);
  const row = {
    summary: 'idle',
    cells: [
      ['node', '2'],
      ['markup', '["<b>"]'],
      ['none', ''],
    ],
  };

  it('has the cells that its definition describes for each simulated node that runs', async () => {
    await using session = await scriptSession('a', 'start 3\ncrash 1', { protocol: module.href });
    await session.order({ do: 'comment' });
    const { nodes } = await session.sample();
    expect((await session.introduce()).view).to.include({ sampled: 'table', tableTitle: 'Echoes' });
    expect([nodes[2]!.table, nodes[1]!.table!.cells]).to.deep.equal([row, []]);
  });

  it('has them for nodes on threads', async () => {
    await using cluster = await startProgram({ name: 'echo', program: module, nodes: 3, journal: 'memory' });
    await using session = await anyClusterSession(cluster, module.href);
    // A node that is still loading the table's module misses a sample.
    await until(async () => (await session.sample()).nodes[2]?.table !== undefined);
    expect((await session.sample()).nodes[2]!.table).to.deep.equal(row);
  });
});

describe('the expected output of a script', () => {
  const newPath = temporaryPaths();
  const script = ['start 1 1', 'set 0 a x', 'get 0 a', 'get 0 b'];

  async function compare(expected: string | undefined, updates = false, name = 'a.sol') {
    const file = join(newPath(), name);
    mkdirSync(join(file, '..'));
    if (expected !== undefined) writeFileSync(file, expected);
    const result = await runExpecting(await load(script), file, { updates });
    return { result, content: existsSync(file) && readFileSync(file, 'utf8') };
  }

  const summaries = {
    'a:x\nb:y\n': 'a.test:5: `get 0 b` printed "b:ERR_KEY", but "b:y" was expected',
    'a:x \nb:ERR_KEY\n': 'a.test:4: `get 0 a` printed "a:x", but "a:x·" was expected',
    'a:x\n': 'a.test:5: `get 0 b` printed "b:ERR_KEY", but no further line was expected',
    'a:x\nb:ERR_KEY\nc\n': 'a.test:5: `get 0 b` printed the last line, but "c" should follow',
  };
  for (const [expected, summary] of Object.entries(summaries))
    it(`differs with: ${summary}`, async () => {
      const { result, content } = await compare(expected);
      expect([(result as Mismatch).summary, content]).to.deep.equal([summary, expected]);
    });

  it('is written on request if it is missing or differs, and otherwise keeps its bytes', async () => {
    for (const before of [undefined, 'a:y\n'])
      expect(await compare(before, true)).to.deep.equal({ result: 'updated', content: 'a:x\nb:ERR_KEY\n' });
    expect(await compare('a:x\r\nb:ERR_KEY\r\n', true)).to.deep.equal({
      result: undefined,
      content: 'a:x\r\nb:ERR_KEY\r\n',
    });
  });

  it('never replaces another kind of file, and says how to create a missing one', async () => {
    expect((await rejectionOf(compare('notes', true, 'a.md'))).message).to.include(
      'only files whose names end with .sol',
    );
    expect((await rejectionOf(compare(undefined))).message).to.include('set SYNOD_UPDATE=1');
  });
});

describe('scenarios', () => {
  const invalid = { protocl: 'raft', protocol: 'rapht', hosts: 'yes', timeoutMs: 0, application: {} };
  for (const [name, value] of Object.entries(invalid))
    it(`rejects the option ${name}: ${JSON.stringify(value)}`, () => {
      const { message } = thrownBy(() => scenarios(new URL('docs/lessons/', ROOT), { [name]: value }));
      expect(message).to.include(name);
    });
});

describe('a saved value', () => {
  for (const value of ['\u001b[2Jhello', 'a\nb', '"\u009b"', 'a \\u0041\t\u202e'])
    it(`is plain text in the script, which stores ${encodeURI(value)} again`, async () => {
      const writer = new ScriptWriter(dialectOf('a', '').grammar);
      writer.addLine('start 1 1');
      expect(
        writer.add({ action: actionNamed('set')!, text: `k ${value}`, values: ['k', value] }, 0),
      ).to.equal(undefined);
      expect(writer.lines[1]).to.match(/^[ -~]+$/);
      expect(await outputOf([...writer.lines, 'get 0 k'])).to.deep.equal([`k:${value}`]);
    });
});
