import { expect } from 'chai';
import type { SetMembers } from '../../../machines/raft/messages.ts';
import type { Members } from '../../../machines/replication/sessions/client-messages.ts';
import { type Leadership, Membership } from '../../../src/cluster/membership/membership.ts';
import { TimeoutError } from '../../../src/errors.ts';

type Report = Partial<Members> & Partial<Pick<Leadership, 'term' | 'request'>>;
type GoalOf = (voters: readonly string[]) => readonly string[];

/**
 * Runs changes in turn on one connection, against a leader that gives these reports, one per poll. Returns the messages
 * sent to the leader.
 */
async function runChanges(reports: readonly Report[], ...goals: GoalOf[]): Promise<SetMembers[]> {
  const sent: SetMembers[] = [];
  let poll = 0;
  const membership = new Membership({
    clock: {
      now: () => poll,
      soon: queueMicrotask,
      after: (_, run) => {
        queueMicrotask(run);
        return () => {};
      },
    },
    leadership: async () => {
      const report = reports[Math.min(poll, reports.length - 1)];
      poll += 1;
      const members = { voters: [], learners: [], changing: false, ...report };
      return { leader: '0', term: 1, ...report, members };
    },
    setMembers: (_, message) => sent.push(message),
    transferLeadership: () => {},
    isUp: () => true,
    unanswered: ({ what }, timeoutMs) => new TimeoutError(what, timeoutMs),
  });
  for (const goalOf of goals) {
    const goalFor = ({ voters }: Members): readonly string[] => goalOf(voters);
    await membership.set({ what: 'a change', node: undefined, goalFor }, { timeoutMs: 100 });
  }
  return sent;
}

function adding(node: string): GoalOf {
  return (voters) => [...voters.filter((voter) => voter !== node), node];
}

const votersIn = (sent: SetMembers[]): string[] => sent.map(({ voters }) => voters.join(' '));
const numbersIn = (sent: SetMembers[]): number[] => sent.map(({ request }) => request!.number);

describe('Membership.set', () => {
  it('waits for a change in progress and builds on its result', async () => {
    const sent = await runChanges(
      [
        // A joint configuration that is removing node 0.
        { voters: ['0', '1', '2'], changing: true },
        { voters: ['1', '2'], changing: true },
        { voters: ['1', '2'] },
        { voters: ['1', '2', '3'] },
      ],
      adding('3'),
    );
    expect(votersIn(sent)).to.deep.equal(['1 2 3']);
  });

  it('resends its request until the leader reports it as its target', async () => {
    const sent = await runChanges(
      [
        { voters: ['0', '1'] },
        { voters: ['0', '1'] },
        { voters: ['0', '1'], learners: ['2'], target: ['0', '1', '2'] },
        // The leader has lost its target.
        { voters: ['0', '1'], learners: ['2'] },
        { voters: ['0', '1', '2'], changing: true },
        { voters: ['0', '1', '2'] },
      ],
      adding('2'),
    );
    expect(votersIn(sent)).to.deep.equal(['0 1 2', '0 1 2', '0 1 2']);
  });

  it('uses a new number only once the leader has accepted the last one, from any connection', async () => {
    const reports = [
      { voters: ['0'], request: 4 },
      { voters: ['0'], request: 4 },
      { voters: ['0'], request: 5 },
      { voters: ['0', '1'], request: 6 },
    ];
    expect(numbersIn(await runChanges(reports, adding('1')))).to.deep.equal([5, 5, 6]);
  });

  it('does not carry the numbers of an earlier leader over', async () => {
    const reports = [
      { voters: ['0'], request: 7 },
      { voters: ['0'], request: 0, term: 2 },
      { voters: ['0', '1'], request: 1, term: 2 },
    ];
    expect(numbersIn(await runChanges(reports, adding('1')))).to.deep.equal([8, 1]);
  });
});
