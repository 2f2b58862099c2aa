import { expect } from 'chai';
import { pack } from '../../../../actors/encoding/codec.ts';
import { RECORD_BYTES_MAX } from '../../../../actors/encoding/packed-writes.ts';
import { VALUE_BYTES_MAX } from '../../../../machines/eventual/encoding/operations.ts';
import { RunWriter } from '../../../../machines/eventual/encoding/run.ts';
import { loadServerRecords } from '../../../../machines/eventual/replica/records.ts';
import { heldByAll } from '../../../../machines/eventual/versions/causality.ts';
import { originOf } from '../../../../machines/eventual/versions/origin.ts';
import { mergeSessions, NEW_SESSION, type Session } from '../../../../machines/eventual/versions/session.ts';
import { counterOf, covers } from '../../../../machines/eventual/versions/vector-clock.ts';
import { WriteSet } from '../../../../machines/eventual/versions/write-set.ts';
import fc from '../../../fast-check.ts';
import { TestServer } from '../values.ts';

const KEYS = ['a', 'b'];

type Step =
  /** A session writes at a server. An undefined value deletes the key. */
  | {
      readonly do: 'write';
      readonly session: number;
      readonly server: number;
      readonly key: string;
      readonly value: number | undefined;
    }
  | { readonly do: 'read'; readonly session: number; readonly server: number; readonly key: string }
  /** A server receives a range of another server's writes. */
  | {
      readonly do: 'receive';
      readonly server: number;
      readonly from: number;
      readonly first: number;
      readonly last: number;
    };

const server = fc.integer({ min: 0, max: 2 });
const session = fc.integer({ min: 0, max: 2 });
const key = fc.constantFrom(...KEYS);
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({
    do: fc.constant('write' as const),
    session,
    server,
    key,
    value: fc.option(fc.nat(99), { nil: undefined }),
  }),
  fc.record({ do: fc.constant('read' as const), session, server, key }),
  fc.record({
    do: fc.constant('receive' as const),
    server,
    from: server,
    first: fc.integer({ min: 1, max: 6 }),
    last: fc.integer({ min: 1, max: 6 }),
  }),
);

/**
 * Runs the steps on three servers. Sessions move freely between servers, and reads do not wait for
 * dependencies.
 */
function play(steps: readonly Step[]): TestServer[] {
  const servers = [0, 1, 2].map((origin) => new TestServer(origin));
  const sessions: Session[] = [NEW_SESSION, NEW_SESSION, NEW_SESSION];
  for (const action of steps) {
    const here = servers[action.server]!;
    if (action.do === 'receive') {
      here.receiveFrom(servers[action.from]!, action.first, action.last);
      continue;
    }
    const before = sessions[action.session]!;
    const response =
      action.do === 'write'
        ? here.put(action.key, action.value, before)
        : here.state.versions.read(action.key);
    sessions[action.session] = mergeSessions(before, response);
  }
  return servers;
}

/** Lists all versions that a server stores, as "key origin counter". */
function versionsOf({ state }: TestServer): string[] {
  const { origins, counters, keys } = state.versions.index.notIn(new WriteSet());
  return keys.map((name, at) => `${name} ${origins[at]} ${counters[at]}`);
}

describe('ServerState', () => {
  it('converges on servers that receive the same writes, regardless of order and duplicates', () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), fc.array(fc.tuple(server, server)), (steps, more) => {
        const servers = play(steps);
        for (const [to, from] of more) servers[to]!.receiveFrom(servers[from]!);
        for (const to of servers) for (const from of [...servers].reverse()) to.receiveFrom(from);
        const [first, ...others] = servers;
        for (const other of others) {
          expect(other.values()).to.deep.equal(first!.values());
          expect(versionsOf(other)).to.deep.equal(versionsOf(first!));
          expect(other.state.versions.digests).to.deep.equal(first!.state.versions.digests);
          expect(other.state.held.ranges).to.deep.equal(first!.state.held.ranges);
        }
      }),
      { numRuns: 300 },
    );
  });

  it('behaves the same for ASCII keys, which are looked up by their bytes, as for keys that must be decoded', () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
        const decoded = play(steps.map((one) => ('key' in one ? { ...one, key: `é${one.key}` } : one)));
        play(steps).forEach((plain, index) => {
          const other = decoded[index]!;
          expect(versionsOf(plain).map((version) => `é${version}`)).to.deep.equal(versionsOf(other));
          expect(plain.state.versions.digests).to.deep.equal(other.state.versions.digests);
          for (const name of KEYS)
            expect(plain.state.versions.read(name)).to.deep.equal(other.state.versions.read(`é${name}`));
        });
      }),
      { numRuns: 300 },
    );
  });

  it('shows the concurrent version from the server with the highest id', () => {
    const servers = [0, 1, 2].map((origin) => new TestServer(origin));
    for (const { origin } of servers) servers[origin]!.put('k', origin);
    for (const to of servers) for (const from of servers) to.receiveFrom(from);
    expect(servers.map((one) => one.value('k'))).to.deep.equal([2, 2, 2]);
    const [zero, , two] = servers;
    zero!.put('k', 'after all');
    two!.receiveFrom(zero!);
    expect([zero!.value('k'), two!.value('k')]).to.deep.equal(['after all', 'after all']);
    expect(versionsOf(two!)).to.deep.equal(['k 0 2']);
  });

  it('stores a tombstone beside concurrent puts, and hides only the puts of lower servers', () => {
    const [low, high] = [new TestServer(1), new TestServer(2)];
    low.put('k', 'put');
    high.put('k', undefined);
    low.receiveFrom(high);
    high.receiveFrom(low);
    expect([low.value('k'), high.value('k')]).to.deep.equal([undefined, undefined]);
    expect(low.state.versions.keys).to.equal(0);
    expect([...low.state.versions.tombstones]).to.deep.equal(['k']);
    const other = new TestServer(3);
    other.put('k', 'of a higher one');
    low.receiveFrom(other);
    expect(low.value('k')).to.equal('of a higher one');
    expect(versionsOf(low)).to.have.length(3);
  });

  describe('the causal order', () => {
    it('is transitive: a clock that covers a write also covers the predecessors of that write', () => {
      fc.assert(
        fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
          const stamps: {
            readonly origin: number;
            readonly counter: number;
            readonly order: readonly number[];
          }[] = [];
          const servers = play(steps);
          for (const { state } of servers) {
            for (const name of KEYS) {
              const { order } = state.versions.read(name);
              for (const { origin, counter } of dotsOf(state.versions.index.notIn(new WriteSet()), name))
                stamps.push({ origin, counter, order });
            }
            expect(
              state.held.clock.every(
                (number, at) => at % 2 === 0 || counterOf(state.seen, state.held.clock[at - 1]!) >= number,
              ),
            ).to.equal(true);
          }
          for (const later of servers) {
            const { seen } = later.state;
            for (const { origin, counter, order } of stamps) {
              // `order` merges all versions of the key, so it belongs to one version only if there are no
              // siblings.
              const single = stamps.filter((stamp) => stamp.order === order).length === 1;
              if (single && counterOf(seen, origin) >= counter) expect(covers(seen, order)).to.equal(true);
            }
          }
        }),
        { numRuns: 300 },
      );
    });

    it("includes a session's writes at other servers, which do not count as held here", () => {
      const [far, near] = [new TestServer(1), new TestServer(2)];
      const traveller = far.put('far', 1);
      const after = near.put('near', 2, traveller);
      expect(after).to.deep.equal({ order: [1, 1, 2, 1], past: [1, 1, 2, 1] });
      expect(near.state.held.clock).to.deep.equal([2, 1]);
      const local = near.put('mine', 3);
      expect(local.order, 'ordered after everything that the server has seen').to.deep.equal([1, 1, 2, 2]);
      expect(local.past, 'but depends only on its own session').to.deep.equal([2, 2]);
      expect(near.state.held.covers(local.past)).to.equal(true);
      expect(near.state.held.covers(after.past)).to.equal(false);
    });
  });

  describe('across a restart', () => {
    it('restores all persisted changes from the journal and the store, and continues its counter', () => {
      const moment = fc.constantFrom('persist' as const, 'writeBehind' as const, 'restart' as const);
      const action = fc.oneof(
        fc.tuple(fc.constant('put' as const), key, fc.nat(99)),
        fc.tuple(moment),
        fc.tuple(fc.constant('receive' as const)),
      );
      fc.assert(
        fc.property(fc.array(action, { maxLength: 25 }), (actions) => {
          const [here, other, reference] = [new TestServer(1), new TestServer(2), new TestServer(1)];
          let persistedCounter = 0;
          for (const [kind, name, value] of actions) {
            if (kind === 'put') {
              here.put(name, value);
              reference.put(name, value);
              other.put(name, -value);
            } else if (kind === 'receive') {
              here.receiveFrom(other);
              here.persist();
              reference.receiveFrom(other);
              persistedCounter = other.state.counter;
            } else {
              here[kind]();
            }
          }
          here.restart();
          expect(here.values()).to.deep.equal(reference.values());
          expect(versionsOf(here)).to.deep.equal(versionsOf(reference));
          expect(here.state.held.ranges).to.deep.equal(reference.state.held.ranges);
          expect(here.state.seen).to.deep.equal(reference.state.seen);
          expect(here.state.counter).to.equal(reference.state.counter);
          expect(here.state.held.upTo(2)).to.equal(persistedCounter);
          expect(here.state.versions.digests).to.deep.equal(reference.state.versions.digests);
        }),
        { numRuns: 200 },
      );
    });

    it('keeps only the journal records that the store or another server may still need', () => {
      const [here, other] = [new TestServer(1), new TestServer(2)];
      for (let round = 0; round < 20; round++) {
        here.put('k', round);
        other.put('l', round);
        here.receiveFrom(other);
        here.persist();
      }
      const before = here.journal.disk.size;
      here.writeBehind();
      here.put('k', 'new');
      here.writeBehind();
      expect(here.journal.disk.size, 'the log records remain').to.be.within(21, before);
      here.state.log.acknowledged(21);
      here.put('k', 'newer');
      here.writeBehind();
      expect(here.journal.disk.size, 'the self record and the last write').to.equal(2);
      here.restart();
      expect(here.state.log.size).to.equal(1);
      expect(here.values()).to.deep.equal({ k: 'newer', l: 19 });
    });

    it('splits a large batch of received writes into records that fit in the journal', () => {
      const [here, other] = [new TestServer(1), new TestServer(2)];
      const value = new Uint8Array(VALUE_BYTES_MAX - 10);
      const count = Math.ceil(RECORD_BYTES_MAX / VALUE_BYTES_MAX) + 1;
      for (let index = 1; index <= count; index++) {
        other.put(`${index}`, value);
        here.receiveFrom(other, index, index);
      }
      here.persist();
      for (const [, record] of here.journal.range(['redo']))
        expect(record.byteLength).to.be.lessThan(RECORD_BYTES_MAX);
      here.restart();
      expect(here.state.held.upTo(2)).to.equal(count);
    });

    it('reads legacy self and state records, which have fewer fields', () => {
      const here = new TestServer(1);
      here.put('k', 1);
      here.writeBehind();
      here.journal.commit([{ key: ['self'], value: pack([1, true]) }], () => {});
      here.store.commit([{ key: ['state'], value: pack([[[1, 1, 1]], [1, 1], 1]) }], () => {});
      const records = loadServerRecords(here.journal, here.store);
      expect(records).to.deep.include({ origin: 1, hasStored: true, written: 0 });
      expect(records.stored).to.deep.equal({
        held: [[1, 1, 1]],
        seen: [1, 1],
        origin: 1,
        unsure: [],
        written: 0,
      });
      here.restart();
      expect([here.values(), here.state.isUncertain]).to.deep.equal([{ k: 1 }, false]);
    });

    it('rejects a corrupt record with an error that names it', () => {
      const bad = Uint8Array.of(7, 7, 7);
      for (const [kind, recordKey] of [
        ['journal', ['self']],
        ['journal', ['members']],
        ['journal', ['log', 1]],
        ['journal', ['redo', 1]],
        ['store', ['state']],
        ['store', ['versions', 'k']],
      ] as const) {
        const here = new TestServer(1);
        here.put('k', 1);
        here.writeBehind();
        here[kind].commit([{ key: recordKey, value: bad }], () => {});
        expect(() => here.restart(), recordKey.join(' '))
          .to.throw(recordKey.join(' '))
          .with.property('code', 'SYNOD_CORRUPT_RECORD');
      }
    });
  });

  describe('tombstone collection', () => {
    const stableOf = (...servers: readonly TestServer[]) => heldByAll(servers.map(({ state }) => state.held));

    it("removes a tombstone that all servers hold, and ignores the key's old writes if they arrive again", () => {
      const [a, b] = [new TestServer(1), new TestServer(2)];
      a.put('k', 1);
      a.put('k', undefined);
      b.receiveFrom(a);
      expect(b.state.collect(stableOf(b, a))).to.equal(1);
      expect(versionsOf(b)).to.deep.equal([]);
      expect(b.state.versions.tombstones.size).to.equal(0);
      b.receiveFrom(a);
      expect(versionsOf(b), 'after a duplicate delivery').to.deep.equal([]);
      b.writeBehind();
      b.restart();
      b.receiveFrom(a);
      expect(versionsOf(b), 'after a restart').to.deep.equal([]);
    });

    it('keeps a tombstone that a server lacks, or that has a concurrent sibling', () => {
      const [a, b, c] = [new TestServer(1), new TestServer(2), new TestServer(3)];
      a.put('k', undefined);
      b.put('k', 'concurrent');
      a.receiveFrom(b);
      b.receiveFrom(a);
      expect(a.state.collect(stableOf(a, b, c)), 'c lacks the tombstone').to.equal(0);
      c.receiveFrom(a);
      c.receiveFrom(b);
      expect(a.state.collect(stableOf(a, b, c)), 'the tombstone has a sibling').to.equal(0);
      expect(versionsOf(a)).to.have.length(2);
    });

    it('orders a new write after a collected tombstone, even at a server that never stored it', () => {
      const [high, low, late] = [new TestServer(9), new TestServer(1), new TestServer(2)];
      high.put('k', undefined);
      low.receiveFrom(high);
      low.state.collect(stableOf(low, high));
      expect(versionsOf(low)).to.deep.equal([]);
      // The transfer carries no version. It only marks the write as held.
      late.state.completeSync(low.state.held.ranges, low.state.seen, new WriteSet());
      late.put('k', 'new');
      for (const server of [high, low]) server.receiveFrom(late);
      expect([high.value('k'), low.value('k')]).to.deep.equal(['new', 'new']);
      expect(versionsOf(high)).to.deep.equal(['k 2 1']);
    });

    it('does not resurrect a deleted key when a server loses the journal that had the tombstone', () => {
      const [a, b] = [new TestServer(1), new TestServer(2)];
      b.put('gone', 'old');
      b.put('stays', 'same');
      a.receiveFrom(b);
      b.put('alone', 'with b');
      b.writeBehind();
      a.put('gone', undefined);
      b.receiveFrom(a);
      b.persist();
      // Both servers hold all writes that this clock covers.
      expect(a.state.collect([1, 1, 2, 2])).to.equal(1);
      b.loseJournal(originOf(2, 5));
      expect(b.values(), 'the contents of the store').to.deep.equal({
        gone: 'old',
        stays: 'same',
        alone: 'with b',
      });
      expect(b.state.held.isEmpty).to.equal(true);
      for (const when of ['at once', 'after a restart', 'after another'] as const) {
        if (when === 'at once') b.syncWith(a);
        else b.restart();
        expect(b.values(), when).to.deep.equal({ stays: 'same', alone: 'with b' });
        expect(b.state.held.includes(a.state.held), when).to.equal(true);
        b.writeBehind();
      }
      a.syncWith(b);
      expect(a.values(), 'the write that only b had').to.deep.equal({ stays: 'same', alone: 'with b' });
    });

    describe('when a server loses the store that had a tombstone', () => {
      /**
       * Server 2 writes `gone` and `alone`, then loses its store. Server 1 has deleted `gone` and collected
       * the tombstone.
       */
      function withoutStore(): { readonly a: TestServer; readonly b: TestServer } {
        const [a, b] = [new TestServer(1), new TestServer(2)];
        b.put('gone', 'old');
        a.receiveFrom(b);
        b.put('alone', 'with b');
        a.put('gone', undefined);
        b.receiveFrom(a);
        b.writeBehind();
        expect(a.state.collect([1, 1, 2, 1])).to.equal(1);
        b.loseStore(originOf(2, 5));
        return { a, b };
      }

      it('does not count the versions in its journal as held, and drops the deleted one after a transfer', () => {
        const { a, b } = withoutStore();
        expect(b.values()).to.deep.equal({ gone: 'old', alone: 'with b' });
        expect([b.state.held.isEmpty, b.state.isUncertain]).to.deep.equal([true, true]);
        b.persist();
        b.writeBehind();
        b.restart();
        expect(
          [b.state.held.isEmpty, b.state.isUncertain],
          'still unconfirmed after a restart',
        ).to.deep.equal([true, true]);
        b.syncWith(a);
        expect(b.values()).to.deep.equal({ alone: 'with b' });
        expect(b.state.isUncertain).to.equal(false);
        a.syncWith(b);
        expect(a.values()).to.deep.equal({ alone: 'with b' });
      });

      it('leaves versions unconfirmed after a transfer from a partial server that lacks them', () => {
        const { a, b } = withoutStore();
        b.syncWith(new TestServer(3), true);
        expect([b.state.held.isEmpty, b.state.isUncertain]).to.deep.equal([true, true]);
        b.syncWith(a, true);
        expect(b.values(), 'a deletion that the partial server holds still applies').to.deep.equal({
          alone: 'with b',
        });
        expect(b.state.isUncertain, 'a write that the partial server lacks stays unconfirmed').to.equal(true);
        b.state.confirmAll();
        expect(b.state.held.clock).to.deep.equal([1, 1, 2, 2]);
      });

      it('counts an overwritten version as held after a transfer, because a session may depend on it', () => {
        const { a, b } = withoutStore();
        b.put('alone', 'again');
        b.syncWith(a);
        expect(b.state.held.covers([2, 2])).to.equal(true);
      });
    });
  });

  it('keeps the writes of two incarnations of a server under separate origins', () => {
    const [before, after] = [new TestServer(1), new TestServer(originOf(1, 7))];
    before.put('k', 'old');
    after.put('l', 'new');
    after.receiveFrom(before);
    expect(after.values()).to.deep.equal({ k: 'old', l: 'new' });
    expect(after.state.held.clock).to.deep.equal([1, 1, originOf(1, 7), 1]);
    expect(after.state.counter).to.equal(1);
  });

  it('starts a new run when the current one reaches runBytesMax', () => {
    const here = new TestServer(1);
    const value = 'x'.repeat(100_000);
    here.write(Array.from({ length: 9 }, (_, at) => ({ key: `k${at}`, value })));
    const runs = here.state.log.between(1, 9);
    expect(runs.map(({ first, last }) => [first, last])).to.deep.equal([
      [1, 3],
      [4, 6],
      [7, 9],
    ]);
    const other = new TestServer(2);
    other.receiveFrom(here, 4, 6);
    expect(other.state.held.ranges).to.deep.equal([[1, 4, 6]]);
    expect(new RunWriter().take().byteLength).to.equal(0);
  });
});

function dotsOf(
  { origins, counters, keys }: ReturnType<TestServer['state']['versions']['index']['notIn']>,
  name: string,
) {
  return keys.flatMap((candidate, at) =>
    candidate === name ? [{ origin: origins[at]!, counter: counters[at]! }] : [],
  );
}
