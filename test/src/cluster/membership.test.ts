import { expect } from 'chai';
import type { Members } from '../../../machines/replication/sessions/client-messages.ts';
import { Membership } from '../../../src/cluster/membership/membership.ts';
import { TimeoutError } from '../../../src/errors.ts';

/**
 * Runs a change against a leader that reports the given memberships, one per poll. Returns the voter sets
 * sent to the leader.
 */
async function runChange(
  reports: readonly Partial<Members>[],
  goalOf: (voters: readonly string[]) => readonly string[],
): Promise<string[]> {
  const sent: string[] = [];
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
      const members = {
        voters: [],
        learners: [],
        changing: false,
        ...reports[Math.min(poll, reports.length - 1)],
      };
      poll += 1;
      return { leader: '0', term: 1, members };
    },
    setMembers: (_, { voters }) => sent.push(voters.join(' ')),
    transferLeadership: () => {},
    isUp: () => true,
    unanswered: ({ what }, timeoutMs) => new TimeoutError(what, timeoutMs),
  });
  const goalFor = ({ voters }: Members): readonly string[] => goalOf(voters);
  await membership.set({ what: 'a change', node: undefined, goalFor }, { timeoutMs: 100 });
  return sent;
}

describe('Membership.set', () => {
  it('waits for a change in progress and builds on its result', async () => {
    const sent = await runChange(
      [
        // A joint configuration that is removing node 0.
        { voters: ['0', '1', '2'], changing: true },
        { voters: ['1', '2'], changing: true },
        { voters: ['1', '2'] },
        { voters: ['1', '2', '3'] },
      ],
      (voters) => [...voters.filter((voter) => voter !== '3'), '3'],
    );
    expect(sent).to.deep.equal(['1 2 3']);
  });

  it('resends its order until the leader reports it as its target', async () => {
    const sent = await runChange(
      [
        { voters: ['0', '1'] },
        { voters: ['0', '1'] },
        { voters: ['0', '1'], learners: ['2'], target: ['0', '1', '2'] },
        // The leader has lost its target, or runs a release that does not report it.
        { voters: ['0', '1'], learners: ['2'] },
        { voters: ['0', '1', '2'], changing: true },
        { voters: ['0', '1', '2'] },
      ],
      (voters) => [...voters.filter((voter) => voter !== '2'), '2'],
    );
    expect(sent).to.deep.equal(['0 1 2', '0 1 2', '0 1 2']);
  });
});
