import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import { early, receivers, sent } from '../role-driver.ts';
import { ServerDriver } from './server-driver.ts';
import { settings } from './values.ts';

const { heartbeatMs, leaseMs, retryMs } = settings();
const FIVE = ['0', '1', '2', '3', '4'];

/** Returns the leader of term 1, with its no-op committed. */
function leading(options: ConstructorParameters<typeof ServerDriver>[0] = {}) {
  const driver = new ServerDriver(options);
  const supporters = options.voters === FIVE ? ['1', '2'] : ['1'];
  driver.lead(...supporters);
  for (const node of supporters) driver.appended(node, 1, 1);
  expect(driver.status().open).to.equal(0);
  return driver;
}

/** Returns the number of the last heartbeat round that the effects start. */
function roundIn(effects: readonly Effect[]): number {
  const [, message] = sent(effects, 'heartbeat').at(-1) as unknown as [string, { round: number }];
  return message.round;
}

function confirmed(effects: readonly Effect[]) {
  return sent(effects, 'readConfirmed').map(([to, message]) => {
    const { ticket, index } = message as unknown as { ticket: string; index: number };
    return `${to} ${ticket} ${index}`;
  });
}

describe('ReadIndex on the leader (thesis, section 6.4)', () => {
  it('confirms a read when a majority acknowledges a heartbeat round that started after the read arrived', () => {
    const driver = leading({ voters: FIVE });
    const before = roundIn(driver.pass(heartbeatMs));
    driver.beatReply('1', 1, before);
    driver.beatReply('2', 1, before);
    const asked = driver.confirmRead('t', '3/replica');
    expect(receivers(asked, 'heartbeat'), 'only the fastest followers').to.deep.equal([
      '1/server',
      '2/server',
    ]);
    expect(early(asked)).to.deep.equal(['heartbeat', 'heartbeat']);
    expect(confirmed(driver.beatReply('3', 1, before)), 'a late reply to the previous round').to.deep.equal(
      [],
    );
    expect(confirmed(driver.beatReply('1', 1, roundIn(asked)))).to.deep.equal([]);
    expect(confirmed(driver.beatReply('1', 1, roundIn(asked))), 'a duplicate reply').to.deep.equal([]);
    expect(confirmed(driver.beatReply('2', 1, roundIn(asked)))).to.deep.equal(['3/replica t 1']);
  });

  it('confirms a read with the next regular heartbeat if one of the fastest followers does not reply', () => {
    const driver = leading();
    driver.beatReply('1', 1, roundIn(driver.pass(heartbeatMs)));
    expect(receivers(driver.confirmRead('t'), 'heartbeat')).to.deep.equal(['1/server']);
    const asked = driver.pass(heartbeatMs);
    expect(receivers(asked, 'heartbeat')).to.deep.equal(['1/server', '2/server']);
    expect(confirmed(driver.beatReply('2', 1, roundIn(asked)))).to.deep.equal(['0/replica t 1']);
    expect(receivers(driver.confirmRead('u'), 'heartbeat')).to.deep.equal(['2/server']);
  });

  it('does not confirm a read with a round that was already in flight when the read arrived', () => {
    const driver = leading();
    const inFlight = roundIn(driver.pass(heartbeatMs));
    expect(
      receivers(driver.confirmRead('t'), 'heartbeat'),
      'the read waits for the next round',
    ).to.deep.equal([]);
    const effects = driver.beatReply('1', 1, inFlight);
    expect(confirmed(effects)).to.deep.equal([]);
    expect(confirmed(driver.beatReply('1', 1, roundIn(effects)))).to.deep.equal(['0/replica t 1']);
  });

  it('batches all reads that arrive during a round into one following round', () => {
    const driver = leading();
    driver.beatReply('1', 1, roundIn(driver.pass(heartbeatMs)));
    const asked = driver.confirmRead('t1');
    const meanwhile = ['t2', 't3'].flatMap((ticket) => [...driver.confirmRead(ticket, '2/replica')]);
    expect(receivers(meanwhile, 'heartbeat')).to.deep.equal([]);
    const effects = driver.beatReply('2', 1, roundIn(asked));
    expect(confirmed(effects)).to.deep.equal(['0/replica t1 1']);
    expect(receivers(effects, 'heartbeat')).to.have.length(1);
    expect(confirmed(driver.beatReply('1', 1, roundIn(effects)))).to.deep.equal([
      '2/replica t2 1',
      '2/replica t3 1',
    ]);
    expect(confirmed(driver.beatReply('2', 1, roundIn(effects))), 'once').to.deep.equal([]);
  });

  it('confirms no read until it has committed an entry of its own term', () => {
    const driver = new ServerDriver();
    driver.lead();
    driver.confirmRead('t');
    const round = roundIn(driver.pass(heartbeatMs));
    expect(confirmed(driver.beatReply('1', 1, round))).to.deep.equal([]);
    expect(confirmed(driver.appended('1', 1, 1))).to.deep.equal(['0/replica t 1']);
  });

  it('uses the commit index at the time of confirmation as the read index', () => {
    const driver = leading();
    driver.beatReply('1', 1, roundIn(driver.pass(heartbeatMs)));
    driver.propose(7);
    const asked = driver.confirmRead('t');
    driver.appended('1', 1, 2);
    expect(confirmed(driver.beatReply('1', 1, roundIn(asked)))).to.deep.equal(['0/replica t 2']);
  });

  it("does not count a learner's reply toward confirming a read (section 4.2.1)", () => {
    const driver = leading();
    driver.setMembers('0', '1', '2', '3');
    driver.appended('1', 1, 2);
    const round = roundIn([...driver.pass(heartbeatMs)]);
    driver.beatReply('1', 1, round);
    const asked = driver.confirmRead('t');
    expect(confirmed(driver.beatReply('3', 1, roundIn(asked)))).to.deep.equal([]);
    expect(confirmed(driver.beatReply('2', 1, roundIn(asked)))).to.have.length(1);
  });

  it('requires both majorities of a joint configuration to confirm a read (section 4.3)', () => {
    const driver = leading();
    driver.setMembers('0', '3', '4');
    driver.appended('1', 1, 2);
    // Both learners have caught up.
    for (const node of ['3', '4']) driver.appended(node, 1, 2);
    expect(driver.status().members).to.deep.include({ changing: true });
    driver.confirmRead('t');
    const round = roundIn(driver.pass(heartbeatMs));
    expect(confirmed(driver.beatReply('1', 1, round))).to.deep.equal([]);
    expect(confirmed(driver.beatReply('3', 1, round))).to.deep.equal(['0/replica t 2']);
  });

  it('confirms a read immediately if it is the only voter', () => {
    const driver = new ServerDriver({ voters: ['0'] });
    driver.pass(500);
    expect(confirmed(driver.confirmRead('t1'))).to.deep.equal(['0/replica t1 1']);
    expect(confirmed(driver.confirmRead('t2'))).to.deep.equal(['0/replica t2 1']);
  });

  it('confirms no reads after it steps down', () => {
    const driver = leading();
    driver.confirmRead('t');
    const round = roundIn(driver.pass(heartbeatMs));
    driver.outdated('2', 2);
    expect(confirmed(driver.beatReply('1', 1, round))).to.deep.equal([]);
  });

  it('drops reads beyond `queriesMax`', () => {
    const driver = leading({ settings: { queriesMax: 1 } });
    driver.confirmRead('t1');
    driver.confirmRead('t2');
    const round = roundIn(driver.pass(heartbeatMs));
    expect(confirmed(driver.beatReply('1', 1, round))).to.deep.equal(['0/replica t1 1']);
  });
});

describe('leader leases (thesis, section 6.4.1)', () => {
  /** Returns a leader whose last heartbeat round was acknowledged immediately. */
  function leased() {
    const driver = leading({ settings: { reads: 'lease' } });
    const round = roundIn(driver.pass(heartbeatMs));
    driver.beatReply('1', 1, round);
    return { driver, round };
  }

  it('confirms reads immediately until the lease expires', () => {
    const { driver } = leased();
    expect(confirmed(driver.confirmRead('t1'))).to.deep.equal(['0/replica t1 1']);
    driver.pass(leaseMs - 1);
    expect(confirmed(driver.confirmRead('t2'))).to.deep.equal(['0/replica t2 1']);
    driver.pass(1);
    expect(confirmed(driver.confirmRead('t3'))).to.deep.equal([]);
    const round = roundIn(driver.pass(heartbeatMs));
    expect(confirmed(driver.beatReply('2', 1, round)), 'falls back to a heartbeat round').to.deep.equal([
      '0/replica t3 1',
    ]);
  });

  it('measures the lease from the start of the heartbeat round, not from the reply', () => {
    const driver = leading({ settings: { reads: 'lease' } });
    const round = roundIn(driver.pass(heartbeatMs));
    driver.pass(leaseMs);
    driver.beatReply('1', 1, round);
    expect(confirmed(driver.confirmRead('t'))).to.deep.equal([]);
  });

  it('holds no lease until a majority has replied', () => {
    const driver = leading({ settings: { reads: 'lease' } });
    driver.pass(heartbeatMs);
    expect(confirmed(driver.confirmRead('t'))).to.deep.equal([]);
  });

  it('does not use the lease before it has committed an entry of its own term', () => {
    const driver = new ServerDriver({ settings: { reads: 'lease' } });
    driver.lead();
    driver.beatReply('1', 1, roundIn(driver.pass(heartbeatMs)));
    expect(confirmed(driver.confirmRead('t'))).to.deep.equal([]);
    expect(confirmed(driver.appended('1', 1, 1))).to.deep.equal(['0/replica t 1']);
  });

  it('uses no lease unless `reads` is set to `lease`', () => {
    const driver = leading();
    driver.beatReply('1', 1, roundIn(driver.pass(heartbeatMs)));
    expect(confirmed(driver.confirmRead('t'))).to.deep.equal([]);
  });

  it('does not reuse a lease from one of its earlier terms', () => {
    const { driver } = leased();
    driver.heartbeat(2);
    driver.pass(1);
    driver.requestVote('2', 3, { index: 9, term: 2 }, true);
    driver.lead();
    driver.appended('1', 4, 2);
    expect(confirmed(driver.confirmRead('t'))).to.deep.equal([]);
  });

  it('gives up the lease when it sends TimeoutNow (section 3.10)', () => {
    const { driver } = leased();
    const effects = driver.transfer('1');
    expect(receivers(effects, 'timeoutNow')).to.deep.equal(['1/server']);
    expect(confirmed(driver.confirmRead('t'))).to.deep.equal([]);
  });

  it('acquires no new lease in a term in which it has sent TimeoutNow', () => {
    const { driver } = leased();
    driver.transfer('1');
    driver.pass(settings().electionTimeoutMs + retryMs);
    const round = roundIn(driver.pass(heartbeatMs));
    driver.beatReply('2', 1, round);
    const asked = driver.confirmRead('t');
    expect(confirmed(asked), 'the successor may have been elected by now').to.deep.equal([]);
    expect(confirmed(driver.beatReply('2', 1, roundIn(asked)))).to.deep.equal(['0/replica t 1']);
  });
});
