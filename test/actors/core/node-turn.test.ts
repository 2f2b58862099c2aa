import { expect } from 'chai';
import type { Message } from '../../../actors/core/address.ts';
import { persistBehind, send, sendEarly, sendLazily, warn } from '../../../actors/core/effects.ts';
import { CLIENTS } from '../../../actors/core/host.ts';
import { packFrame } from '../../../actors/encoding/codec.ts';
import { BadFrameError } from '../../../actors/support/errors.ts';
import { puppetNode, record } from './puppet-node.ts';

const to = (node: string, type: string) => send(`${node}/puppet`, { type });
const early = (node: string, type: string) => sendEarly(`${node}/puppet`, { type });

describe('Node turns', () => {
  describe('durability before sending', () => {
    it('sends only early messages before the flush completes', () => {
      const { turn, flush, sent, commits } = puppetNode();
      turn(record(1), to('b', 'vote'), early('c', 'hint'), to('c', 'vote'), to(CLIENTS, 'reply'));
      expect(sent()).to.deep.equal(['c: hint']);
      expect(commits).to.have.length(1);
      flush(0);
      expect(sent()).to.deep.equal(['clients: reply', 'b: vote', 'c: vote']);
    });

    it('holds a message that was sent before a write in the same turn', () => {
      const { enqueue, runTurns, sent, flush } = puppetNode();
      enqueue(to('b', 'first'));
      enqueue(record(1));
      runTurns();
      expect(sent(), 'the whole turn waits for the flush').to.deep.equal([]);
      flush(0);
      expect(sent()).to.deep.equal(['b: first']);
    });

    it('sends messages immediately when the turn wrote nothing and no flush is pending', () => {
      const { turn, sent } = puppetNode();
      turn(to('b', 'one'), early('c', 'two'));
      expect(sent()).to.have.members(['b: one', 'c: two']);
    });

    it('holds the messages of a turn without writes until earlier turns are flushed', () => {
      const { turn, sent, flush } = puppetNode();
      turn(record(1), to('b', 'first'));
      turn(to('b', 'second'));
      turn(early('b', 'hint'));
      expect(sent()).to.deep.equal(['b: hint']);
      flush(0);
      expect(
        sent()
          .join(' ')
          .match(/first|second/g),
      ).to.deep.equal(['first', 'second']);
    });

    it('keeps running turns during a flush, and releases their messages in turn order', () => {
      const { turn, sent, flush, commits } = puppetNode();
      turn(record(1), to('b', 'first'));
      turn(record(2), to('b', 'second'));
      turn(record(3), to('b', 'third'));
      expect(commits).to.have.length(3);
      flush(0);
      expect(sent()).to.deep.equal(['b: first']);
      // The order holds even if flushes complete out of order.
      flush(2);
      expect(sent()).to.deep.equal([]);
      flush(1);
      expect(
        sent()
          .join(' ')
          .match(/second|third/g),
      ).to.deep.equal(['second', 'third']);
    });

    it('defers a lazy local message to the next turn, and keeps later messages behind it', () => {
      const { enqueue, receive, received, runTurns } = puppetNode();
      enqueue(sendLazily('n/puppet', { type: 'first' }), to('n', 'second'));
      receive({ type: 'other' });
      runTurns();
      expect(received.map(({ type }) => type)).to.deep.equal(['other', 'first', 'second']);
    });

    it("holds a newly spawned actor's first messages until its writes are flushed", () => {
      const { turn, receive, runTurns, sent, flush } = puppetNode();
      turn({
        effect: 'spawn',
        role: 'puppet',
        key: 'child',
        input: { first: [record(1), to('b', 'hello')] },
      });
      receive({ type: 'nothing' });
      runTurns();
      expect(sent()).to.deep.equal([]);
      flush(0);
      expect(sent()).to.deep.equal(['b: hello']);
    });
  });

  describe('persistBehind', () => {
    it('does not delay messages, and notifies the actor when the records are on disk', () => {
      const { turn, sent, flush, received, commits } = puppetNode();
      turn(persistBehind(7, [{ key: ['data', 1], value: new Uint8Array(1) }]), to('b', 'reply'));
      expect(sent()).to.deep.equal(['b: reply']);
      expect(received).to.deep.equal([]);
      expect(commits).to.have.length(1);
      flush(0);
      expect(received).to.have.length(1);
      expect(received[0]).to.include({ type: 'persisted', token: 7 });
    });

    it('commits background writes in a separate transaction after their turn and all earlier turns are durable', () => {
      const { turn, sent, flush, received, commits } = puppetNode();
      const keys = () => commits.map(({ writes }) => writes.map((write) => 'key' in write && write.key));
      turn(persistBehind(1, [{ key: ['data', 1], value: new Uint8Array(1) }]), record(1), to('b', 'vote'));
      turn(to('b', 'later'));
      expect(keys(), 'the data would depend on a record that may be lost').to.deep.equal([[['record', 1]]]);
      expect(sent()).to.deep.equal([]);
      flush(0);
      expect(keys()).to.deep.equal([[['record', 1]], [['data', 1]]]);
      expect(
        sent()
          .join(' ')
          .match(/vote|later/g),
      ).to.deep.equal(['vote', 'later']);
      expect(received).to.deep.equal([]);
      flush(1);
      expect(received.map(({ type }) => type)).to.deep.equal(['persisted']);
    });
  });

  describe('frames', () => {
    it('packs all messages of a turn to one node into a single frame', () => {
      const { enqueue, runTurns, sent } = puppetNode();
      enqueue(to('b', 'one'), to('c', 'two'));
      enqueue(to('b', 'three'));
      runTurns();
      expect(sent()).to.deep.equal(['b: one three', 'c: two']);
    });

    it('delivers local messages in the same turn, and commits their writes in one transaction', () => {
      const { turn, sent, received, commits } = puppetNode();
      turn(record(1), send('n/puppet', { type: 'do', effects: [record(2), to('n', 'hello')] } as never));
      expect(sent()).to.deep.equal([]);
      expect(received.map(({ type }) => type)).to.deep.equal(['hello']);
      expect(commits.map(({ writes }) => writes.length)).to.deep.equal([2]);
    });

    it('processes at most framesPerTurnMax frames in one turn', () => {
      const { enqueue, turns, sent } = puppetNode({ framesPerTurnMax: 2 });
      for (const name of ['one', 'two', 'three']) enqueue(to('b', name));
      expect(turns).to.have.length(1);
      turns.shift()!();
      expect(sent()).to.deep.equal(['b: one two']);
      turns.shift()!();
      expect(sent()).to.deep.equal(['b: three']);
      expect(turns).to.have.length(0);
    });

    it('drops an undecodable frame entirely, with a warning', () => {
      const { node, turn, runTurns, sent, warnings, failures } = puppetNode();
      const good = packFrame([{ to: 'n/puppet', from: 'peer/x', message: { type: 'fail' } }]);
      node.receive(good.slice(0, good.byteLength - 3), 'peer');
      node.receive(new Uint8Array([0xc1]), 'peer');
      node.receive(new Uint8Array(), 'peer');
      runTurns();
      expect(warnings).to.have.length(3);
      for (const warning of warnings) expect(warning).to.be.instanceOf(BadFrameError);
      turn(to('b', 'alive'));
      expect(sent()).to.deep.equal(['b: alive']);
      expect(failures).to.deep.equal([]);
    });

    it('ignores envelopes with a forged sender or a wrong recipient', () => {
      const { node, receive, runTurns, received } = puppetNode();
      node.receive(packFrame([{ to: 'n/puppet', from: 'liar/puppet', message: { type: 'forged' } }]), 'peer');
      node.receive(packFrame([{ to: 'm/puppet', from: 'peer/puppet', message: { type: 'astray' } }]), 'peer');
      receive({ type: 'nobody' }, 'n/puppet/absent');
      runTurns();
      expect(received).to.deep.equal([]);
    });

    it('fails the node without throwing when a message is too large to send', () => {
      const { enqueue, receive, runTurns, failures, flush } = puppetNode();
      enqueue(record(1), to('c', 'small'));
      receive({ type: 'boast' });
      runTurns();
      expect(() => flush(0)).not.to.throw();
      expect(failures).to.have.length(1);
      expect(failures[0]).to.be.instanceOf(BadFrameError);
    });

    it('drops only the response that is too large, and sends the others of its turn', () => {
      const { enqueue, receive, runTurns, sent, warnings, failures } = puppetNode();
      enqueue(to(CLIENTS, 'before'));
      receive({ type: 'boast', to: `${CLIENTS}/1` } as Message);
      enqueue(to(CLIENTS, 'after'));
      runTurns();
      expect(sent()).to.deep.equal(['clients: before', 'clients: after']);
      expect(warnings).to.have.length(1);
      expect(warnings[0]).to.be.instanceOf(BadFrameError);
      expect(failures).to.deep.equal([]);
    });
  });

  describe('backpressure', () => {
    it('rejects frames when the mailbox is full, and notifies clients', () => {
      const { receive, runTurns, sent, received, warnings } = puppetNode({ mailboxFramesMax: 2 });
      receive({ type: 'one' });
      receive({ type: 'two' }, 'n/puppet', 'clients/1');
      receive({ type: 'three' });
      receive({ type: 'four' }, 'n/puppet', 'clients/1');
      expect(warnings).to.have.length(2);
      expect(sent()).to.deep.equal(['clients: refused']);
      runTurns();
      expect(received.map(({ type }) => type)).to.deep.equal(['one', 'two']);
      receive({ type: 'five' });
      runTurns();
      expect(received.map(({ type }) => type)).to.deep.equal(['one', 'two', 'five']);
    });

    it('limits the mailbox by bytes, but accepts one frame of any size when it is empty', () => {
      const { receive, runTurns, received, warnings } = puppetNode({ mailboxBytesMax: 100 });
      const message = { type: 'blob', blob: new Uint8Array(200) };
      receive(message);
      receive(message);
      runTurns();
      expect([received.length, warnings.length]).to.deep.equal([1, 1]);
      receive(message);
      runTurns();
      expect(received).to.have.length(2);
    });

    it('does not throw when an invalid frame arrives at a full mailbox', () => {
      const { node, receive } = puppetNode({ mailboxFramesMax: 1 });
      receive({ type: 'one' });
      expect(() => node.receive(new Uint8Array([0xc1]), CLIENTS)).not.to.throw();
    });

    it('postpones frames, timers and persisted events at turnsInFlightMax, and resumes after a flush', () => {
      const { turn, enqueue, receive, runTurns, sent, flush, received, pass, commits } = puppetNode({
        turnsInFlightMax: 2,
      });
      receive({ type: 'wait' });
      runTurns();
      turn(persistBehind(1, [{ key: ['data'], value: new Uint8Array(1) }]));
      turn(record(1), to('b', 'one'));
      turn(record(2), to('b', 'two'));
      enqueue(to('b', 'three'));
      runTurns();
      pass(60);
      commits[0]!.durable();
      runTurns();
      expect([sent(), received]).to.deep.equal([[], []]);
      flush(1);
      flush(2);
      expect(
        sent()
          .join(' ')
          .match(/one|two|three/g),
      ).to.deep.equal(['one', 'two', 'three']);
      expect(received.map(({ type }) => type)).to.have.members(['persisted', 'rested']);
    });

    it('fires a timer that became due during a disk backlog once the disk has caught up', () => {
      const { turn, receive, runTurns, flush, received, pass } = puppetNode({ turnsInFlightMax: 1 });
      receive({ type: 'wait' });
      runTurns();
      turn(record(1));
      pass(60);
      expect(received).to.deep.equal([]);
      flush(0);
      expect(received.map(({ type }) => type)).to.deep.equal(['rested']);
    });
  });

  describe('killAfter', () => {
    /** Returns a node that crashes after sending `count` messages of type `p2a`. */
    function counting(count: number) {
      const puppet = puppetNode();
      let kills = 0;
      puppet.node.killAfter(count, ['p2a'], () => {
        kills += 1;
      });
      return { ...puppet, kills: () => kills };
    }

    it('counts matching messages to other nodes when they are released', () => {
      const { turn, sent, flush, kills } = counting(2);
      turn(record(1), to('b', 'p2a'), to('c', 'p2a'), to('d', 'p2a'));
      expect(kills()).to.equal(0);
      flush(0);
      expect(sent()).to.deep.equal(['b: p2a', 'c: p2a']);
      expect(kills()).to.equal(1);
    });

    it('does not count other message types, local messages or messages to clients', () => {
      const { turn, sent, kills } = counting(1);
      turn(to('b', 'heartbeat'), to('n', 'p2a'), to(CLIENTS, 'p2a'));
      expect(kills()).to.equal(0);
      expect(sent()).to.have.length(2);
      turn(early('b', 'p2a'));
      expect(kills()).to.equal(1);
    });

    it('halts the node after the last counted message, and drops the rest of that frame', () => {
      const { turn, sent, flush, kills, received, receive, runTurns, failures, pass } = counting(1);
      receive({ type: 'wait' });
      turn(record(1), to('c', 'held'));
      turn(early('b', 'before'), early('b', 'p2a'), early('b', 'after'), early('c', 'after'));
      expect([sent(), kills()]).to.deep.equal([['b: before p2a'], 1]);
      flush(0);
      receive({ type: 'hello' });
      runTurns();
      pass(100);
      expect([sent(), received, failures, kills()]).to.deep.equal([[], [], [], 1]);
    });

    it('crashes the node before the next matching message when the count is 0', () => {
      const { turn, sent, flush, kills } = counting(0);
      turn(record(1), to('b', 'other'), to('b', 'p2a'), to('b', 'after'), to('c', 'other'));
      flush(0);
      expect([sent(), kills()]).to.deep.equal([['b: other'], 1]);
    });

    it('replaces the countdown when killAfter is called again', () => {
      const { turn, node, sent, kills } = counting(1);
      node.killAfter(2, ['p2b'], () => {});
      turn(to('b', 'p2a'), to('b', 'p2b'), to('b', 'p2b'), to('b', 'p2b'));
      expect([sent(), kills()]).to.deep.equal([['b: p2a p2b p2b'], 0]);
    });
  });

  it("forwards a role's warning to the world and continues the turn", () => {
    const { turn, warnings, sent } = puppetNode();
    turn(warn({ name: 'Error', message: 'refused' }), to('b', 'one'));
    expect(warnings.map(({ message }) => message)).to.deep.equal(['refused']);
    expect(sent()).to.deep.equal(['b: one']);
  });

  it('sends and processes nothing after the node is halted', () => {
    const { node, turn, enqueue, runTurns, sent, flush, receive, received, pass } = puppetNode();
    receive({ type: 'wait' });
    turn(record(1), to('b', 'vote'));
    enqueue(to('b', 'later'));
    node.halt();
    flush(0);
    runTurns();
    pass(100);
    receive({ type: 'hello' });
    runTurns();
    expect([sent(), received]).to.deep.equal([[], []]);
  });
});
