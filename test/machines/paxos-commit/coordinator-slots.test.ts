import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import type { Pvalue } from '../../../machines/paxos/ballot.ts';
import type { CommanderInput } from '../../../machines/paxos/leader/commander.ts';
import type { Collect } from '../../../machines/paxos/messages.ts';
import type { GroupCoordinatorInput } from '../../../machines/paxos-commit/group-coordinator.ts';
import { packOrigins } from '../../../machines/paxos-commit/origins.ts';
import { PAXOS_COMMIT_DEFAULTS } from '../../../machines/paxos-commit/settings.ts';
import { encodeVote } from '../../../machines/paxos-commit/vote.ts';
import { NO_OP } from '../../../machines/replication/sessions/batch.ts';
import { sent, spawned } from '../role-driver.ts';
import { CoordinatorDriver } from './coordinator-driver.ts';

const settings = { ...PAXOS_COMMIT_DEFAULTS, acceptedSlotsMax: 64 };
const EARLIER = { round: 0, leader: '1' };
const ids = { idsBelow: 1000, areAllReserved: true };

/** Returns the yes votes of both followers on a group. */
function votes(group: number, firstSlot: number): Pvalue[] {
  const participants = ['1', '2'];
  const batch = encodeVote({
    group,
    count: 1,
    participants,
    firstSlot,
    origins: packOrigins([]),
    refused: [],
  });
  return [firstSlot, firstSlot + 1].map((slot) => ({ ballot: EARLIER, slot, batch }));
}

function noOp(slot: number): Pvalue {
  return { ballot: EARLIER, slot, batch: NO_OP };
}

/** Lets time pass while a majority responds, and gets every proposal chosen. Returns the effects after `first`. */
function settle(coordinator: CoordinatorDriver, first: readonly Effect[]): Effect[] {
  const effects = [...first];
  for (let index = 0, retries = 0; retries < 20; index++) {
    for (const { key, input } of spawned(effects.slice(index, index + 1), 'commander')) {
      const output = { kind: 'decided', slot: (input as CommanderInput).pvalue.slot };
      effects.push(...coordinator.receive({ type: 'done', output }, `0/commander/${key}`));
    }
    if (index < effects.length - 1) continue;
    effects.push(...coordinator.role.pass(settings.retryMs));
    coordinator.receive({ type: 'heartbeatReply' }, '1/coordinator');
    retries += 1;
  }
  return effects;
}

function floorsIn(effects: readonly Effect[]): number[] {
  return sent(effects, 'collect').map(([, message]) => (message as Collect).floor);
}

describe('a Paxos Commit leader that recovers more than acceptedSlotsMax slots', () => {
  it('raises the floor as often as necessary', () => {
    const coordinator = new CoordinatorDriver({ settings });
    settle(coordinator, coordinator.lead(1, { accepted: [noOp(300)], ids }));
    expect(coordinator.role.is('active')).to.equal(true);
  });

  it('never raises the floor to a slot inside a group', () => {
    const coordinator = new CoordinatorDriver({ settings });
    const effects = settle(coordinator, coordinator.lead(1, { accepted: votes(7, 64), ids }));
    expect(floorsIn(effects)).to.include(64).and.not.include(65);
    const groups = spawned(effects, 'leader').map(({ input }) => (input as GroupCoordinatorInput).group);
    expect(groups.map(({ id, decision }) => [id, decision?.commits])).to.deep.equal([[7, true]]);
  });
});

describe('a Paxos Commit leader whose open group has filled the acceptors', () => {
  it('carries the group to no slot that the acceptors would reject', () => {
    const coordinator = new CoordinatorDriver({ settings });
    const effects = coordinator.lead(1, { accepted: [...votes(7, 1), noOp(32)], ids });
    const { group } = spawned(effects, 'leader')[0]!.input as GroupCoordinatorInput;
    group.acknowledged.add('1');
    coordinator.receiveStatusFrom('1');
    expect(coordinator.role.is('active.slots.near')).to.equal(true);
  });
});
