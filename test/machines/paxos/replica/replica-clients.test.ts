import { expect } from 'chai';
import type { Effect } from '../../../../actors/core/effects.ts';
import { addChunk, openChunk } from '../../replication/counter.ts';
import { receivers, sent } from '../../role-driver.ts';
import { ballot } from '../values.ts';
import { CLIENT, chunkOf, currentReplica, replicaOn } from './replica-driver.ts';

function answers(effects: readonly Effect[]): unknown[] {
  return sent(effects, 'answers').map(([, message]) => message);
}

function answer(id: number, sum: number | undefined) {
  return { type: 'answers', id, first: 0, answers: [[sum === undefined ? [] : [['x', sum]]]] };
}

/** Returns the ticket of the read that the replica asked the leader to confirm. */
function ticketIn(effects: readonly Effect[]): unknown {
  const [asked] = sent(effects, 'confirmRead') as unknown as [[string, { ticket: unknown }]];
  return asked[1].ticket;
}

describe('a Multi-Paxos replica serving clients (PMMC, figure 1)', () => {
  describe('decided commands', () => {
    it('are applied in slot order, each exactly once (R1)', () => {
      const { decide, state } = currentReplica();
      decide(2);
      decide(3);
      expect(state.applied).to.equal(0);
      decide(1);
      expect(state.applied).to.equal(3);
      decide(2);
      expect(state.query('counter', 'x')).to.deep.equal([['x', 2]]);
    });

    it("are applied from the local acceptor's pvalue if the decision carries no batch", () => {
      const { receive, state } = currentReplica();
      const number = ballot(1, 'b');
      receive({ type: 'accepted', ballot: number, slot: 1, batch: [chunkOf(1)] }, 'a/acceptor');
      expect(state.applied).to.equal(0);
      receive({ type: 'decision', ballot: number, slot: 1 }, 'b/commander/1.b.1');
      expect(state.applied).to.equal(1);
    });

    it('advance the applied slot even if they are no-ops', () => {
      const { receive, state } = currentReplica();
      receive({ type: 'decision', ballot: ballot(1, 'b'), slot: 1, batch: [] }, 'b/commander/1.b.1');
      expect(state.applied).to.equal(1);
    });

    it("get a response only from the replica on the leader's node", () => {
      const onLeader = currentReplica();
      onLeader.leads('a');
      onLeader.request(openChunk(), 'nonce');
      expect(sent(onLeader.decide(1), 'reply')).to.deep.equal([
        [CLIENT, { type: 'reply', outcome: { kind: 'opened', nonce: 'nonce', session: 1 } }],
      ]);
      const elsewhere = currentReplica();
      elsewhere.leads('b');
      elsewhere.request(openChunk(), 'nonce');
      expect(sent(elsewhere.decide(1), 'reply')).to.deep.equal([]);
    });

    it('get no response from this replica once another node is the leader', () => {
      const { leads, request, decide } = currentReplica();
      leads('a');
      request(openChunk(), 'nonce');
      leads('b');
      expect(sent(decide(1), 'reply')).to.deep.equal([]);
    });

    it('get a response with their outcome: applied, duplicate, out of order or expired session', () => {
      const { leads, request, decide, state } = currentReplica();
      leads('a');
      decide(1);
      let slot = 1;
      const outcomeOf = (chunk: Uint8Array, session: number) => {
        request(chunk, session);
        slot += 1;
        const [reply] = sent(decide(slot, chunk), 'reply') as unknown as [[string, { outcome: unknown }]];
        return reply[1].outcome;
      };
      const first = { kind: 'results', session: 1, first: 1, results: [1] };
      expect(outcomeOf(addChunk(1, 1, [['x', 1]]), 1)).to.deep.equal(first);
      expect(outcomeOf(addChunk(1, 1, [['x', 1]]), 1)).to.deep.equal(first);
      expect(outcomeOf(addChunk(1, 3, [['x', 1]]), 1)).to.deep.equal({
        kind: 'gap',
        session: 1,
        expected: 2,
      });
      expect(outcomeOf(addChunk(9, 1, [['x', 1]]), 9)).to.deep.equal({ kind: 'expired', session: 9 });
      expect(state.query('counter', 'x')).to.deep.equal([['x', 1]]);
    });

    it('are skipped if they cannot be decoded', () => {
      const { decide, state } = currentReplica();
      expect(sent(decide(1, new Uint8Array([193])), 'reply')).to.deep.equal([]);
      expect(state.applied).to.equal(1);
    });
  });

  describe('requests', () => {
    it('are proposed to the local leader if it is active', () => {
      const { leads, request } = currentReplica();
      leads('a');
      const chunk = openChunk();
      expect(sent(request(chunk, 'nonce'))).to.deep.equal([
        ['a/leader', { type: 'propose', chunk, client: CLIENT }],
      ]);
    });

    it("are forwarded with the client's address to the replica on the leader's node", () => {
      const { leads, request } = currentReplica();
      leads('c');
      const chunk = openChunk();
      expect(sent(request(chunk, 'nonce'))).to.deep.equal([
        ['c/replica', { type: 'request', chunk, key: 'nonce', client: CLIENT }],
      ]);
    });

    it('are dropped instead of being forwarded a second time, which could cause a loop', () => {
      const { leads, request } = currentReplica();
      leads('c');
      expect(request(openChunk(), 'nonce', 'b/replica', CLIENT)).to.deep.equal([]);
    });

    it('are held without duplicates until there is a leader, then proposed in order', () => {
      const { leads, request } = currentReplica();
      const [first, second] = [addChunk(1, 1, [['x', 1]]), addChunk(1, 2, [['x', 1]])];
      for (const chunk of [first, second, first]) expect(request(chunk, 1)).to.deep.equal([]);
      expect(sent(leads('a'), 'propose').map(([, message]) => message)).to.deep.equal([
        { type: 'propose', chunk: first, client: CLIENT },
        { type: 'propose', chunk: second, client: CLIENT },
      ]);
      expect(sent(leads('b'), 'request'), 'not sent again to the next leader').to.deep.equal([]);
    });

    it('are rejected when the local leader steps down, so that the client does not keep waiting', () => {
      const { leads, request } = currentReplica();
      leads('a');
      request(openChunk(), 'nonce');
      request(addChunk(1, 1, [['x', 1]]), 1);
      expect(sent(leads(undefined))).to.deep.equal([[CLIENT, { type: 'refused' }]]);
      expect(sent(leads('b'))).to.deep.equal([]);
    });

    it('are rejected when the held requests exceed `pendingBytesMax`', () => {
      const chunk = openChunk();
      const { request } = currentReplica({ pendingBytesMax: chunk.byteLength });
      expect(request(chunk, 'nonce')).to.deep.equal([]);
      expect(receivers(request(openChunk('other'), 'other'), 'refused')).to.deep.equal([CLIENT]);
    });

    it('are resent to the next leader, oldest first, if they were forwarded shortly before the leader failed', () => {
      const { leads, request, pass } = currentReplica({ progressMs: 40 });
      leads('b');
      request(openChunk('first'), 'first');
      pass(40);
      request(openChunk('second'), 'second');
      leads(undefined);
      const again = sent(leads('c'), 'request') as unknown as [string, { key: string }][];
      expect(again.map(([to, { key }]) => `${to} ${key}`)).to.deep.equal([
        'c/replica first',
        'c/replica second',
      ]);
    });

    it('are not resent to the next leader if they were forwarded long ago', () => {
      const { leads, request, pass } = currentReplica({ progressMs: 40 });
      leads('b');
      request(openChunk(), 'nonce');
      pass(40 * 5);
      expect(sent(leads('c'), 'request')).to.deep.equal([]);
    });
  });

  describe('queries', () => {
    it('are served immediately from the applied state if they may be stale', () => {
      const { decide, query } = currentReplica();
      decide(1);
      decide(2);
      expect(answers(query(7, false))).to.deep.equal([answer(7, 1)]);
    });

    it("wait for the leader's confirmation and for the read index if they are linearizable", () => {
      const { decide, query, leads, receive } = currentReplica();
      leads('b');
      decide(1);
      const asked = query(7, true);
      expect(receivers(asked, 'confirmRead')).to.deep.equal(['b/leader']);
      expect(answers(asked)).to.deep.equal([]);
      const confirmed = receive({ type: 'readConfirmed', ticket: ticketIn(asked), index: 2 }, 'b/leader');
      expect(answers(confirmed)).to.deep.equal([]);
      expect(answers(decide(2))).to.deep.equal([answer(7, 1)]);
      expect(answers(decide(3)), 'once').to.deep.equal([]);
    });

    it('ignore the confirmation of another query, including one from a previous incarnation', () => {
      const before = currentReplica();
      before.leads('b');
      const stale = ticketIn(before.query(1, true));
      const after = currentReplica();
      after.leads('b');
      after.query(2, true);
      const late = after.receive({ type: 'readConfirmed', ticket: stale, index: 0 }, 'b/leader');
      expect(answers(late)).to.deep.equal([]);
    });

    it('are sent to the next leader for confirmation if the previous leader did not confirm them', () => {
      const { query, leads, receive } = currentReplica();
      expect(query(7, true), 'there is no leader yet').to.deep.equal([]);
      const asked = leads('b');
      expect(receivers(asked, 'confirmRead')).to.deep.equal(['b/leader']);
      leads(undefined);
      const again = leads('c');
      expect(receivers(again, 'confirmRead')).to.deep.equal(['c/leader']);
      const confirmed = receive({ type: 'readConfirmed', ticket: ticketIn(again), index: 0 }, 'c/leader');
      expect(answers(confirmed)).to.deep.equal([answer(7, undefined)]);
    });

    it('are rejected beyond `queriesMax`, and expire if they are never confirmed', () => {
      const { query, pass } = currentReplica({ queriesMax: 1, progressMs: 40 });
      query(1, true);
      expect(receivers(query(2, true), 'refused')).to.deep.equal([CLIENT]);
      pass(40 * 30);
      expect(receivers(query(3, true), 'refused')).to.deep.equal([]);
    });

    it('are held after startup until the replica has caught up, even if they may be stale', () => {
      const { query, decide, progress } = replicaOn();
      progress('b', 2);
      expect(answers(query(7, false))).to.deep.equal([]);
      expect(answers(decide(1)), 'still behind').to.deep.equal([]);
      expect(answers(decide(2))).to.deep.equal([answer(7, 1)]);
    });

    it('return an error code if they name an unknown application', () => {
      const { receive } = currentReplica();
      const queries = [['nothing', 'x']];
      const effects = receive({ type: 'query', id: 7, linearizable: false, queries }, CLIENT);
      const [message] = answers(effects) as unknown as [{ answers: [unknown, string][] }];
      expect(message.answers[0]![1]).to.equal('SYNOD_UNKNOWN_APPLICATION');
    });
  });

  describe('`follow` requests', () => {
    const FOLLOW = { type: 'follow', id: 3, application: 'counter', query: 'x' };

    it('get a response immediately if a newer version exists', () => {
      const { decide, receive } = currentReplica();
      decide(1);
      decide(2);
      expect(sent(receive({ ...FOLLOW, newerThan: 0 }, CLIENT))).to.deep.equal([
        [CLIENT, { type: 'followed', id: 3, answer: [[['x', 1]]], version: 1 }],
      ]);
    });

    it('get exactly one response at the next change if no newer version exists yet', () => {
      const { decide, receive } = currentReplica();
      expect(receive({ ...FOLLOW, newerThan: 0 }, CLIENT)).to.deep.equal([]);
      expect(sent(decide(1), 'followed'), 'the slot has no operation for this application').to.deep.equal([]);
      expect(receivers(decide(2), 'followed')).to.deep.equal([CLIENT]);
      expect(receivers(decide(3), 'followed')).to.deep.equal([]);
    });

    it('get one response even if they are sent twice', () => {
      const { decide, receive } = currentReplica();
      receive({ ...FOLLOW, newerThan: 0 }, CLIENT);
      receive({ ...FOLLOW, newerThan: 0 }, CLIENT);
      decide(1);
      expect(receivers(decide(2), 'followed')).to.deep.equal([CLIENT]);
    });

    it('are rejected beyond `queriesMax`', () => {
      const { receive } = currentReplica({ queriesMax: 1 });
      receive({ ...FOLLOW, newerThan: 0 }, CLIENT);
      expect(receivers(receive({ ...FOLLOW, id: 4, newerThan: 0 }, CLIENT), 'refused')).to.deep.equal([
        CLIENT,
      ]);
    });
  });

  it('reports its leader, its applied slot and whether it is current', () => {
    const { decide, receive, leads, progress } = currentReplica();
    leads('b');
    decide(1);
    progress('b', 1);
    decide(3);
    expect(sent(receive({ type: 'status', id: 5 }, CLIENT))).to.deep.equal([
      [CLIENT, { type: 'replicaStatus', id: 5, leader: 'b', applied: 1, durable: 0, current: false }],
    ]);
  });
});
