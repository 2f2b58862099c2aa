import { expect } from 'chai';
import { PAXOS_COMMIT_DEFAULTS, quorumMs } from '../../../machines/paxos-commit/settings.ts';
import { receivers, sent, spawned } from '../role-driver.ts';
import { CLIENT, CoordinatorDriver, outcomesIn } from './coordinator-driver.ts';

const { retryMs, voteTimeoutMs } = PAXOS_COMMIT_DEFAULTS;
const ABORTED = [1, 'aborted', 'timeout'];

/** Returns a leader to which only follower 2 has responded. */
function withOneMissing(): CoordinatorDriver {
  const coordinator = new CoordinatorDriver();
  coordinator.lead(1);
  coordinator.receiveStatusFrom('2');
  return coordinator;
}

describe('a Paxos Commit leader with unreachable followers', () => {
  it('starts no group until all followers have responded', () => {
    const coordinator = new CoordinatorDriver();
    expect(receivers(coordinator.lead(1), 'status')).to.deep.equal(['1/participant', '2/participant']);
    expect(spawned(coordinator.commit('a'), 'leader')).to.deep.equal([]);
    expect(spawned(coordinator.receiveStatusFrom('2'), 'leader')).to.deep.equal([]);
    expect(spawned(coordinator.receiveStatusFrom('1'), 'leader')).to.have.length(1);
    expect(spawned(coordinator.commit('b'), 'leader')).to.have.length(1);
  });

  it('probes missing followers periodically, and immediately when a transaction arrives', () => {
    const coordinator = withOneMissing();
    expect(receivers(coordinator.role.pass(retryMs), 'status')).to.deep.equal(['1/participant']);
    expect(receivers(coordinator.commit('a'), 'status')).to.deep.equal(['1/participant']);
  });

  it('aborts a transaction that waits voteTimeoutMs for a follower, without starting a higher ballot', () => {
    const coordinator = withOneMissing();
    coordinator.commit('a');
    expect(outcomesIn(coordinator.role.pass(voteTimeoutMs - 1))).to.deep.equal([]);
    const effects = coordinator.role.pass(1);
    expect(outcomesIn(effects)).to.deep.equal([ABORTED]);
    expect(spawned(effects, 'scout')).to.deep.equal([]);
  });

  it('hands leadership to a node that can reach all followers', () => {
    const coordinator = withOneMissing();
    expect(receivers(coordinator.role.pass(3 * retryMs), 'survey')).to.deep.equal([
      '1/coordinator',
      '2/coordinator',
    ]);
    coordinator.commit('a');
    const reach = (...followers: string[]) =>
      coordinator.receive({ type: 'reach', followers }, '2/coordinator');
    reach('2');
    expect(
      sent(coordinator.role.pass(retryMs), 'handOver'),
      'node 2 cannot reach follower 1 either',
    ).to.deep.equal([]);
    expect(sent(reach('1', '2'), 'handOver'), 'follower 1 may have just returned').to.deep.equal([]);
    const effects = coordinator.role.pass(retryMs);
    expect(sent(effects, 'handOver')).to.deep.equal([
      ['2/coordinator', { type: 'handOver', ballot: { round: 1, leader: '0' } }],
    ]);
    expect(outcomesIn(effects), 'the client can retry on the new leader').to.deep.equal([ABORTED]);
    reach('1', '2');
    expect(
      sent(coordinator.role.pass(retryMs), 'handOver'),
      'no second handover while the first is pending',
    ).to.deep.equal([]);
  });

  it('remains the leader while a majority responds to its heartbeats, and steps down afterwards', () => {
    const coordinator = withOneMissing();
    const limitMs = quorumMs(PAXOS_COMMIT_DEFAULTS);
    const open = () => coordinator.receive({ type: 'open', nonce: 'n' }, CLIENT);
    for (let round = 0; round < 3; round++) {
      coordinator.role.pass(limitMs - 1);
      expect(sent(open(), 'opened')).to.have.length(1);
      coordinator.receive({ type: 'heartbeatReply' }, '2/coordinator');
    }
    coordinator.role.pass(limitMs);
    expect(sent(open(), 'redirect')).to.deep.equal([[CLIENT, { type: 'redirect', leader: undefined }]]);
  });

  it('accepts a handover unless it knows of a higher ballot', () => {
    const asked = (round: number) => {
      const coordinator = new CoordinatorDriver({
        isFirstLeader: false,
        promised: { round: 4, leader: '1' },
      });
      const ballot = { round, leader: '1' };
      return spawned(coordinator.receive({ type: 'handOver', ballot }, '1/coordinator'), 'scout');
    };
    expect(asked(4)).to.have.length(1);
    expect(asked(3)).to.deep.equal([]);
  });

  it('responds to a survey with the followers reached since the last survey, and probes them again', () => {
    const coordinator = new CoordinatorDriver({ isFirstLeader: false });
    const survey = (round = 1) =>
      coordinator.receive({ type: 'survey', ballot: { round, leader: '1' } }, '1/coordinator');
    coordinator.receiveStatusFrom('1', '2');
    const effects = survey();
    expect(sent(effects, 'reach')).to.deep.equal([['1/coordinator', { type: 'reach', followers: [] }]]);
    expect(receivers(effects, 'status')).to.deep.equal(['1/participant', '2/participant']);
    coordinator.receiveStatusFrom('2');
    expect(sent(survey(), 'reach')[0]![1]).to.deep.include({ followers: ['2'] });
    expect(sent(survey(), 'reach')[0]![1]).to.deep.include({ followers: [] });
    coordinator.receiveStatusFrom('2');
    expect(sent(survey(2), 'reach')[0]![1], 'a survey from a later leader').to.deep.include({
      followers: [],
    });
  });

  it('aborts the transactions that are not in a group when it loses leadership', () => {
    const coordinator = new CoordinatorDriver();
    coordinator.lead(1);
    coordinator.receiveStatusFrom('1', '2');
    coordinator.commit('a');
    expect(spawned(coordinator.commit('a'), 'leader'), 'the transaction waits for the lock').to.deep.equal(
      [],
    );
    const heartbeat = { type: 'heartbeat', ballot: { round: 2, leader: '1' } };
    expect(outcomesIn(coordinator.receive(heartbeat, '1/coordinator'))).to.deep.equal([
      [2, 'aborted', 'timeout'],
    ]);
    // Only the next leader knows the outcome of the first transaction. The third arrived too late.
    expect(outcomesIn(coordinator.commit('b'))).to.deep.equal([[3, 'aborted', 'timeout']]);
  });
});
