import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import { pack } from '../../../../actors/encoding/codec.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { encodeChunk, type NamedOperation } from '../../../../machines/replication/sessions/command.ts';
import { claimOf, type KeyStamp } from '../../../../machines/replication/sessions/key-claim.ts';
import { DATA, dataPrefix, KEYS } from '../../../../machines/replication/state-records.ts';
import { isRefusal } from '../../../../machines/shared/refusal.ts';
import { seeds } from '../../../seeds.ts';
import { applyNext, counter, openChunk } from '../counter.ts';

const KEYS_MS = 10_000;
const STAMP = { clock: 'a', readingMs: 0, keysMs: KEYS_MS, bytesMax: Number.POSITIVE_INFINITY };

/** Returns an application named `counter` that ignores its operation. */
function running(apply: () => unknown): Application {
  return { ...counter, apply } as Application;
}

/** A replica with one session, which applies one operation in each slot. */
class Replica {
  readonly journal = new MemoryJournal();
  state: ReplicatedState;
  #next = 1;

  constructor(applications: readonly Application[] = [counter]) {
    this.state = new ReplicatedState(this.journal, applications);
    applyNext(this.state, openChunk());
  }

  /** Returns the result, or the code of the error. */
  apply(operation: NamedOperation): unknown {
    const first = this.#next++;
    const numbers = { session: 1, first, acknowledged: first - 1 };
    const [outcome] = applyNext(
      this.state,
      encodeChunk({ kind: 'operations', ...numbers, operations: [operation] }),
    );
    if (outcome?.kind !== 'results') return outcome;
    const [result] = outcome.results;
    return isRefusal(result) ? result.refused : result;
  }

  add(key: string, stamp: Partial<KeyStamp> = {}, by = 1, application = 'counter'): unknown {
    const operation = ['a', by];
    const claim = { ...claimOf(key, operation), stamp: { ...STAMP, applied: this.state.applied, ...stamp } };
    return this.apply([application, operation, claim]);
  }

  restart(applications: readonly Application[] = [counter]): void {
    const writes = this.state.takeDirty();
    if (writes !== undefined) this.journal.commit(writes, () => {});
    this.state = new ReplicatedState(this.journal, applications);
    while (this.state.isReplaying) this.state.replayNext();
  }

  get storedKeyRecords(): number {
    this.restart();
    return [...this.journal.range(dataPrefix(0, KEYS))].length;
  }
}

describe('an idempotency key in the log', () => {
  it('counts the data of a rejection towards the limit', () => {
    const replica = new Replica([
      running(() => {
        throw Object.assign(new Error('sold out'), { code: 'SOLD_OUT', data: 'x'.repeat(10_000) });
      }),
    ]);
    const codes = ['first', 'second'].map((key) => replica.add(key, { bytesMax: 5000 }));
    expect(codes).to.deep.equal(['SYNOD_OPERATION_FAILED', 'SYNOD_OVERLOADED']);
  });

  it('makes a repeated operation return the first result, also after a restart', () => {
    const replica = new Replica();
    expect([replica.add('k'), replica.add('other'), replica.add('k')]).to.deep.equal([1, 2, 1]);
    replica.restart();
    expect(replica.add('k')).to.equal(1);
    expect(replica.state.version('counter')).to.equal(2);
  });

  it('is invisible to a scan of the application', () => {
    const replica = new Replica();
    replica.add('k');
    replica.restart();
    expect(replica.state.query('counter', '')).to.deep.equal([['a', 1]]);
  });

  it('belongs to one application', () => {
    const replica = new Replica([counter, { ...counter, name: 'second' }]);
    expect([replica.add('k'), replica.add('k', {}, 5, 'second')]).to.deep.equal([1, 5]);
  });

  it('rejects a different operation, and keeps the first result', () => {
    const replica = new Replica();
    const results = [replica.add('k'), replica.add('k', {}, 2), replica.add('k'), replica.add('new')];
    expect(results).to.deep.equal([1, 'SYNOD_IDEMPOTENCY_CONFLICT', 1, 2]);
  });

  it('keeps the error of an operation that `apply` has rejected', () => {
    const replica = new Replica([running(() => expect.fail())]);
    expect(replica.add('k')).to.equal('SYNOD_OPERATION_FAILED');
    replica.restart();
    expect(replica.add('k')).to.equal('SYNOD_OPERATION_FAILED');
  });

  it('stays unused if the application does not know the operation', () => {
    const unknown = Object.assign(new Error('unknown'), { code: 'SYNOD_UNKNOWN_OPERATION' });
    const replica = new Replica([
      running(() => {
        throw unknown;
      }),
    ]);
    expect(replica.add('k')).to.equal(unknown.code);
    replica.restart();
    expect(replica.add('k')).to.equal(1);
  });

  it('keeps any plain result', () => {
    for (const result of [undefined, null, false, 'é', Uint8Array.of(1), { a: [undefined, {}] }]) {
      const replica = new Replica([running(() => result)]);
      replica.add('k');
      replica.restart();
      expect(replica.add('k')).to.deep.equal(result);
    }
  });

  it('stays used if the result is too large to keep', () => {
    const replica = new Replica([running(() => new Uint8Array(16 * 1024 ** 2))]);
    expect((replica.add('k') as Uint8Array).byteLength).to.equal(16 * 1024 ** 2);
    replica.restart();
    expect([replica.add('k'), replica.add('new')]).to.deep.equal(['SYNOD_RESULT_TOO_LARGE', 1]);
  });

  it('rejects the operation if the leader has not stamped it', () => {
    expect(new Replica().apply(['counter', ['a', 1], claimOf('k', ['a', 1])])).to.equal('SYNOD_BAD_CHUNK');
  });

  it('makes a chunk malformed if it is invalid', () => {
    for (const claims of [[], [['short', 'short']], [1], null]) {
      const chunk = pack([1, 1, 1, 0, [['a', 1]], ['counter'], [0], claims]);
      expect(applyNext(new Replica().state, chunk)[0]).to.include({ kind: 'malformed' });
    }
  });
});

describe('the expiry of idempotency keys', () => {
  it('happens within a second after the promised time, although the call is repeated', () => {
    const replica = new Replica();
    const results = [500, KEYS_MS + 500, KEYS_MS + 1500].map((readingMs) => replica.add('k', { readingMs }));
    expect(results).to.deep.equal([1, 1, 2]);
  });

  it('keeps the time that was promised when the setting changes', () => {
    const replica = new Replica();
    replica.add('long');
    replica.add('short', { keysMs: 1 });
    const later = { keysMs: 1, readingMs: 5000 };
    expect([replica.add('long', later), replica.add('short', later)]).to.deep.equal([1, 3]);
  });

  it("continues on a new leader's clock, whatever that clock reads", () => {
    const replica = new Replica();
    replica.add('k');
    replica.add('k', { readingMs: 6000 });
    const results = [0, 4000, 5000].map((ms) => replica.add('k', { clock: 'b', readingMs: 1e12 + ms }));
    expect(results).to.deep.equal([1, 1, 2]);
  });

  it('ignores the time between the late stamps of a deposed leader', () => {
    const replica = new Replica();
    const { applied } = replica.state;
    replica.add('k', { clock: 'b' });
    replica.add('early', { applied });
    replica.add('late', { applied, readingMs: 10 * KEYS_MS });
    expect(replica.add('k', { readingMs: 10 * KEYS_MS })).to.equal(1);
  });

  it('counts no time twice if stamps are reordered', () => {
    const replica = new Replica();
    const results = [0, 9000, 0, 9000, 0, 9000].map((readingMs) => replica.add('k', { readingMs }));
    expect(results).to.deep.equal([1, 1, 1, 1, 1, 1]);
  });

  it('deletes the records, a limited number in each operation', () => {
    const replica = new Replica();
    for (let key = 0; key < 300; key++) replica.add(`${key}`);
    const counts = [replica.storedKeyRecords];
    for (const _ of [1, 2]) {
      replica.add('k', { readingMs: 2 * KEYS_MS });
      counts.push(replica.storedKeyRecords);
    }
    expect(counts).to.deep.equal([1 + 2 * 300, 1 + 2 * 45, 1 + 2]);
  });
});

describe('the limit on idempotency keys', () => {
  const full = { bytesMax: 400 };

  it('rejects only new keys, and only until older ones have expired', () => {
    const replica = new Replica();
    const results = ['a', 'b', 'c', 'a', 'b'].map((key) => replica.add(key, full));
    expect(results).to.deep.equal([1, 2, 'SYNOD_OVERLOADED', 1, 2]);
    expect(replica.apply(['counter', ['a', 1]])).to.equal(3);
    replica.restart();
    expect(replica.add('c', full)).to.equal('SYNOD_OVERLOADED');
    expect(replica.add('c', { ...full, readingMs: 2 * KEYS_MS })).to.equal(4);
  });

  it('rejects no key while expired ones take the room', () => {
    const replica = new Replica();
    for (let key = 0; key < 300; key++) replica.add(`${key}`);
    expect(replica.add('k', { ...full, readingMs: 2 * KEYS_MS })).to.equal(301);
  });

  it('is reached at the same operation if the message of an error differs between replicas', () => {
    const [short, long] = ['x', 'x'.repeat(900)].map((message) => {
      const replica = new Replica([running(() => expect.fail(message))]);
      return Array.from({ length: 10 }, (_, key) => replica.add(`${key}`, { bytesMax: 5000 }));
    });
    expect(short).to.include('SYNOD_OVERLOADED').and.deep.equal(long);
  });
});

describe('deferred operations with idempotency keys', () => {
  it('lead to the records of a replica that always had the application', () => {
    for (const seed of seeds(20, 1000)) {
      const random = seededRandom(seed);
      const replicas = [new Replica(), new Replica()] as const;
      let readingMs = 0;
      let clock = 'a';
      for (let step = 0; step < 60; step++) {
        if (random.next() < 0.1) replicas[1].restart(random.next() < 0.5 ? [] : [counter]);
        if (random.next() < 0.1) clock += '+';
        readingMs += random.integer(0, 3000);
        const [key, by] = [`${random.integer(0, 8)}`, random.integer(-1, 1)];
        for (const replica of replicas) replica.add(key, { clock, readingMs, bytesMax: 3000 }, by);
      }
      const [always, deferring] = replicas.map((replica) => {
        // The first restart replays, and the second one saves the outcome.
        replica.restart();
        replica.restart();
        return [[...replica.journal.range([DATA])], replica.state.digests.report];
      });
      expect(deferring).to.deep.equal(always);
    }
  });
});

describe('the digest of an operation', () => {
  const digestOf = (operation: unknown) => claimOf('k', operation).digest;

  it('ignores the order of properties, and properties that are undefined', () => {
    expect(digestOf([{ a: 1, b: { c: 2, d: 3 } }])).to.equal(
      digestOf([{ b: { d: 3, c: 2 }, e: undefined, a: 1 }]),
    );
  });

  it('differs for different values', () => {
    const scalars = [undefined, null, 'null', true, 1, '1', Number.NaN, '', Uint8Array.of(49)];
    const nested = [
      [],
      {},
      [undefined],
      ['a', 'b'],
      ['ab', ''],
      [[1], 2],
      [[1, 2]],
      { a: 1 },
      ['a', 1],
      { a: null },
    ];
    expect(new Set([...scalars, ...nested].map(digestOf)).size).to.equal(scalars.length + nested.length);
  });

  it('never changes, because it is stored', () => {
    expect(claimOf('k', { a: ['é', 1.5, null, undefined, true, Uint8Array.of(1)] })).to.deep.equal({
      key: 'mnieKrzZMFvEKPuDtQg44qalZbB',
      digest: 'iu31oA4HLPedfUSI_lGcb_jP5C1',
    });
  });
});
