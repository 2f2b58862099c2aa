import { expect } from 'chai';
import type { Message } from '../../../actors/core/address.ts';
import { send, sendEarly } from '../../../actors/core/effects.ts';
import { type PeerBusy, type TimeLimits, Timeouts, WORK } from '../../../actors/core/timeouts.ts';
import { VirtualClock } from '../../../actors/hosts/simulated/virtual-clock.ts';
import { puppetNode } from './puppet-node.ts';

const MIB = 2 ** 20;
const NAP_MS = 50;
const ANNOUNCEMENT = ['peer: peerBusy', 'network: flush'];

const busy = (mebibytes: number): PeerBusy => ({ type: 'peerBusy', bytes: mebibytes * MIB });
const blob = (bytes: number) => ({ type: 'blob', bytes: new Uint8Array(bytes) });

/** Creates a node whose puppet has started a timer of {@link NAP_MS}. */
function napping(delays: TimeLimits[string] = { napMs: WORK }) {
  const clock = new VirtualClock();
  const timeouts = new Timeouts({ clock, delays: { puppet: delays }, peers: () => ['n', 'peer'] });
  const node = puppetNode({}, { peerWatcher: 'puppet', timeouts }, clock);
  const deliver = (message: Message) => {
    node.receive(message);
    node.runTurns();
  };
  deliver({ type: 'wait' });
  /** Returns the time at which the timer fires, rounded up to 10 ms. */
  const firesAtMs = (meanwhile = () => {}) => {
    while (clock.now() < 10_000 && !node.received.some(({ type }) => type === 'rested')) {
      meanwhile();
      node.pass(10);
    }
    return clock.now();
  };
  return { ...node, deliver, firesAtMs };
}

describe('the timeouts of a node', () => {
  it('are not extended by a frame under 1 MiB', () => {
    const { deliver, sent, firesAtMs } = napping();
    deliver(blob(MIB - 1000));
    expect(sent()).to.deep.equal([]);
    expect(firesAtMs()).to.equal(NAP_MS);
  });

  it('are extended by a large frame, which the node announces before it processes the frame', () => {
    const { deliver, sent, firesAtMs } = napping();
    deliver({
      ...blob(2 * MIB - 1000),
      type: 'do',
      effects: [sendEarly('peer/puppet', { type: 'done it' })],
    } as Message);
    expect(sent()).to.deep.equal([...ANNOUNCEMENT, 'peer: done it']);
    expect(firesAtMs()).to.equal(200);
  });

  it('are extended by a large message between local roles, and by a large frame to a peer', () => {
    const { node, runTurns, sent } = napping();
    const large = { ...blob(MIB), isLarge: true } as const;
    node.inject('puppet', { type: 'do', effects: [send('n/puppet', large)] } as Message);
    runTurns();
    expect(sent()).to.deep.equal(ANNOUNCEMENT);
    node.inject('puppet', { type: 'do', effects: [send('peer/puppet', blob(MIB))] } as Message);
    runTurns();
    expect(sent()).to.deep.equal([...ANNOUNCEMENT, 'peer: blob']);
  });

  it('are extended by the announcement of a peer, which is neither delivered nor repeated', () => {
    const { deliver, sent, received, firesAtMs } = napping();
    deliver(busy(15));
    expect([...sent(), ...received]).to.deep.equal([]);
    expect(firesAtMs()).to.equal(1500);
  });

  it('are not shortened by a later, smaller announcement', () => {
    const { deliver, firesAtMs } = napping();
    deliver(busy(15));
    deliver(busy(1));
    expect(firesAtMs()).to.equal(1500);
  });

  it('are extended by at most 2 s', () => {
    const { deliver, firesAtMs } = napping();
    deliver(busy(60));
    expect(firesAtMs()).to.equal(2000);
  });

  it('expire during a steady stream of announcements', () => {
    const { deliver, firesAtMs } = napping();
    expect(firesAtMs(() => deliver(busy(3)))).to.equal(NAP_MS + 300);
  });

  it('do not include the other timers', () => {
    const { deliver, firesAtMs } = napping({ otherMs: WORK });
    deliver(busy(15));
    expect(firesAtMs()).to.equal(NAP_MS);
  });
});
