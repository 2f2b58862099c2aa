import { expect } from 'chai';
import { MemoryDisk, MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import { UnknownApplicationError } from '../../../machines/replication/errors.ts';
import { ReplicatedState } from '../../../machines/replication/replicated-state.ts';
import type { Outcome } from '../../../machines/replication/sessions/client-messages.ts';
import { encodeChunk } from '../../../machines/replication/sessions/command.ts';
import { SESSIONS_MAX } from '../../../machines/replication/sessions/session-table.ts';
import type { ListedResults } from '../../../machines/shared/refusal.ts';
import fc from '../../fast-check.ts';
import { addChunk, applyNext, counter, openChunk } from './counter.ts';

function onJournal(journal = new MemoryJournal()): ReplicatedState {
  return new ReplicatedState(journal, [counter]);
}

function withSession(): ReplicatedState {
  const state = onJournal();
  applyNext(state, openChunk());
  return state;
}

describe('ReplicatedState', () => {
  describe('sessions', () => {
    it('opens a session and echoes its nonce', () => {
      const state = onJournal();
      expect(applyNext(state, openChunk('a'), openChunk('b'))).to.deep.equal([
        { kind: 'opened', nonce: 'a', session: 1 },
        { kind: 'opened', nonce: 'b', session: 2 },
      ]);
    });

    it('applies operations in order and returns each result', () => {
      const state = withSession();
      const outcomes = applyNext(
        state,
        addChunk(1, 1, [
          ['x', 1],
          ['x', 2],
        ]),
        addChunk(1, 3, [['x', 4]]),
      );
      expect(outcomes).to.deep.equal([
        { kind: 'results', session: 1, first: 1, results: [1, 3] },
        { kind: 'results', session: 1, first: 3, results: [7] },
      ]);
      expect(state.version('counter')).to.equal(3);
    });

    it('returns the original result for a retried operation without applying it again', () => {
      const state = withSession();
      applyNext(
        state,
        addChunk(1, 1, [
          ['x', 1],
          ['x', 2],
        ]),
      );
      expect(
        applyNext(
          state,
          addChunk(1, 1, [
            ['x', 1],
            ['x', 2],
            ['x', 4],
          ]),
        ),
      ).to.deep.equal([{ kind: 'results', session: 1, first: 1, results: [1, 3, 7] }]);
      expect(state.query('counter', '')).to.deep.equal([['x', 7]]);
      expect(state.version('counter')).to.equal(3);
    });

    it('discards results that the client has acknowledged', () => {
      const state = withSession();
      applyNext(
        state,
        addChunk(1, 1, [
          ['x', 1],
          ['x', 2],
        ]),
      );
      applyNext(state, addChunk(1, 3, [['x', 4]], 1));
      expect(
        applyNext(
          state,
          addChunk(1, 1, [
            ['x', 1],
            ['x', 2],
            ['x', 4],
          ]),
        ),
      ).to.deep.equal([
        { kind: 'results', session: 1, first: 1, results: [{ refused: 'SYNOD_RESULT_FORGOTTEN' }, 3, 7] },
      ]);
    });

    it('applies nothing after a sequence gap, and reports the expected number', () => {
      const state = withSession();
      applyNext(state, addChunk(1, 1, [['x', 1]]));
      expect(applyNext(state, addChunk(1, 3, [['x', 4]]))).to.deep.equal([
        { kind: 'gap', session: 1, expected: 2 },
      ]);
      expect(state.query('counter', '')).to.deep.equal([['x', 1]]);
    });

    it('reports an unknown session as expired', () => {
      expect(applyNext(onJournal(), addChunk(9, 1, [['x', 1]]))).to.deep.equal([
        { kind: 'expired', session: 9 },
      ]);
    });

    it('applies no operations from a closed session', () => {
      const state = withSession();
      applyNext(state, addChunk(1, 1, [['x', 1]]));
      const close = encodeChunk({ kind: 'close', session: 1 });
      expect(applyNext(state, close, addChunk(1, 2, [['x', 2]]), close)).to.deep.equal([
        { kind: 'closed', session: 1 },
        { kind: 'expired', session: 1 },
        { kind: 'closed', session: 1 },
      ]);
      expect(state.query('counter', '')).to.deep.equal([['x', 1]]);
    });

    it('never applies a late operation of an evicted session, even after a copy of the request that opened it', () => {
      const state = onJournal();
      const open = encodeChunk({ kind: 'open', nonce: 'first', offset: 2 ** 50 });
      const late = addChunk(2 ** 50 + 1, 1, [['x', 1]]);
      expect(applyNext(state, open)[0]).to.include({ session: 2 ** 50 + 1 });
      state.apply(2, new Array(SESSIONS_MAX).fill(openChunk()));
      const outcomes = applyNext(state, late, open, late);
      expect(outcomes.map(({ kind }) => kind)).to.deep.equal(['expired', 'opened', 'expired']);
      expect(state.query('counter', '')).to.deep.equal([]);
    });

    it('closes a session that is behind its client, unless an earlier release has opened it', () => {
      const state = withSession();
      applyNext(state, encodeChunk({ kind: 'open', nonce: 'new', offset: 2 ** 50 }));
      const outcomesOf = (session: number) =>
        applyNext(state, addChunk(session, 3, [['x', 1]], 2), addChunk(session, 1, [['x', 1]]));
      expect(outcomesOf(2 ** 50 + 2).map(({ kind }) => kind)).to.deep.equal(['expired', 'expired']);
      expect(outcomesOf(1).map(({ kind }) => kind)).to.deep.equal(['expired', 'results']);
    });

    it('gives a free number to a session whose offset leads to the number of another', () => {
      const opens = [2 ** 50 + 1, 2 ** 50].map((offset) => encodeChunk({ kind: 'open', nonce: 'n', offset }));
      expect(applyNext(onJournal(), ...opens)).to.deep.equal([
        { kind: 'opened', nonce: 'n', session: 2 ** 50 + 2 },
        { kind: 'opened', nonce: 'n', session: 2 ** 50 + 3 },
      ]);
    });

    it('keeps sessions across a restart', () => {
      const journal = new MemoryJournal();
      const state = onJournal(journal);
      applyNext(state, openChunk(), addChunk(1, 1, [['x', 1]]));
      journal.commit(state.takeDirty()!, () => state.persisted());
      expect(
        applyNext(
          onJournal(journal),
          addChunk(1, 1, [
            ['x', 1],
            ['x', 2],
          ]),
          openChunk('again'),
        ),
      ).to.deep.equal([
        { kind: 'results', session: 1, first: 1, results: [1, 3] },
        { kind: 'opened', nonce: 'again', session: 2 },
      ]);
    });
  });

  describe('invalid input', () => {
    it('reports a malformed chunk and continues with the next', () => {
      const [malformed, opened] = applyNext(onJournal(), Uint8Array.of(1, 2, 3), openChunk());
      expect(malformed!.kind).to.equal('malformed');
      expect(opened!.kind).to.equal('opened');
    });

    it('rejects an operation that the leader has rejected, with the same result on retry', () => {
      const state = withSession();
      const chunk = encodeChunk({
        kind: 'operations',
        session: 1,
        first: 1,
        acknowledged: 0,
        operations: [
          ['none', 1],
          ['counter', ['x', 1]],
        ],
      });
      const outcome = {
        kind: 'results',
        session: 1,
        first: 1,
        results: [{ refused: 'SYNOD_UNKNOWN_APPLICATION' }, 1],
      };
      expect(applyNext(state, state.known.rejectOthers(chunk))).to.deep.equal([outcome]);
      // The retry may reach a leader that has the application.
      expect(applyNext(state, chunk)).to.deep.equal([outcome]);
      expect(state.version('none')).to.equal(0);
    });

    it('rejects a query for an unknown application', () => {
      expect(() => onJournal().query('none', 1))
        .to.throw(UnknownApplicationError, 'counter')
        .with.property('code', 'SYNOD_UNKNOWN_APPLICATION');
    });

    it('rejects duplicate and invalid application names', () => {
      expect(() => new ReplicatedState(new MemoryJournal(), [counter, counter])).to.throw(TypeError);
      expect(() => new ReplicatedState(new MemoryJournal(), [{ ...counter, name: 'a b' }])).to.throw(
        TypeError,
      );
    });

    it('reports a failed operation with its message and continues, with the same outcome after a restart', () => {
      const journal = new MemoryJournal();
      const state = onJournal(journal);
      const adds = [
        ['x', 1],
        ['x', -1],
        ['x', 2],
      ] as const;
      applyNext(state, openChunk());
      const outcomes = applyNext(state, addChunk(1, 1, adds));
      const why = 'application "counter" failed: Error: a counter does not go down';
      const results = [1, { refused: 'SYNOD_OPERATION_FAILED' }, 3];
      const stored = { kind: 'results', session: 1, first: 1, results, messages: [[1, why]] };
      const frames = (outcomes[0] as ListedResults).messages?.[0]?.[2]?.frames;
      expect(frames).to.match(/^ +at .*counter\.[jt]s.*$/);
      expect(outcomes).to.deep.equal([{ ...stored, messages: [[1, why, { frames }]] }]);
      expect(state.version('counter')).to.equal(2);
      journal.commit(state.takeDirty()!, () => state.persisted());
      expect(applyNext(onJournal(journal), addChunk(1, 1, adds))).to.deep.equal([stored]);
    });

    it('throws if the journal cannot be read during an operation', () => {
      const journal = new MemoryJournal();
      const state = onJournal(journal);
      applyNext(state, openChunk());
      journal.get = () => {
        throw new Error('the disk has failed');
      };
      expect(() => applyNext(state, addChunk(1, 1, [['x', 1]]))).to.throw('the disk has failed');
    });

    it('rejects a slot that is out of order', () => {
      const state = withSession();
      expect(() => state.apply(1, [])).to.throw('slot 1');
      expect(() => state.apply(3, [])).to.throw('slot 3');
    });
  });

  describe('write-behind', () => {
    it('returns only the changes since the last transaction, even while that one is being written', () => {
      const state = withSession();
      expect(state.takeDirty()).to.be.an('array');
      expect(state.takeDirty()).to.equal(undefined);
      applyNext(state, addChunk(1, 1, [['x', 1]]));
      expect(state.takeDirty()).to.be.an('array');
      expect(state.durable).to.equal(0);
      state.persisted();
      expect(state.durable).to.equal(1);
      state.persisted();
      expect([state.durable, state.applied]).to.deep.equal([2, 2]);
      expect(state.takeDirty()).to.equal(undefined);
      expect(state.dirtyBytes).to.equal(0);
    });

    it('advances the durable index over empty slots', () => {
      const journal = new MemoryJournal();
      const state = onJournal(journal);
      state.apply(1, []);
      journal.commit(state.takeDirty()!, () => state.persisted());
      expect([state.durable, onJournal(journal).applied]).to.deep.equal([1, 1]);
    });

    it('reports the size of unwritten changes', () => {
      const state = withSession();
      applyNext(
        state,
        addChunk(
          1,
          1,
          Array.from({ length: 100 }, (_, i) => [`counter-${i}`, 1] as const),
        ),
      );
      expect(state.dirtyBytes).to.be.within(5_000, 30_000);
      state.takeDirty();
      expect(state.dirtyBytes).to.equal(0);
    });
  });

  it('reaches the same state after any crash and replay as without the crash', async () => {
    const add = fc.record({
      do: fc.constant('add' as const),
      session: fc.integer({ min: 1, max: 3 }),
      first: fc.integer({ min: 1, max: 8 }),
      adds: fc.array(fc.tuple(fc.constantFrom('x', 'y', 'z'), fc.integer({ min: 1, max: 9 })), {
        minLength: 1,
        maxLength: 4,
      }),
      acknowledged: fc.nat(6),
    });
    const step = fc.oneof(
      { weight: 6, arbitrary: add },
      { weight: 1, arbitrary: fc.record({ do: fc.constant('open' as const) }) },
      // A transaction is encoded in parts while further slots are applied.
      { weight: 3, arbitrary: fc.record({ do: fc.constant('take' as const), isWhole: fc.boolean() }) },
      { weight: 3, arbitrary: fc.record({ do: fc.constant('pack' as const) }) },
      { weight: 3, arbitrary: fc.record({ do: fc.constant('flush' as const) }) },
      { weight: 2, arbitrary: fc.record({ do: fc.constant('crash' as const), landed: fc.nat(1) }) },
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 50 }), (steps) => {
        const slots: { chunk: Uint8Array; outcomes: Outcome[] }[] = [];
        const witness = onJournal();
        const disk = new MemoryDisk();
        let flush: (() => void) | undefined;
        const open = () => {
          flush = undefined;
          return new MemoryJournal({
            disk,
            flush: (run) => {
              flush = run;
            },
          });
        };
        let journal = open();
        let state = onJournal(journal);
        const replay = () => {
          for (const { chunk, outcomes } of slots.slice(state.applied))
            expect(applyNext(state, chunk)).to.deep.equal(outcomes);
          expect(state.query('counter', '')).to.deep.equal(witness.query('counter', ''));
          expect(state.version('counter')).to.equal(witness.version('counter'));
        };
        for (const each of steps) {
          if (each.do === 'take' || each.do === 'pack') {
            if (each.do === 'take') state.beginTaking();
            const writes = state.packTaken(each.do === 'take' && each.isWhole ? undefined : 1);
            if (writes !== undefined) journal.commit(writes, () => state.persisted());
          } else if (each.do === 'flush') {
            flush?.();
          } else if (each.do === 'crash') {
            const durable = state.durable;
            journal.crash(each.landed);
            journal = open();
            state = onJournal(journal);
            expect(state.applied).to.be.at.least(durable);
          } else {
            const chunk =
              each.do === 'open'
                ? openChunk()
                : addChunk(each.session, each.first, each.adds, each.acknowledged);
            slots.push({ chunk, outcomes: applyNext(witness, chunk) });
          }
          replay();
        }
      }),
      { numRuns: 200 },
    );
  });
});
