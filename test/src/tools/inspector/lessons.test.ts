import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { scenarios } from 'synod/mocha';
import { readLessons } from '../../../../src/tools/inspector/lessons.ts';
import type { HistoryRecord } from '../../../../src/tools/inspector/messages.ts';
import type { ClusterSample } from '../../../../src/tools/inspector/samples/samples.ts';
import { scriptSession } from '../../../../src/tools/inspector/sessions/script-session.ts';
import type { Session } from '../../../../src/tools/inspector/sessions/session.ts';
import { loadScenario } from '../../../../src/tools/scenario/scenario.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside, ROOT } from '../../../files.ts';

const FOLDER = new URL('docs/lessons/', ROOT);

const recordsOf = ({ history }: Session) => history.from(0, Number.POSITIVE_INFINITY);
const phaseOf = (session: Session) =>
  recordsOf(session).findLast((record) => record.event === 'narration')?.phase;
const outputOf = (session: Session) =>
  recordsOf(session).flatMap((record) => (record.event === 'outcome' && record.text) || []);

/** Plays a script to its end, and returns the nodes at the end of each comment's commands. */
async function play(session: Session): Promise<ClusterSample['nodes'][]> {
  const stops = [];
  while (phaseOf(session) !== 'finished') {
    expect(await session.order({ do: 'comment' })).to.equal(undefined);
    expect(phaseOf(session), outputOf(session).join()).not.to.equal('interrupted');
    stops.push((await session.sample()).nodes);
  }
  return stops;
}

function lineOf(record: HistoryRecord): string | [] {
  if (record.event === 'state')
    return `${record.actor} ${JSON.stringify(record.after).replaceAll(/[{}"]/g, '')}`;
  if (record.event === 'crash' || record.event === 'start') return `${record.event} ${record.node}`;
  if (record.event === 'send') return `${record.from}>${record.to} ${record.messages}`;
  return record.event === 'order' ? record.text : [];
}

const traceOf = (session: Session): string => recordsOf(session).flatMap(lineOf).join('\n');

/** Checks that a trace has these events in this order, and returns what follows each of them, up to the next. */
function expectInOrder(trace: string, ...events: string[]): string[] {
  const parts = new RegExp(`${events.join('(.*?)')}(.*)`, 's').exec(trace);
  expect(parts, events.join(', ')).to.be.an('array');
  return parts!.slice(1);
}

/** For each title: finds its event in the trace, and what the narration says at each stop. */
const CHECKS: Record<string, (trace: string, stops: ClusterSample['nodes'][]) => void> = {
  'Paxos loses its leader between the phases'(trace, stops) {
    const [, beforeCrash] = expectInOrder(
      trace,
      '0/scout/1.0 adopted',
      '0/commander/1.0.3 gathering',
      'crash 0',
      '2/scout/2.2 adopted',
      '2/commander/2.2.3 decided',
    );
    expect(beforeCrash).not.to.include('p2a');
    expect(JSON.stringify(stops[2])).not.to.include('milk');
    expect(stops[2]![2]!.timer!.leftMs).to.be.below(stops[2]![1]!.timer!.leftMs);
    expect(stops[3]![2]!.paxos!.replies).to.deep.equal([
      { label: 'scout, ballot 2.2', from: ['2'], needed: 2 },
    ]);
    expect(stops[4]![2]!.paxos!.replies).to.deep.equal([
      { label: 'commander, slot 3', from: ['2'], needed: 2 },
    ]);
    expect(stops[5]![2]!.paxos!.decided.at(-1)).to.deep.equal({ slot: 3, text: 'send milk' });
  },
  'Two Paxos leaders compete'(trace, stops) {
    const parts = expectInOrder(
      trace,
      '0/leader active',
      '2/leader active',
      '2/commander/2.2.2 decided',
      '0/commander/1.0.2 preempted',
      '0/leader preempted',
    );
    expect(parts.slice(0, 3).join()).not.to.include('0/leader preempted');
    const lastAccepted = (stop: number) =>
      Object.values(stops[stop]!).map(({ paxos }) => Object.values(paxos!.accepted.at(-1)!).join(' '));
    expect(lastAccepted(1)).to.deep.equal(['2 1.0 send milk', '2 1.0 send milk', '1 1.0 new client']);
    for (const stop of [3, 4])
      expect(lastAccepted(stop)).to.deep.equal(['3 1.0 send juice', '2 2.2 send milk', '2 2.2 send milk']);
  },
  'A Raft leader overwrites an uncommitted entry'(trace, stops) {
    expectInOrder(
      trace,
      'send 0 milk',
      '2/server candidate:preVote',
      '2/server leader',
      '0/server follower',
      '2>0 [\\w,]*appendEntries',
    );
    expect(stops[2]![2]!.raft!.replies).to.deep.equal([{ label: 'votes', from: ['2'], needed: 2 }]);
    expect(
      stops
        .slice(3)
        .map((nodes) => ({ ...nodes[0]!.raft!.entries.at(-1), commitIndex: nodes[0]!.raft!.commitIndex })),
    ).to.deep.equal([
      { index: 3, term: 1, text: 'send milk', commitIndex: 2 },
      { index: 3, term: 2, text: 'no-op', commitIndex: 3 },
      { index: 4, term: 2, text: 'send milk', commitIndex: 4 },
    ]);
  },
  'Two-phase commit blocks'(trace, stops) {
    const parts = expectInOrder(trace, 'crash 0', 'ready:inquiring', 'UNCERTAIN', 'start 0', ' committed');
    expect(parts.slice(0, 3).join()).not.to.match(/committed|aborted/);
    expect(
      Object.values(stops[2]!).map(({ transactions }) => transactions!.transactions.at(-1)!.records.at(-1)),
    ).to.deep.equal(['COMMIT', 'READY', 'READY']);
  },
  'Paxos Commit does not block'(trace, stops) {
    expect(expectInOrder(trace, 'crash 0', 'adopted', ' committed', ' committed').join()).not.to.match(
      /start 0|inquiring/,
    );
    expect(stops[1]![1]!.transactions!.transactions.at(-1)).to.deep.include({
      records: ['READY'],
      accepted: ['1 voted yes', '2 voted yes'],
    });
  },
  'A partition produces concurrent versions'(trace, stops) {
    expectInOrder(
      trace,
      'disconnect 1 2',
      '2/router listening:noPeer',
      '0/router listening:somePeers',
      '2/router listening:allPeers',
    );
    expect(stops[1]![0]!.versions!.routes).to.deep.equal([
      [1, 1],
      [2, 1],
    ]);
    expect(stops[3]![1]!.versions!.keys[0]!.versions).to.deep.equal([
      { text: 'juice', writer: 0, clock: '0:2', writes: 2, isVisible: false },
      { text: 'milk', writer: 2, clock: '0:1 2:1', writes: 2, isVisible: true },
    ]);
    expect(stops[4]![1]!.versions!.keys[0]!.versions.map(({ clock }) => clock)).to.deep.equal(['0:3 2:1']);
  },
  'An acceptor breaks its promise'(_trace, stops) {
    const inSlot = (stop: number, part: 'accepted' | 'decided') =>
      Object.values(stops[stop]!).map(({ paxos }) => paxos![part].find(({ slot }) => slot === 2)?.text);
    expect(inSlot(1, 'accepted')).to.deep.equal(['send milk', undefined, undefined]);
    expect(inSlot(2, 'accepted')).to.deep.equal(['send milk', 'no-op', 'no-op']);
    expect(inSlot(2, 'decided')).to.deep.equal([undefined, 'no-op', 'no-op']);
    expect(inSlot(3, 'accepted')).to.deep.equal(['send milk', 'send milk', 'no-op']);
    expect(inSlot(3, 'decided')).to.deep.equal(['send milk', 'no-op', 'no-op']);
  },
};

describe('the lesson', () => {
  for (const { name, title, open } of readLessons())
    it(`"${title}" shows that, and has the same run without the inspector`, async () => {
      await using session = await open();
      const stops = await play(session);
      CHECKS[title]!(traceOf(session), stops);

      const times: string[] = [];
      const file = fileURLToPath(new URL(`${name}.test`, FOLDER));
      const scenario = await loadScenario(file, readFileSync(file, 'utf8'));
      await scenario.run({ dataDir: '', print() {}, watch: ({ state }) => void times.push(state) });
      expect(times).to.deep.equal(
        recordsOf(session).flatMap(({ event, atMs }) =>
          event === 'outcome' ? `at ${atMs.toFixed(1)} ms` : [],
        ),
      );
    });

  scenarios(FOLDER);
});

describe('a script in the inspector', () => {
  it('runs command by command, ends at a fault of the viewer, and resumes from an earlier moment', async () => {
    await using session = await scriptSession(
      'a',
      '# One\n# line\n#\n# Two\nstart 3 1\nset 0 a 1\nsleep 50\nget 0 a',
    );
    expect(recordsOf(session)[0]).to.deep.include({ paragraphs: ['One line', 'Two'] });
    await session.order({ do: 'command' });
    expect(traceOf(session)).not.to.include('set 0');
    await session.order({ do: 'command' });
    const to = session.history.end - 1;
    await session.order({ do: 'crash', node: '0' });
    while (session.clock.nowMs < 500) await session.order({ do: 'step' });
    expect([phaseOf(session), outputOf(session)]).to.deep.equal(['interrupted', ['node 0 is down']]);
    expect(traceOf(session)).not.to.include('sleep 50');
    expect(await session.order({ do: 'comment' })).to.equal('No script is running');
    await session.order({ do: 'rewind', to });
    await play(session);
    expect(outputOf(session)).to.deep.equal(['a:1']);
  });

  it("runs a user's protocol in virtual time", async () => {
    const module = fileURLToPath(moduleBeside('../shell/echo-protocol', import.meta.url));
    await using session = await scriptSession(
      'a',
      'start 2\nsleep 500000\nrequest 1/server {"type":"read","value":7}',
      { protocol: module },
    );
    await play(session);
    expect(outputOf(session)).to.deep.equal(['{"type":"echo","value":7}']);
    expect(session.clock.nowMs).to.be.above(500_000);
  });

  for (const [protocol, message] of [
    ['paxos', 'p2a'],
    ['raft', 'appendEntries'],
  ] as const)
    for (const [sent, command] of ['crashBefore', 'crashAfter'].entries())
      it(`lets a leader of ${protocol} send ${message} to ${sent} others after ${command}`, async () => {
        await using session = await scriptSession(
          'a',
          `start 3 1\n${command} 0 ${message}\nset 0 a 1\nget 0 a`,
          { protocol },
        );
        await play(session);
        expect(expectInOrder(traceOf(session), 'set 0 a 1', 'crash 0')[0]!.split(message)).to.have.length(
          sent + 1,
        );
        expect(outputOf(session)).to.deep.equal(['a:1']);
      });

  it('is rejected with its mistake', async () => {
    for (const [script, mistake] of [
      ['# nothing', 'the script is empty'],
      ['# protocol: eventual\nstabilize', 'starts no node'],
      ['# simulator: seed one\nstart 1 1', 'a:1: write "# simulator: seed 1"'],
      ['start 1 1\n# simulator: seed 1', 'before the first command'],
      ['start 2 1\ncrashBefore 0 appendEntries', 'Use one of p1a'],
      ['start 2 1\ndrop 1 1', 'must differ'],
    ] as const)
      expect((await rejectionOf(scriptSession('a', script))).message).to.include(mistake);
  });
});
