import { expect } from 'chai';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import { ReplicatedState } from '../../../machines/replication/replicated-state.ts';
import { encodeChunk } from '../../../machines/replication/sessions/command.ts';
import { HEADER_KEY } from '../../../machines/replication/state-records.ts';

type Written = { readonly key: string; readonly value: unknown; readonly result?: unknown };

/**
 * Creates a replica that passes each operation through `changed` before writing it, to simulate divergence.
 */
function replica(changed = (written: Written) => written, version?: string, journal = new MemoryJournal()) {
  const application: Application<Written> = {
    name: 'notes',
    module: '',
    version,
    apply(operation, state) {
      const { key, value, result = true } = changed(operation);
      state.put(key, value);
      return result;
    },
    query: () => null,
  };
  return new ReplicatedState(journal, [application as Application]);
}

const opening = encodeChunk({ kind: 'open', nonce: 'a' });

function apply(state: ReplicatedState, writes: readonly Written[]): void {
  const first = state.applied === 0 ? 1 : state.applied;
  if (state.applied === 0) state.apply(1, [opening]);
  for (const [index, write] of writes.entries()) {
    const operations = [['notes', write]] as const;
    const chunk = {
      kind: 'operations',
      session: 1,
      first: first + index,
      acknowledged: 0,
      operations,
    } as const;
    state.apply(state.applied + 1, [encodeChunk(chunk)]);
  }
}

/** Returns the warnings of the leader of two nodes, which has the state `one`, after it has compared it with `other`. */
function compare(one: ReplicatedState, other: ReplicatedState): string[] {
  one.agreement.noteReport('0', '1', other.applied, other.agreement.report);
  return judge(one, '0', ['0', '1']);
}

/** Runs enough rounds for any verdict, and returns the warnings. */
function judge({ agreement, applied }: ReplicatedState, node: string, members: readonly string[]): string[] {
  const round = {
    node,
    leader: '0',
    applied,
    members,
    voterSets: [members],
    roundMs: 40,
    electionTimeoutMs: 90,
  };
  return Array.from({ length: 20 }, () => agreement.judge(round))
    .flat()
    .map(({ message }) => message);
}

/** Lets all replicas exchange their reports, and returns how each one then handles calls. */
function exchange(states: readonly ReplicatedState[]): string[] {
  const members = states.map((_, node) => String(node));
  for (let turn = 0; turn < 3; turn++)
    for (const [node, state] of states.entries()) {
      for (const [other, { applied, agreement }] of states.entries())
        if (other !== node)
          state.agreement.noteReport(String(node), String(other), applied, agreement.report);
      judge(state, String(node), members);
    }
  return states.map(({ agreement }) => (agreement.isOutvoted ? 'outvoted' : agreement.handlingOf('notes')));
}

const notes = (count: number): Written[] =>
  Array.from({ length: count }, (_, number) => ({ key: `note ${number}`, value: { number } }));

const changing = (key: string) => (written: Written) =>
  written.key === key ? { ...written, value: 'changed' } : written;

function journalAfter(writes: readonly Written[], changed?: (written: Written) => Written): MemoryJournal {
  const journal = new MemoryJournal();
  const previous = replica(changed, undefined, journal);
  apply(previous, writes);
  journal.commit(previous.takeDirty()!, () => {});
  return journal;
}

function restartedAfter(
  writes: readonly Written[],
  changed?: (written: Written) => Written,
): ReplicatedState {
  return replica(undefined, undefined, journalAfter(writes, changed));
}

/** Creates a replica that starts from a header in the previous release's format. */
function upgradedAfter(writes: readonly Written[], changed?: (written: Written) => Written): ReplicatedState {
  const journal = journalAfter(writes);
  const fields = unpack(journal.get(HEADER_KEY)!) as unknown[];
  journal.commit([{ key: HEADER_KEY, value: pack(fields.slice(0, 6)) }], () => {});
  return replica(changed, undefined, journal);
}

describe('ReplicaDigests', () => {
  it('reports no difference for the same operations when one replica lags', () => {
    const [one, other] = [replica(), replica()];
    apply(one, notes(600));
    apply(other, notes(300));
    expect(compare(one, other)).to.deep.equal([]);
    // The lagging replica cannot compare a slot that it has not applied yet.
    expect(compare(other, one)).to.deep.equal([]);
  });

  for (const [what, changed] of Object.entries<(written: Written) => Written>({
    'a value': (written) => ({ ...written, value: { number: 0.5 } }),
    'a key': (written) => ({ ...written, key: 'other' }),
    'a result': (written) => ({ ...written, result: 0.5 }),
    'part of a result': (written) => ({ ...written, result: { parts: [1, 'a'] } }),
  }))
    it(`detects a difference in ${what}, and reports it once`, () => {
      const [one, other] = [replica(), replica(changed)];
      apply(one, notes(20));
      apply(other, notes(20));
      expect(compare(one, other)[0]).to.match(/^application "notes" has different data on node 0 and node 1/);
      expect(one.agreement.differencesOf('0')).to.deep.equal([
        { application: 'notes', nodes: ['0', '1'], index: 21 },
      ]);
      expect(compare(one, other)).to.deep.equal([]);
    });

  it('detects a single changed byte in a large value that is written once', () => {
    const text = 'a'.repeat(3000);
    for (let at = 0; at < text.length; at += 101) {
      const value = `${text.slice(0, at)}b${text.slice(at + 1)}`;
      const [one, other] = [replica(), replica((written) => ({ ...written, value }))];
      for (const state of [one, other]) apply(state, [{ key: 'large', value: text }]);
      expect(compare(one, other), `byte ${at}`).to.have.length(1);
    }
  });

  it('distinguishes similar values and results', () => {
    const texts = ['', '1', '\x01', 'ā'];
    const numbers = [0, 1, 2, 49, -1, 2 ** 32, 2 ** 32 + 1, 2 ** 64, 2 ** 65, 1e-20, 2e-20, Number.NaN];
    const objects = [[], {}, [1], { 0: 1 }, [[]], [null], [undefined], new Uint8Array(), Uint8Array.of(49)];
    const values: unknown[] = [null, false, ...texts, ...numbers, ...objects];
    const writes = values.flatMap((value): Written[] => [
      { key: 'a', value },
      { key: 'a', value: undefined, result: value },
    ]);
    const totals = writes.map((write) => {
      const state = replica((written) => ({ ...written, ...write }));
      apply(state, notes(1));
      return state.digests.totals.totals[0]![1];
    });
    expect(new Set(totals).size).to.equal(writes.length);
  });

  it('detects a difference thousands of slots before the first report', () => {
    const [one, other] = [replica(), replica(changing('note 0'))];
    for (const state of [one, other]) apply(state, notes(3000));
    expect(compare(one, other)).to.have.length(1);
  });

  it('detects a difference from before a restart, with no false positive', () => {
    const one = replica();
    apply(one, notes(30));
    expect(compare(one, restartedAfter(notes(30)))).to.deep.equal([]);
    expect(compare(one, restartedAfter(notes(30), changing('note 3')))).to.have.length(1);
  });

  for (const [first, second] of [
    [10, 20],
    [20, 10],
  ] as const) {
    it(`compares later slots for states stored without digests after ${first} and ${second} operations`, () => {
      const one = upgradedAfter(notes(first));
      const other = upgradedAfter(notes(second), changing('note 35'));
      apply(one, notes(30).slice(first));
      apply(other, notes(30).slice(second));
      expect(compare(one, other)).to.deep.equal([]);
      for (const state of [one, other]) apply(state, notes(33).slice(30));
      expect(compare(one, other)).to.deep.equal([]);
      for (const state of [one, other]) apply(state, notes(40).slice(33));
      expect(compare(one, other)).to.have.length(1);
    });
  }

  it('compares a report of a later slot once it has applied that slot', () => {
    const [one, other] = [replica(), replica(changing('note 3'))];
    apply(one, notes(2));
    apply(other, notes(10));
    expect(compare(one, other)).to.deep.equal([]);
    apply(one, notes(20).slice(2));
    expect(judge(one, '0', ['0', '1'])).to.have.length(1);
  });

  it('outvotes only a replica that differs after the digests have started at three different slots', () => {
    const starts = [10, 20, 30];
    const states = starts.map((count) =>
      upgradedAfter(notes(count), count === 20 ? changing('note 45') : undefined),
    );
    for (const [node, state] of states.entries()) apply(state, notes(40).slice(starts[node]));
    expect(exchange(states)).to.deep.equal(['serve', 'serve', 'serve']);
    for (const state of states) apply(state, notes(50).slice(40));
    expect(exchange(states)).to.deep.equal(['serve', 'outvoted', 'serve']);
  });

  it('keeps a verdict after a restart, although the first comparison with later digests shows no difference', () => {
    const journal = journalAfter(notes(10));
    const fields = unpack(journal.get(HEADER_KEY)!) as unknown[];
    journal.commit([{ key: HEADER_KEY, value: pack(fields.slice(0, 6)) }], () => {});
    const odd = replica(changing('note 35'), undefined, journal);
    const others = [upgradedAfter(notes(20)), upgradedAfter(notes(20))];
    apply(odd, notes(30).slice(10));
    for (const state of others) apply(state, notes(30).slice(20));
    exchange([odd, ...others]);
    for (const state of [odd, ...others]) apply(state, notes(40).slice(30));
    expect(exchange([odd, ...others])[0]).to.equal('outvoted');
    journal.commit(odd.takeDirty()!, () => {});
    expect(exchange([replica(undefined, undefined, journal), ...others])).to.deep.equal([
      'outvoted',
      'serve',
      'serve',
    ]);
  });

  it('lets no outvoted replica outvote another one with the vote of a replica that has changed sides', () => {
    const wrong = changing('note 3');
    const [first, second, third] = [replica(), replica(wrong), replica()];
    for (const state of [first, second, third]) apply(state, notes(10));
    expect(exchange([first, second, third])).to.deep.equal(['serve', 'outvoted', 'serve']);
    const changed = replica(wrong);
    apply(changed, notes(10));
    for (const state of [first, second, changed]) apply(state, notes(20).slice(10));
    expect(exchange([first, second, changed])).to.deep.equal(['outvoted', 'serve', 'serve']);
    // The third replica is down, and the second one has forgotten its vote in a restart.
    const restarted = restartedAfter(notes(20), wrong);
    restarted.agreement.noteReport('1', '0', first.applied, first.agreement.report);
    judge(restarted, '1', ['0', '1', '2']);
    expect(restarted.agreement.handlingOf('notes')).to.equal('serve');
  });

  it('names both application versions if they differ', () => {
    const [one, other] = [replica(undefined, '1'), replica(({ key }) => ({ key, value: 2 }), '2')];
    apply(one, notes(1));
    apply(other, notes(1));
    expect(compare(one, other)[0]).to.include('The nodes run versions 1 and 2 of it');
  });
});
