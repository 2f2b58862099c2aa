import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { LINES_MAX } from '../../../../src/tools/simulation/search/summary.ts';
import { moduleBeside } from '../../../files.ts';
import { Workplace } from '../synod-process.ts';

const FAULTY = fileURLToPath(moduleBeside('../../tools/simulation/support/faulty-paxos', import.meta.url));

describe('synod search', () => {
  let workplace: Workplace;
  beforeEach(() => {
    workplace = new Workplace();
  });
  afterEach(() => workplace[Symbol.dispose]());

  it('reports the number of states reached, and resumes from the runs saved by --keep', async () => {
    const file = join(workplace.path, 'kept.jsonl');
    const args = ['search', '--protocol', 'raft', '--nodes', '3', '--keep', file];
    const first = await workplace.run([...args, '--runs', '20']);
    expect(first.stderr).to.equal('');
    expect(first.stdout).to.match(/^raft: 20 runs reached \d+ states, \d+ runs kept; no violations; /);
    expect(first.status).to.equal(0);
    const kept = readFileSync(file, 'utf8').trim().split('\n').slice(1);
    expect(kept).to.have.length.above(3);
    const resumed = await workplace.run([...args, '--runs', String(kept.length), '--json']);
    expect(JSON.parse(resumed.stdout)).to.include({ protocol: 'raft', runs: kept.length });
    expect(JSON.parse(resumed.stdout).states).to.be.above(200);
  });

  it('neither runs nor forgets the saved runs whose faults the protocol no longer lists', async () => {
    const greeters = moduleBeside('../../cluster/programs/greeters-protocol', import.meta.url);
    const simulation = import.meta.resolve('synod/simulation');
    const kept = join(workplace.path, 'kept.jsonl');
    const resume = async (faults: string, runs: string) => {
      const module = workplace.file(
        'protocol.mjs',
        `import { defineProtocol } from '${simulation}';
        import { protocol as all } from '${greeters}';
        const invariants = { up: ({ actors }) => ${faults}.length > 0 || actors('peer', { nodes: 'up' }).length === 2 };
        export const protocol = defineProtocol({ ...all.definition, sizes: [2], faults: ${faults}, invariants });`,
      );
      const { status } = await workplace.run([
        'search',
        '--protocol',
        module,
        '--keep',
        kept,
        '--runs',
        runs,
      ]);
      return { status, lines: readFileSync(kept, 'utf8').split('\n') };
    };
    const { lines } = await resume("['crash']", '10');
    const narrowed = await resume('[]', '3');
    expect(narrowed.status).to.equal(0);
    expect(narrowed.lines).to.include.members(lines.filter((line) => line.includes('"crash"')));
    expect((await resume("['crash']", '1')).lines).to.have.length(narrowed.lines.length);
  });

  it('explains a violation in a limited number of lines and writes a trace that reproduces it', async () => {
    const file = join(workplace.path, 'found.jsonl');
    const args = ['search', '--protocol', FAULTY, '--nodes', '3', '--runs', '50', '--trace', file];
    const { status, stdout } = await workplace.run(args);
    expect(status).to.equal(1);
    const lines = stdout.trimEnd().split('\n');
    expect(lines[0]).to.match(/^reads are confirmed: /);
    expect(lines.filter((line) => line.startsWith('  '))).to.have.length.within(2, LINES_MAX);
    expect(stdout).to.match(/p1a \{ ballot: \{ round: \d+, .*acceptor sets ballot: \{ round: \d+, /);
    expect(lines.at(-2)).to.match(/^\d+ of \d+ injected faults are needed; reproduce: npx synod replay /);
    const replayed = await workplace.run(['replay', file]);
    expect(replayed.status).to.equal(1);
    expect(replayed.stdout).to.contain(lines[0]);
  });

  describe('with a protocol whose workload never sends its operation', () => {
    const moduleWith = (context: string, invariant: string) =>
      workplace.file(
        'protocol.mjs',
        `import { send } from '${import.meta.resolve('synod/runtime')}';
        import { defineProtocol } from '${import.meta.resolve('synod/simulation')}';
        import { createMachine } from '${import.meta.resolve('xstate')}';
        const actions = ({ event }) => send(event.from, { type: 'ok' });
        const peer = createMachine({
          context: () => (${context}),
          initial: 'whole',
          on: { go: { actions } },
          states: { whole: { on: { break: { target: 'broken', actions } } }, broken: {} },
        });
        export const program = () => ({ roles: { peer }, start: [{ role: 'peer' }] });
        export const protocol = defineProtocol({
          name: 'fragile', program: import.meta.url, sizes: [2], messages: ['go'], faults: [],
          workload: ({ request }) => request('0/peer', { type: 'go' }),
          operations: [{ to: '1/peer', message: { type: 'break' } }],
          invariants: { whole: ({ actors }) => ${invariant} },
        });`,
      );
    const IS_WHOLE = "actors('peer').every(({ value }) => value === 'whole')";

    it('reports the violation of a random walk, and saves a run that replay accepts', async () => {
      const file = join(workplace.path, 'found.jsonl');
      const search = (...args: string[]) => workplace.run(['search', '--trace', file, ...args]);
      const module = moduleWith('{}', IS_WHOLE);
      const { status, stdout } = await search('--protocol', module, '--until', '1h');
      expect(stdout).to.match(/^whole: .*\n {2}1 is asked to break; peer enters broken/);
      expect(stdout).to.include('found by a random walk, shortened to 1 event; reproduce: npx synod replay ');
      expect(status).to.equal(1);
      const replayed = await workplace.run(['replay', file]);
      expect([replayed.status, replayed.stdout.includes('1 is asked to break')]).to.deep.equal([1, true]);
      expect((await workplace.run(['replay', file, '--step'])).status).to.equal(2);
      expect((await search('--protocol', module, '--runs', '3')).status).to.equal(0);
      // The trace of a simulation replaces the saved run.
      expect((await search('--protocol', moduleWith('{}', 'false'), '--runs', '1')).status).to.equal(1);
      expect(readFileSync(file, 'utf8')).to.match(/^\{"trace"/);
    });

    it('fails if a walk reaches a mistake in the protocol', async () => {
      const module = moduleWith('{}', `${IS_WHOLE} || 'broken'`);
      const { status, stderr } = await workplace.run(['search', '--protocol', module, '--until', '1h']);
      expect([status, stderr.includes('whole')]).to.deep.equal([2, true]);
    });

    it('says why it takes no walks, and still runs the simulations', async () => {
      const module = moduleWith('{ call() {} }', IS_WHOLE);
      const { stdout } = await workplace.run(['search', '--protocol', module, '--until', '5s']);
      expect(stdout).to.match(/; no violations; .*\nnote: no random walks were taken: .*call is a function/);
    });
  });

  it('rejects a --keep file that is malformed or from another protocol, and names the file', async () => {
    const files = [
      workplace.file('other.jsonl', '{"kept":"synod","version":1,"protocol":"paxos"}\n'),
      workplace.file('notes.txt', 'nothing\n'),
      workplace.file('cut.jsonl', '{"kept":"synod","version":1,"protocol":"raft"}\n{"seed":1,\n'),
    ];
    for (const file of files) {
      const { status, stderr } = await workplace.run(['search', '--protocol', 'raft', '--keep', file]);
      expect(status).to.equal(2);
      expect(stderr).to.contain(file);
    }
  });
});
