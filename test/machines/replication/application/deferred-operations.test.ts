import { expect } from 'chai';
import { kv } from 'synod';
import { seededRandom } from '../../../../actors/core/world.ts';
import { unpack } from '../../../../actors/encoding/codec.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { RAFT_DEFAULTS } from '../../../../machines/raft/settings.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { lastUnretainedSlot } from '../../../../machines/replication/retention.ts';
import { encodeChunk, type NamedOperation } from '../../../../machines/replication/sessions/command.ts';
import { HEADER_KEY } from '../../../../machines/replication/state-records.ts';
import { seeds } from '../../../seeds.ts';
import { addChunk, applyNext, counter, openChunk } from '../counter.ts';

/** Lists its operations, so any change of their order or content shows. */
const list: Application<unknown, number, null, unknown> = {
  name: 'list',
  module: import.meta.url,
  apply(operation, state) {
    if (operation === 'fail') throw new Error('the operation fails');
    const items = [...((state.get('items') as unknown[]) ?? []), operation];
    state.put('items', items);
    return items.length;
  },
  query: (_, state) => state.get('items'),
};
const ITEMS = ['fail', null, undefined, 1.5, 2 ** 53, 'é', Uint8Array.of(1), { a: [[]] }];
const ALL = [list, counter, kv] as Application[];

function save(state: ReplicatedState, journal: MemoryJournal): void {
  const writes = state.takeDirty();
  if (writes !== undefined) journal.commit(writes, () => state.persisted());
}

function replayAll(state: ReplicatedState): void {
  while (state.isReplaying) state.replayNext();
}

function contentOf(state: ReplicatedState): unknown {
  const data = ALL.map(({ name }) => [state.version(name), [...state.reader(name).scan('')]]);
  return { data, report: state.digests.report };
}

/** Returns a journal with one deferred addition in each of the slots 2, 3 and 4. */
function withDeferred(): MemoryJournal {
  const journal = new MemoryJournal();
  const state = new ReplicatedState(journal, []);
  applyNext(state, openChunk());
  for (const [index, by] of [1, 10, 100].entries()) applyNext(state, addChunk(1, index + 1, [['a', by]]));
  save(state, journal);
  return journal;
}

describe('deferred operations', () => {
  it('lead to the data, versions and digests of a replica that always had all applications', () => {
    for (const seed of seeds(100, 5000)) {
      const random = seededRandom(seed);
      const pick = <Item>(items: readonly Item[]) => items[random.integer(0, items.length - 1)]!;
      const operation = (): NamedOperation =>
        pick([
          ['list', pick(ITEMS)],
          ['counter', [pick(['a', 'b']), random.integer(-1, 5)]],
          ['kv', [0, pick(['a', 'b']), pick(['x', 'y'])]],
        ]);
      const log = [[openChunk()]];
      for (let first = 1; log.length < 30;) {
        const operations = Array.from({ length: random.integer(1, 3) }, operation);
        const chunk = encodeChunk({ kind: 'operations', session: 1, first, acknowledged: 0, operations });
        first += operations.length;
        log.push(random.next() < 0.2 ? [chunk, chunk] : [chunk]);
      }
      const expected = new ReplicatedState(new MemoryJournal(), ALL);
      for (const batch of log) applyNext(expected, ...batch);

      const journal = new MemoryJournal();
      const run = (state: ReplicatedState, steps: number): ReplicatedState => {
        for (let step = 0; step < steps; step++) {
          if (state.isReplaying) state.replayNext();
          else if (state.applied < log.length) applyNext(state, ...log[state.applied]!);
          else break;
          if (random.next() < 0.4) save(state, journal);
        }
        return state;
      };
      for (let start = 0; start < 8; start++) {
        const applications = ALL.filter(() => random.next() < 0.5);
        run(new ReplicatedState(journal, applications), random.integer(1, 8));
      }
      const last = run(new ReplicatedState(journal, ALL), Number.POSITIVE_INFINITY);
      expect(contentOf(last)).to.deep.equal(contentOf(expected));
      save(last, journal);
      expect([...journal.range(['data', 0, ':deferred'])]).to.deep.equal([]);
      expect(contentOf(new ReplicatedState(journal, ALL))).to.deep.equal(contentOf(expected));
    }
  });

  it('keep a replica from applying slots and comparing digests until they are replayed', () => {
    const state = new ReplicatedState(withDeferred(), [counter]);
    const other = new ReplicatedState(withDeferred(), [counter]);
    replayAll(other);
    state.replayNext();
    expect(state.deferred).to.deep.equal([['counter', 2]]);
    expect(() => applyNext(state)).to.throw('before the deferred operations');
    expect(state.digests.report).to.equal(undefined);
    expect(state.digests.compare('1', other.digests.report!)).to.equal(undefined);
  });

  it('are discarded up to the position in `discardDeferredUntil`, with or without their application', () => {
    for (const applications of [[], [counter]]) {
      const journal = withDeferred();
      const state = new ReplicatedState(journal, applications, undefined, { counter: 3 });
      replayAll(state);
      applyNext(state, addChunk(1, 4, [['a', 1000]]));
      save(state, journal);
      const later = new ReplicatedState(journal, [counter]);
      replayAll(later);
      expect(later.query('counter', '')).to.deep.equal([['a', 1100]]);
    }
  });

  it('are not stored up to the position in `discardDeferredUntil`', () => {
    const state = new ReplicatedState(new MemoryJournal(), [], undefined, { counter: 2 });
    applyNext(state, openChunk());
    applyNext(state, addChunk(1, 1, [['a', 1]]));
    expect(state.deferred).to.deep.equal([]);
    applyNext(state, addChunk(1, 2, [['a', 1]]));
    expect(state.deferred).to.deep.equal([['counter', 1]]);
  });

  it('reach lagging nodes in a snapshot instead of the log, as do the slots to discard', () => {
    const log = [2, 3, 4].map((slot) => ({ slot, batch: [addChunk(1, slot - 1, [['a', 1]])] }));
    const state = new ReplicatedState(withDeferred(), []);
    expect(lastUnretainedSlot(log, state, RAFT_DEFAULTS)).to.equal(4);
    const empty = new ReplicatedState(new MemoryJournal(), []);
    expect(
      lastUnretainedSlot([], empty, { ...RAFT_DEFAULTS, discardDeferredUntil: { counter: 3 } }),
    ).to.equal(3);
  });

  it('change the form of the header only while they exist', () => {
    const journal = withDeferred();
    const firstField = () => (unpack(journal.get(HEADER_KEY)!) as unknown[])[0];
    expect(firstField()).to.deep.equal([['counter', 0, 3]]);
    const state = new ReplicatedState(journal, [counter]);
    replayAll(state);
    save(state, journal);
    expect(firstField()).to.equal(0);
  });

  it('can be nested as deeply as any operation', () => {
    const depthOf = (value: unknown): number => (Array.isArray(value) ? 1 + depthOf(value[0]) : 0);
    const measure = { ...list, apply: (value, state) => state.put('items', depthOf(value)) } as Application;
    let operation: unknown = null;
    for (let depth = 0; depth < 1000; depth++) operation = [operation];
    const operations: NamedOperation[] = [['list', operation]];
    const journal = new MemoryJournal();
    const state = new ReplicatedState(journal, []);
    applyNext(
      state,
      openChunk(),
      encodeChunk({ kind: 'operations', session: 1, first: 1, acknowledged: 0, operations }),
    );
    save(state, journal);
    const later = new ReplicatedState(journal, [measure]);
    later.replayNext();
    expect(later.query('list', null)).to.equal(1000);
  });

  it('give snapshots from before, during and after a replay different variants', () => {
    const journal = withDeferred();
    const state = new ReplicatedState(journal, [counter]);
    const variants = new Set<number>();
    for (let part = 0; part < 4; part++) {
      using snapshot = state.openSnapshot();
      expect(snapshot.index).to.equal(4);
      variants.add(snapshot.variant);
      if (state.isReplaying) state.replayNext();
      save(state, journal);
    }
    expect(variants).to.have.length(4);
  });
});
