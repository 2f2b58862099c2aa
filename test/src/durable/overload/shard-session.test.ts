import { expect } from 'chai';
import type { Envelope } from '../../../../actors/core/address.ts';
import { seededRandom } from '../../../../actors/core/world.ts';
import { VirtualClock } from '../../../../actors/hosts/simulated/virtual-clock.ts';
import { Gateway } from '../../../../src/client/gateway.ts';
import { ShardSession } from '../../../../src/durable/client/shard-session.ts';
import { SHARD, type Submit } from '../../../../src/durable/messages/client-messages.ts';
import { OPERATION } from '../../../../src/durable/messages/operations.ts';

const SHARDS = 32;
/** The shares of one of these shards in the send window. */
const WINDOW = { countMin: 4, countMax: 256, bytesMax: 512 * 1024 };

/** A session with one of many shards, which responds only when the test says so. */
class Link {
  readonly session: ShardSession;
  /** The messages that the shard has not handled. */
  readonly inTransit: Submit[] = [];
  /** The ids of the operations that the shard has applied. */
  readonly applied: string[] = [];
  /** The number of calls by their outcome. */
  readonly outcomes: Record<string, number> = {};
  readonly #clock = new VirtualClock();

  constructor() {
    const nodes = Array.from({ length: SHARDS }, (_, node) => String(node));
    const send = (_: string, envelopes: readonly Envelope[]): void => {
      for (const { message } of envelopes)
        if (message.type === 'submit') this.inTransit.push(message as Submit);
    };
    const gateway = new Gateway({ nodes, clock: this.#clock, random: seededRandom(1), send }, SHARD);
    const link = { gateway, node: '0', send: (message: { type: string }) => gateway.send('a', '0', message) };
    this.session = new ShardSession(
      link,
      'a',
      () => 0,
      () => {},
    );
    gateway.join('a', this.session);
    gateway.nodeStarted('0');
    this.#receive({ type: 'sessionOpened', nonce: 'a 1' });
  }

  get countInTransit(): number {
    return this.inTransit.reduce((sum, { operations }) => sum + operations.length, 0);
  }

  call(count: number, id: string, timeoutMs = Number.POSITIVE_INFINITY, data = new Uint8Array()): void {
    const note = (outcome: string): void => {
      this.outcomes[outcome] = (this.outcomes[outcome] ?? 0) + 1;
    };
    const outcome = { resolve: () => note('ok'), reject: (error: object) => note(Object(error).code) };
    for (let left = count; left > 0; left--) {
      try {
        this.session.submit({ kind: 'send', machine: 'm', id, data, path: [] }, timeoutMs, outcome);
      } catch (error) {
        outcome.reject(error as Error);
      }
    }
  }

  pass(ms: number): void {
    const untilMs = this.#clock.now() + ms;
    while ((this.#clock.nextMs ?? Number.POSITIVE_INFINITY) <= untilMs) this.#clock.step();
    this.#clock.skipTo(untilMs);
  }

  /** Handles the messages in transit as a shard does, and returns the number of operations that then follow. */
  respond(): number {
    for (const { first, operations } of this.inTransit.splice(0)) {
      const expected = this.applied.length + 1;
      const ids = operations.map((operation) => OPERATION.decode(operation).id);
      if (first <= expected) this.applied.push(...ids.slice(expected - first));
      const results = operations.map(() => null);
      this.#receive(
        first > expected ? { type: 'sessionGap', expected } : { type: 'submitted', first, results },
      );
    }
    this.pass(1);
    return this.countInTransit;
  }

  respondToAll(): void {
    this.pass(1);
    while (this.respond() > 0);
  }

  #receive<Sent extends { readonly type: string }>(message: Sent): void {
    this.session.receive({ ...message, session: 1 }, '0');
  }
}

describe('the send window of a session', () => {
  it('begins small, doubles with each response, and ends at the share of its shard', () => {
    const link = new Link();
    link.call(5000, 'a');
    link.pass(1);
    const counts = [link.countInTransit, ...Array.from({ length: 10 }, () => link.respond())];
    expect(counts[0]).to.equal(WINDOW.countMin);
    expect(counts[3]).to.be.within(6 * WINDOW.countMin, 8 * WINDOW.countMin);
    expect(Math.max(...counts)).to.equal(WINDOW.countMax);
  });

  it('grows less with reads, which cost the executors nothing', () => {
    const link = new Link();
    for (let left = 100; left > 0; left--)
      link.session.submit({ kind: 'read', machine: 'm', id: 'a' }, 10_000, { resolve() {}, reject() {} });
    link.pass(1);
    expect([link.respond(), link.respond(), link.respond()].at(-1)).to.be.within(
      WINDOW.countMin + 1,
      2 * WINDOW.countMin,
    );
  });

  it('marks a message as patient only if all its writers wait for longer than the default', () => {
    const link = new Link();
    link.call(1, 'a', 60_000);
    link.pass(1);
    link.call(1, 'a', 10_000);
    link.call(1, 'a', 60_000);
    link.pass(1);
    expect(link.inTransit.map(({ isPatient }) => isPatient)).to.deep.equal([true, undefined]);
  });

  it('limits the bytes in transit, but not the size of one operation', () => {
    const link = new Link();
    link.call(3, 'a', undefined, new Uint8Array(2 * WINDOW.bytesMax));
    link.pass(1);
    expect([link.countInTransit, link.respond(), link.respond(), link.respond()]).to.deep.equal([1, 1, 1, 0]);
  });

  for (const isLost of [false, true])
    it(`repeats only a few operations to a shard that ${isLost ? 'has lost them' : 'is busy'}`, () => {
      const link = new Link();
      link.call(2000, 'a');
      while (link.respond() < WINDOW.countMax);
      const original = link.inTransit.splice(0);
      link.pass(300);
      expect(link.countInTransit).to.equal(32);
      if (!isLost) link.inTransit.unshift(...original);
      link.respondToAll();
      expect(link.applied).to.have.length(2000);
      expect(link.outcomes).to.deep.equal({ ok: 2000 });
    });

  it('repeats a large operation at growing intervals, and resets them for the next one', () => {
    const link = new Link();
    for (const id of ['a', 'b']) {
      link.call(1, id, undefined, new Uint8Array(3_000_000));
      const copies = [1500, 1000, 27_500].map((ms) => {
        link.pass(ms);
        return link.countInTransit;
      });
      expect(copies).to.deep.equal([1, 2, 5]);
      link.respondToAll();
    }
    expect(link.applied).to.deep.equal(['a', 'b']);
  });

  it('is small again when a shard returns after an outage', () => {
    const link = new Link();
    link.call(2000, 'a');
    while (link.respond() < WINDOW.countMax);
    link.pass(30_000);
    link.inTransit.length = 0;
    link.session.nodeStarted('0');
    link.pass(1);
    expect(link.countInTransit).to.equal(WINDOW.countMin);
    link.respondToAll();
    expect(link.applied).to.have.length(2000);
  });
});

describe('the backlog of a session', () => {
  it('admits 65,536 calls, and rejects the next', () => {
    const link = new Link();
    link.call(65_537, 'a', 10_000);
    expect(link.outcomes).to.deep.equal({ SYNOD_OVERLOADED: 1 });
    link.respondToAll();
    expect(link.outcomes.ok).to.equal(65_536);
  });

  it('still sends the calls that have timed out while it is short', () => {
    const link = new Link();
    link.call(200, 'a', 100);
    link.pass(200);
    link.call(20, 'a', 100);
    link.respondToAll();
    expect(link.outcomes).to.deep.equal({ SYNOD_TIMEOUT: 200, ok: 20 });
    expect(link.applied).to.have.length(220);
  });

  it('drops the calls that have timed out unsent, unless a later call to their actor still waits', () => {
    const link = new Link();
    link.call(500, 'dropped', 100);
    link.call(10, 'kept', 100);
    link.call(1, 'kept');
    link.call(10, 'kept', 100);
    link.pass(200);
    link.respondToAll();
    expect(link.applied).to.deep.equal([
      ...Array(WINDOW.countMin).fill('dropped'),
      ...Array(11).fill('kept'),
    ]);
  });

  it('lets a query proceed whose earlier calls were dropped', () => {
    const link = new Link();
    let isAccepted = false;
    link.call(500, 'a', 100);
    link.session.afterAccepted(() => {
      isAccepted = true;
    });
    link.pass(200);
    expect(isAccepted).to.equal(false);
    link.respond();
    expect(isAccepted).to.equal(true);
  });

  it('rejects the calls that would time out too, once one has, until the overload is over', () => {
    const link = new Link();
    link.call(500, 'a', 1000);
    link.pass(500);
    link.call(500, 'a', 1000);
    link.pass(600);
    expect(link.outcomes).to.deep.equal({ SYNOD_TIMEOUT: 500, SYNOD_OVERLOADED: 500 });
    link.call(100, 'a', 1000);
    expect(link.outcomes.SYNOD_OVERLOADED).to.equal(600 - WINDOW.countMin / 2);
    link.pass(5000);
    link.call(100, 'a', 1000);
    expect(link.outcomes.SYNOD_OVERLOADED).to.equal(700 - WINDOW.countMin);
    link.respondToAll();
    link.pass(2000);
    link.call(1000, 'a', 1000);
    link.respondToAll();
    expect(link.outcomes.ok).to.equal(1000 + WINDOW.countMin / 2);
  });

  it('does not reject a call that has had an effect, and only asks again for its outcome', () => {
    const link = new Link();
    link.call(500, 'a', 1000);
    link.pass(500);
    const outcome = { resolve() {}, reject: () => expect.fail('the call was rejected') };
    const operation = { kind: 'keyed', machine: 'm', id: 'b', data: new Uint8Array(), isRepeated: true };
    link.session.submit(operation as never, 1000, outcome);
    link.pass(600);
    link.respondToAll();
    expect(link.applied.at(-1)).to.equal('b');
  });

  it('rejects no call whose timeout is longer than those that have expired', () => {
    const link = new Link();
    link.call(1000, 'a', 10_000);
    link.call(1, 'b', 100);
    link.pass(200);
    link.call(1000, 'a', 10_000);
    link.respondToAll();
    expect(link.outcomes).to.deep.equal({ SYNOD_TIMEOUT: 1, ok: 2000 });
  });
});

describe('a read of an output behind a backlog of calls', () => {
  function afterBacklog(id: string): Link {
    const link = new Link();
    link.call(1000, 'busy');
    link.call(1, 'last');
    link.session.submit(
      { kind: 'subscribe', machine: 'm', id, subscription: 1, skipsActive: true },
      Number.POSITIVE_INFINITY,
      { resolve() {}, reject() {} },
    );
    return link;
  }

  it('goes ahead of the calls to other actors, and a flush still waits for all', () => {
    const link = afterBacklog('other');
    let flushedAfter = 0;
    link.session.afterAccepted(() => {
      flushedAfter = link.applied.length;
    });
    link.respondToAll();
    expect(link.applied.indexOf('other')).to.be.within(0, WINDOW.countMin);
    expect(flushedAfter).to.equal(1002);
  });

  it('follows the calls to its own actor', () => {
    const link = afterBacklog('busy');
    link.respondToAll();
    expect(link.applied.slice(-2)).to.deep.equal(['last', 'busy']);
  });
});
