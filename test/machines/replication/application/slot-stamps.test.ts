import { expect } from 'chai';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { encodeChunk } from '../../../../machines/replication/sessions/command.ts';
import { decodeHeader, encodeHeader, HEADER_KEY } from '../../../../machines/replication/state-records.ts';

const TIME_MS = Date.UTC(2020, 0);

/** Stores what each operation sees, under the operation's name. */
const witness: Application = {
  name: 'witness',
  module: import.meta.url,
  apply: (name, state) => state.put(name as string, [state.position, Date.now(), Math.random()]),
  query: (_, state) => Object.fromEntries(state.scan('')),
};

/** A replica with one session, which can be restarted with or without the application. */
class Replica {
  readonly #journal = new MemoryJournal();
  #state: ReplicatedState;
  #operations = 0;

  constructor(applications: readonly Application[]) {
    this.#state = new ReplicatedState(this.#journal, applications);
    this.#state.apply(1, [encodeChunk({ kind: 'open', nonce: 'client' })]);
  }

  apply(timeMs: number | undefined, ...names: readonly string[]): void {
    const operations = names.map((name) => ['witness', name] as const);
    const chunk = encodeChunk({
      kind: 'operations',
      session: 1,
      first: this.#operations + 1,
      acknowledged: 0,
      operations,
    });
    this.#operations += names.length;
    const stamp =
      timeMs === undefined ? [] : [encodeChunk({ kind: 'stamp', timeMs, seed: `seed ${timeMs}`, code: [] })];
    this.#state.apply(this.#state.applied + 1, [...stamp, chunk]);
  }

  restart(applications: readonly Application[], isRestored = false): void {
    const writes = this.#state.takeDirty();
    if (writes !== undefined) this.#journal.commit(writes, () => {});
    const header = decodeHeader(this.#journal.get(HEADER_KEY)!);
    const restored = { floor: header.restored?.floor ?? 0, awaitsFloor: true };
    if (isRestored)
      this.#journal.commit([{ key: HEADER_KEY, value: encodeHeader({ ...header, restored }) }], () => {});
    this.#state = new ReplicatedState(this.#journal, applications);
    while (this.#state.isReplaying) this.#state.replayNext();
  }

  get seen(): Record<string, [position: number, timeMs: number, random: number]> {
    return this.#state.query('witness', null) as never;
  }
}

describe('the stamp of a slot', () => {
  it('gives its operations the date, and random values of their own', () => {
    const replica = new Replica([witness]);
    replica.apply(TIME_MS, 'a', 'b');
    replica.apply(TIME_MS + 1, 'c');
    const seen = Object.values(replica.seen);
    expect(seen.map(([, timeMs]) => timeMs)).to.deep.equal([TIME_MS, TIME_MS, TIME_MS + 1]);
    expect(new Set(seen.map(([, , random]) => random)).size).to.equal(3);
  });

  it('is missing in older entries, whose operations see the real clock', () => {
    const replica = new Replica([witness]);
    replica.apply(TIME_MS, 'stamped');
    replica.apply(undefined, 'old');
    expect(replica.seen.old![1]).to.be.closeTo(Date.now(), 60_000);
  });

  it('raises the positions once after each restore, and equally for deferred operations', () => {
    const [present, absent] = [[witness], []].map((applications) => {
      const replica = new Replica(applications);
      replica.apply(TIME_MS, 'a', 'b');
      replica.restart(applications, true);
      replica.apply(TIME_MS + 1, 'c', 'd');
      replica.restart(applications);
      replica.apply(TIME_MS + 2, 'e');
      replica.restart(applications, true);
      replica.apply(Number.MAX_SAFE_INTEGER, 'f');
      replica.restart([witness]);
      return replica.seen;
    });
    const floor = 1000 * (TIME_MS + 1);
    const positions = Object.values(present!).map(([position]) => position);
    expect(positions).to.deep.equal([1, 2, floor + 1, floor + 2, floor + 3, 2 ** 53 - 2 ** 50 + 1]);
    expect(absent).to.deep.equal(present);
  });
});
