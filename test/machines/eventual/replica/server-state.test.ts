import { expect } from 'chai';
import { pack } from '../../../../actors/encoding/codec.ts';
import { RECORD_BYTES_MAX } from '../../../../actors/encoding/packed-writes.ts';
import { packOperations, VALUE_BYTES_MAX } from '../../../../machines/eventual/encoding/operations.ts';
import { RunReader, RunWriter } from '../../../../machines/eventual/encoding/run.ts';
import { loadServerRecords } from '../../../../machines/eventual/replica/records.ts';
import {
  compareVersions,
  type DottedVersion,
  heldByAll,
  obsoletes,
} from '../../../../machines/eventual/versions/causality.ts';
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
      action.do === 'write' ? here.put(action.key, action.value, before) : here.read([action.key], before);
    sessions[action.session] = mergeSessions(before, response);
  }
  return servers;
}

/** Lists all versions that a server stores, as "key origin counter". */
function versionsOf({ state }: TestServer): string[] {
  const { origins, counters, keys } = state.versions.index.notIn(new WriteSet());
  return keys.map((name, at) => `${name} ${origins[at]} ${counters[at]}`);
}

/** Lists the versions that the servers have written, with their keys. */
function writtenBy(servers: readonly TestServer[]): (DottedVersion & { readonly key: string })[] {
  const versions = [];
  for (const run of servers.flatMap((one) => one.runs())) {
    for (const reader = new RunReader(run); reader.next();) {
      const { origin, counter, isTombstone, context } = reader;
      versions.push({ origin, counter, isTombstone, context, key: reader.key });
    }
  }
  return versions;
}

/** Calls `check` with all versions that the servers have written, for many generated histories. */
async function forAllHistories(check: (versions: ReturnType<typeof writtenBy>) => void): Promise<void> {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 50, size: 'max' }), (steps) => check(writtenBy(play(steps)))),
    { numRuns: 200 },
  );
}

/** A session that has written at server 9. No other server has that write. */
const LOST: Session = { order: [9, 1], past: [[9, 1, 1]] };

describe('ServerState', () => {
  it('converges on servers that receive the same writes, regardless of order and duplicates', async () => {
    await fc.assert(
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

  it('behaves the same for ASCII keys, which are looked up by their bytes, as for keys that must be decoded', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
        const decoded = play(steps.map((one) => ('key' in one ? { ...one, key: `é${one.key}` } : one)));
        play(steps).forEach((plain, index) => {
          const other = decoded[index]!;
          expect(versionsOf(plain).map((version) => `é${version}`)).to.deep.equal(versionsOf(other));
          expect(plain.state.versions.digests).to.deep.equal(other.state.versions.digests);
          for (const name of KEYS) {
            expect(plain.value(name)).to.equal(other.value(`é${name}`));
            expect(plain.read([name])).to.deep.equal(other.read([`é${name}`]));
          }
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

  it('keeps showing a put that a delete had not seen, before and after the tombstone is removed', () => {
    const [low, high] = [new TestServer(1), new TestServer(2)];
    low.put('k', 'put');
    high.put('k', undefined);
    low.receiveFrom(high);
    high.receiveFrom(low);
    expect([low.value('k'), high.value('k')]).to.deep.equal(['put', 'put']);
    expect(low.state.versions).to.include({ keys: 1, tombstones: 1 });
    const other = new TestServer(3);
    other.put('k', 'of a higher one');
    low.receiveFrom(other);
    expect(low.value('k')).to.equal('of a higher one');
    expect(versionsOf(low)).to.have.length(3);
    high.collect();
    expect([versionsOf(high), high.values()]).to.deep.equal([['k 1 1'], { k: 'put' }]);
  });

  it('does not show a value again after the value that had replaced it is overwritten', () => {
    const [low, middle, high] = [new TestServer(1), new TestServer(2), new TestServer(3)];
    middle.put('k', 'blue');
    high.put('k', 'red');
    middle.receiveFrom(high);
    expect(middle.value('k')).to.equal('red');
    low.receiveFrom(high);
    low.put('k', 'green');
    middle.receiveFrom(low);
    expect(middle.value('k')).to.equal('green');
  });

  it('arbitrates in a total order in which every write wins over its causal predecessors', async () => {
    await forAllHistories((versions) => {
      const sorted = versions.toSorted(compareVersions);
      const isOrdered = sorted.every((later, at) =>
        sorted
          .slice(0, at)
          .every((earlier) => compareVersions(later, earlier) > 0 && compareVersions(earlier, later) < 0),
      );
      expect(isOrdered, 'a total order').to.equal(true);
      const precedes = (a: DottedVersion, b: DottedVersion) =>
        a.origin === b.origin ? a.counter < b.counter : a.counter <= counterOf(b.context.order, a.origin);
      const isCausal = sorted.every((later, at) =>
        sorted.slice(0, at).every((earlier) => !precedes(later, earlier)),
      );
      expect(isCausal, 'respects causality').to.equal(true);
    });
  });

  describe('after it has seen a write that it lacks', () => {
    function afterLostWrite(): TestServer {
      const here = new TestServer(1);
      here.put('of the traveller', 1, LOST);
      return here;
    }

    it("removes the tombstones of other sessions, but not those of the lost write's session", () => {
      const here = afterLostWrite();
      here.put('k', undefined);
      here.put('l', undefined, LOST);
      expect(here.collect()).to.equal(1);
      expect(versionsOf(here)).to.deep.equal(['of the traveller 1 1', 'l 1 3']);
    });

    it('supersedes the missing write only for a session that may know it', () => {
      const [here, far] = [afterLostWrite(), new TestServer(9)];
      far.write([
        { key: 'k', value: 'far' },
        { key: 'l', value: 'far' },
      ]);
      here.put('l', undefined, { order: [9, 2], past: [[9, 2, 2]] });
      here.put('k', undefined);
      here.receiveFrom(far);
      expect([here.value('k'), here.value('l')]).to.deep.equal(['far', undefined]);
    });

    it('supersedes all writes of the server that it has learned from, until it has caught up', () => {
      const [here, far] = [new TestServer(1), new TestServer(9)];
      far.put('k', 'old');
      here.state.follow(far.state.seen, far.state.held.clock);
      here.put('k', undefined);
      here.receiveFrom(far);
      expect(here.values()).to.deep.equal({});
    });

    it("supersedes what another client's write to the key has superseded, even within one batch", () => {
      const [here, far] = [afterLostWrite(), new TestServer(9)];
      far.put('k', 'far');
      here.state.write([
        { operations: packOperations([{ key: 'l', value: 1 }]), session: NEW_SESSION },
        { operations: packOperations([{ key: 'k', value: 'replaces far' }]), session: LOST },
        { operations: packOperations([{ key: 'k', value: undefined }]), session: NEW_SESSION },
      ]);
      here.receiveFrom(far);
      expect(here.value('k')).to.equal(undefined);
    });

    it('keeps superseding transitive for each key', async () => {
      let limited = 0;
      await forAllHistories((versions) => {
        limited += versions.filter(({ context }) => context.limit.length > 0).length;
        for (const a of versions) {
          const ofKey = versions.filter((other) => other.key === a.key);
          for (const b of ofKey.filter((other) => obsoletes(a, other)))
            expect(ofKey.filter((c) => obsoletes(b, c) && !obsoletes(a, c))).to.deep.equal([]);
        }
      });
      expect(limited, 'writes with a limited context').to.be.above(0);
    });
  });

  describe('a read', () => {
    it("orders the session's next write after all siblings, but makes it depend only on the visible one", () => {
      const [low, high] = [new TestServer(1), new TestServer(2)];
      low.put('k', 'hidden');
      high.put('earlier', 1);
      high.put('k', 'visible', { order: [0, 4], past: [[0, 4, 4]] });
      low.receiveFrom(high);
      expect(low.read(['k'])).to.deep.equal({ order: [0, 4, 1, 1, 2, 2], past: [[2, 2, 2]] });
    });

    it('depends on the removed tombstones if a key is absent, also after a restart', () => {
      const here = new TestServer(1);
      here.put('gone', 1);
      here.put('gone', undefined);
      here.put('k', 1);
      expect(here.read(['gone']).past).to.deep.equal([[1, 2, 2]]);
      here.collect();
      here.writeBehind();
      here.restart();
      expect(here.read(['gone']).past).to.deep.equal([[1, 1, 2]]);
      expect(here.read(['k']).past, 'a key with a value').to.deep.equal([[1, 3, 3]]);
    });

    for (const arrival of ['before', 'after'] as const) {
      it(`depends on a removed tombstone if a concurrent put has arrived ${arrival} the removal`, () => {
        const [low, high] = [new TestServer(1), new TestServer(2)];
        low.put('k', 'survives');
        high.put('k', 'would win');
        high.put('k', undefined);
        if (arrival === 'before') high.receiveFrom(low);
        high.collect();
        high.receiveFrom(low);
        high.writeBehind();
        high.restart();
        expect(high.state.versions.tombstones).to.equal(0);
        expect(high.read(['k']).past).to.deep.equal([
          [1, 1, 1],
          [2, 1, 2],
        ]);
      });
    }

    it('depends on the floor of a comparison, whose tombstones it has never seen', () => {
      const [here, other] = [new TestServer(1), new TestServer(2)];
      here.put('k', 'survives');
      other.put('k', undefined);
      other.collect();
      here.syncWith(other);
      expect(here.read(['k']).past).to.deep.equal([
        [1, 1, 1],
        [2, 1, 1],
      ]);
    });
  });

  describe('the causal order', () => {
    it('is transitive: a clock that covers a write also covers the predecessors of that write', async () => {
      await fc.assert(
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
      expect(after).to.deep.equal({ order: [1, 1, 2, 1], past: [[2, 1, 1]] });
      expect(near.state.held.clock).to.deep.equal([2, 1]);
      const local = near.put('mine', 3);
      expect(local.order, 'ordered after everything that the server has seen').to.deep.equal([1, 1, 2, 2]);
      expect(local.past, 'but depends only on its own session').to.deep.equal([[2, 2, 2]]);
      expect(near.state.held.includesRanges(local.past)).to.equal(true);
      expect(near.state.held.includesRanges(mergeSessions(traveller, after).past)).to.equal(false);
    });
  });

  describe('across a restart', () => {
    it('restores all persisted changes from the journal and the store, and continues its counter', async () => {
      const moment = fc.constantFrom('persist' as const, 'writeBehind' as const, 'restart' as const);
      const action = fc.oneof(
        fc.tuple(fc.constant('put' as const), key, fc.nat(99)),
        fc.tuple(moment),
        fc.tuple(fc.constant('receive' as const)),
      );
      await fc.assert(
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

    it('keeps only the journal records whose changes are not in the store', () => {
      const [here, other] = [new TestServer(1), new TestServer(2)];
      for (let round = 0; round < 20; round++) {
        here.put('k', round);
        other.put('l', round);
        here.receiveFrom(other);
        here.persist();
      }
      here.writeBehind();
      expect(here.journal.disk.size, 'the self record').to.equal(1);
      here.put('k', 'newer');
      expect(here.journal.disk.size, 'the self record and the last write').to.equal(2);
      here.restart();
      expect([here.state.log.size, here.state.acknowledged]).to.deep.equal([0, 0]);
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
        floor: [1, 1],
        contested: [],
        acknowledged: undefined,
      });
      here.restart();
      expect([here.values(), here.state.acknowledged]).to.deep.equal([{ k: 1 }, 1]);
    });

    it('counts the log records of a legacy journal as unacknowledged, even if the store has their writes', () => {
      const here = new TestServer(1);
      for (const value of [1, 2, 3]) here.put('k', value);
      here.writeBehind();
      here.journal.commit(here.state.logRecords(here.state.log.between(2, 3)), () => {});
      here.store.commit([{ key: ['state'], value: pack([[[1, 1, 3]], [1, 3], 1, [], 1]) }], () => {});
      here.restart();
      expect(here.state).to.include({ counter: 3, acknowledged: 1 });
      expect(here.values()).to.deep.equal({ k: 3 });
    });

    it('counts the stored versions that a legacy state record does not list as applied', () => {
      const [here, other] = [new TestServer(1), new TestServer(2)];
      other.put('k', 1);
      here.state.applyVersions(other.runs()[0]!);
      here.writeBehind();
      here.store.commit([{ key: ['state'], value: pack([[], [2, 1]]) }], () => {});
      here.restart();
      expect([here.state.held.ranges, here.state.applied.ranges]).to.deep.equal([[], [[2, 1, 1]]]);
    });

    it('assumes that any write of a legacy redo record may be a removed tombstone', () => {
      for (const dropped of [[], [[[1, 1, 1]]]]) {
        const here = new TestServer(1);
        here.put('k', 1);
        here.journal.commit(
          [{ key: ['redo', 1], value: pack([['held', [[2, 1, 4]], [2, 4], ...dropped]]) }],
          () => {},
        );
        here.restart();
        expect([here.state.held.upTo(2), here.state.floor]).to.deep.equal([4, [2, 4]]);
        expect(here.value('k')).to.equal(dropped.length === 0 ? 1 : undefined);
      }
    });

    it("ignores the second clock of a legacy version, which was its session's past", () => {
      const [here, other] = [new TestServer(1), new TestServer(2)];
      other.put('earlier', 1);
      other.put('k', 'superseded');
      const operation = Buffer.from(packOperations([{ key: 'k', value: 'legacy' }]));
      const run = new RunWriter();
      run.add(1, 1, { order: [2, 2], limit: [2, 1] }, operation, 0, operation.byteLength);
      here.journal.commit([{ key: ['log', 1], value: run.take() }], () => {});
      here.restart();
      here.writeBehind();
      here.restart();
      here.receiveFrom(other);
      expect(versionsOf(here)).to.deep.equal(['k 1 1', 'earlier 2 1']);
      expect(here.read(['k']).past).to.deep.equal([[1, 1, 1]]);
    });

    it('still knows the superseded writes of an unfinished transfer, and keeps them as held once they are adopted', () => {
      const [here, other] = [new TestServer(1), new TestServer(2)];
      for (const value of [1, 2, 3]) other.put('k', value);
      for (const run of other.runs()) here.state.applyVersions(run);
      here.writeBehind();
      here.restart();
      expect([here.state.held.ranges, here.state.applied.ranges]).to.deep.equal([[], [[2, 1, 3]]]);
      here.state.holdAppliedExcept(new WriteSet([[2, 1, 1]]));
      here.persist();
      here.restart();
      expect(here.state.held.ranges).to.deep.equal([[2, 2, 3]]);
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
      b.collect(stableOf(b, a));
      expect(versionsOf(b)).to.deep.equal([]);
      expect(b.state.versions.tombstones).to.equal(0);
      b.receiveFrom(a);
      expect(versionsOf(b), 'after a duplicate delivery').to.deep.equal([]);
      b.writeBehind();
      b.restart();
      b.receiveFrom(a);
      expect(versionsOf(b), 'after a restart').to.deep.equal([]);
    });

    it('keeps a tombstone that a server lacks, and then removes it even beside a concurrent put', () => {
      const [a, b, c] = [new TestServer(1), new TestServer(2), new TestServer(3)];
      a.put('k', undefined);
      b.put('k', 'concurrent');
      a.receiveFrom(b);
      b.receiveFrom(a);
      a.collect(stableOf(a, b, c));
      expect(versionsOf(a), 'c lacks the tombstone').to.have.length(2);
      c.receiveFrom(a);
      c.receiveFrom(b);
      a.collect(stableOf(a, b, c));
      expect(versionsOf(a)).to.deep.equal(['k 2 1']);
    });

    it('orders a new write after a collected tombstone, even at a server that never stored it', () => {
      const [high, low, late] = [new TestServer(9), new TestServer(1), new TestServer(2)];
      high.put('k', undefined);
      low.receiveFrom(high);
      low.collect(stableOf(low, high));
      expect(versionsOf(low)).to.deep.equal([]);
      // The transfer carries no version. It only marks the write as held.
      late.syncWith(low);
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
      a.collect([1, 1, 2, 2]);
      expect(a.state.versions.tombstones).to.equal(0);
      b.loseJournal(originOf(2, 5));
      expect(b.values(), 'the contents of the store').to.deep.equal({
        gone: 'old',
        stays: 'same',
        alone: 'with b',
      });
      expect(b.state.held.ranges, 'the store is a valid old state').to.deep.equal([[2, 1, 3]]);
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

    describe('when a server loses its store', () => {
      /**
       * The journal of server 2 still has its puts of `gone` and `alone`. Server 1 has deleted `gone` and removed
       * the tombstone.
       */
      function beforeLoss(): { readonly a: TestServer; readonly b: TestServer } {
        const [a, b] = [new TestServer(1), new TestServer(2)];
        b.put('lost', 'with the store');
        b.writeBehind();
        b.put('gone', 'old');
        a.receiveFrom(b);
        b.put('alone', 'with b');
        a.put('gone', undefined);
        a.collect();
        expect(a.state.versions.tombstones).to.equal(0);
        return { a, b };
      }

      it('holds the writes in its journal, and drops the deleted one after a transfer', () => {
        const { a, b } = beforeLoss();
        b.loseStore(originOf(2, 5));
        expect(b.values()).to.deep.equal({ gone: 'old', alone: 'with b' });
        b.writeBehind();
        b.restart();
        expect(b.state.held.ranges).to.deep.equal([[2, 2, 3]]);
        b.syncWith(a);
        a.syncWith(b);
        for (const one of [a, b])
          expect(one.values()).to.deep.equal({ lost: 'with the store', alone: 'with b' });
      });

      it('does not count the end of a transfer in its journal, because the store had the versions', () => {
        const { a, b } = beforeLoss();
        b.state.applyVersions(a.runs()[0]!);
        b.writeBehind();
        b.syncWith(a);
        b.persist();
        b.loseStore(originOf(2, 5));
        expect([b.state.held.ranges, b.state.seen]).to.deep.equal([[], [1, 1, 2, 2]]);
      });

      it('counts an overwritten version as held after a transfer, because a session may depend on it', () => {
        const { a, b } = beforeLoss();
        b.loseStore(originOf(2, 5));
        b.put('alone', 'again');
        b.syncWith(a);
        expect(b.state.held.covers([2, 3])).to.equal(true);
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
