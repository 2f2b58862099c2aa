import { expect } from 'chai';
import { ROOT } from '../../../files.ts';
import { ended, Workplace } from '../synod-process.ts';

const moduleOf = (name: string) =>
  new URL(`dist/test/src/tools/simulation/user-protocol/${name}.js`, ROOT).href;

const TINY = [
  'explore',
  '--operations',
  '0',
  '--crashes',
  '0',
  '--cuts',
  '0',
  '--timers',
  '3',
  '--surprises',
  '1',
];

describe('synod explore', () => {
  let workplace: Workplace;
  beforeEach(() => {
    workplace = new Workplace();
  });
  afterEach(() => workplace[Symbol.dispose]());

  it('reports the state count, whether the search was complete, and which bounds limited it', async () => {
    const { status, stdout, stderr } = await workplace.run(TINY);
    expect(stderr).to.equal('');
    expect(stdout).to.match(/^raft, 3 nodes, 0 operations: [\d,]+ states, /);
    expect(stdout).to.match(/\nno violations\ncomplete: every run with at most 1 surprise \(/);
    expect(stdout).to.match(/\nlimited by --timers 3: events were skipped in [\d,]+ states\n/);
    expect(status).to.equal(0);
  });

  it('exits with status 3 if it has not completed the bounds that it was given', async () => {
    const { status, stdout } = await workplace.run(['explore', '--surprises', '9', '--until', '1s']);
    expect(stdout).to.include('\nundecided: some runs within the bounds').and.not.include('no violations');
    expect(status).to.equal(3);
  });

  it('prints the result as one JSON line with --json', async () => {
    const { stdout } = await workplace.run([...TINY, '--json']);
    const explored: Record<string, unknown> = JSON.parse(stdout);
    expect(explored).to.include({ protocol: 'raft', isWhole: true });
    expect(explored.bySurprises).to.have.length(2);
  });

  it('replays a saved run, and rejects a file that --save did not write', async () => {
    const settings = { protocol: 'raft', nodes: 3, operations: 1 };
    const events = [{ kind: 'ask', operation: 0, node: 0 }];
    const run = workplace.file('run.json', JSON.stringify({ smallWorld: 1, settings, events }));
    const { status, stdout } = await workplace.run(['explore', '--replay', run]);
    expect(stdout).to.equal(
      'no violations\n  0 is asked to write 1; sends appendEntries (term 1) to 1 and 2\n',
    );
    expect(status).to.equal(0);
    const other = await workplace.run(['explore', '--replay', workplace.file('other.json', '{}')]);
    expect(other.stderr).to.match(/^synod: .*other\.json was not written by synod explore --save\n$/);
    expect(other.status).to.equal(2);
  });

  it('alternates between both kinds of search unless it is given a bound, and reports each', async () => {
    const command = [
      'explore',
      '--protocol',
      moduleOf('lazy-register'),
      '--operations',
      '1',
      '--nodes',
      '1',
      '--until',
      '1h',
    ];
    const { stdout } = await workplace.run(command);
    expect(stdout)
      .to.match(/\n {2}all runs by surprises, .*: done \(/)
      .and.match(/\n {2}all runs in any order, .*: done \(/)
      .and.match(/\n {2}[\d,]+ random walks \(/);
    expect((await workplace.run([...command, '--cuts', '0'])).stdout)
      .to.include('\ncomplete')
      .and.not.include('any order');
  });

  it('ends at its time limit, and on Ctrl-C, while a role runs an endless loop', async () => {
    const command = ['explore', '--protocol', moduleOf('endless-protocol')];
    const { status, stderr } = await workplace.run([...command, '--until', '1s']);
    expect([status, stderr.includes('endless loop')]).to.deep.equal([2, true]);
    const child = workplace.start([...command, '--until', '1h']);
    child.stdout!.once('data', () => child.kill('SIGINT'));
    expect((await ended(child)).status).to.equal(130);
  });

  it('rejects more operations than the protocol lists', async () => {
    const { status, stderr } = await workplace.run([
      'explore',
      '--protocol',
      moduleOf('lazy-register'),
      '--operations',
      '6',
    ]);
    expect([status, stderr.includes('the number that the protocol lists')]).to.deep.equal([2, true]);
  });

  it('rejects a node count that is out of range', async () => {
    const { status, stderr } = await workplace.run(['explore', '--nodes', '6']);
    expect(stderr).to.equal('synod: --nodes must be an integer from 1 to 5, not "6"\n');
    expect(status).to.equal(2);
  });
});
