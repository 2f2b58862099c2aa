import { expect } from 'chai';
import type { InboxRow } from '../../../../src/durable/backends/fleet/database.ts';
import { ShardInbox } from '../../../../src/durable/backends/fleet/exchange/inbox.ts';
import type { ActorKey } from '../../../../src/durable/messages/addresses.ts';
import type { InboxScope } from '../../../../src/durable/shard/backend.ts';
import { Tables } from '../../../../src/protocols/durable/postgres/tables.ts';
import fc from '../../../fast-check.ts';

type Row = InboxRow & { readonly key: ActorKey };

/** An inbox with a shard that accepts each page at once. A page has two rows for each machine. */
class Bench {
  readonly tables = new Tables(1);
  readonly accepted: Row[] = [];
  readonly busy = new Set<string>();
  readonly leftToSuccessor = new Set<string>();
  nowMs = 0;
  isReadRequested = false;
  readonly inbox = new ShardInbox({
    shard: 0,
    clock: { now: () => this.nowMs },
    timeMs: () => this.nowMs,
    countShardsHere: () => 1,
    requestRead: () => {
      this.isReadRequested = true;
    },
    leavesToSuccessor: (machine) => this.leftToSuccessor.has(machine),
    convertRows: (rows, done) =>
      done(
        (rows as Row[]).map(({ id, key }) => ({
          key: [id],
          operation: { kind: 'stop', machine: key[0], id: key[1] },
        })),
      ),
  });
  #lastId = 0;

  constructor() {
    this.inbox.listen({
      accept: (operations, deleted) => {
        const ids = operations.map(({ key }) => key[0]);
        this.accepted.push(...ids.map((id) => this.unread.find((row) => row.id === id)!));
        this.tables.inbox = this.unread.filter(({ id }) => !ids.includes(id));
        deleted();
      },
      isBusyWith: (machine) => this.busy.has(machine),
    });
  }

  get unread(): readonly Row[] {
    return this.tables.inbox as readonly Row[];
  }

  write(key: ActorKey, isLabelled = true): Row {
    const id = ++this.#lastId;
    const label = isLabelled && { machine: key[0], actor: key[1] };
    return { id, shard: 0, placeMs: id, kind: 'packed', operation: Uint8Array.of(), key, ...label };
  }

  commit(key: ActorKey, count = 1): void {
    this.tables.insert(Array.from({ length: count }, () => this.write(key)));
  }

  /** @param meanwhile Runs after the snapshot, and before the page arrives. */
  read(meanwhile = () => {}): void {
    this.isReadRequested = false;
    const { request, deliver } = this.inbox.beginRead()!;
    const page = this.tables.readInbox({ ...request, countMax: 2 });
    meanwhile();
    deliver(page);
    this.inbox.advance();
  }

  /** Reads for as long as the inbox asks for that, or until a condition holds. Returns the number of reads. */
  readUntil(isDone = () => false): number {
    let reads = 0;
    for (; !isDone() && this.isReadRequested; this.read()) expect(++reads).to.be.below(1000);
    return reads;
  }
}

const isIn = (scope: InboxScope, { key }: Row): boolean =>
  typeof scope === 'function' ? scope(key[0]) : `${scope}` === `${key}`;

describe('the inbox of a shard', () => {
  it('passes a mark only after all earlier rows of its scope, keeps the order of each actor, and leaves nothing', async () => {
    const machine = fc.constantFrom('a', 'b', 'c');
    const step = fc.record({
      action: fc.constantFrom(
        'write',
        'write',
        'write',
        'commit',
        'read',
        'mark',
        'late mark',
        'busy',
        'successor',
      ),
      key: fc.tuple(machine, fc.constantFrom('1', '2')),
      number: fc.nat(9),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 60, maxLength: 120 }), (steps) => {
        const bench = new Bench();
        const open: Row[] = [];
        const marks: {
          isRead(): boolean;
          reachedMs(): number | undefined;
          readonly earlier: readonly Row[];
        }[] = [];
        const earlierThan = new Map<Row, readonly Row[]>();
        const toggle = (set: Set<string>, name: string) => set.delete(name) || set.add(name);
        const mark = (scope: InboxScope): void => {
          const isRead = bench.inbox.mark();
          const reachedMs = typeof scope === 'function' ? bench.inbox.markProgress(scope) : () => undefined;
          marks.push({
            isRead: () => isRead(scope),
            reachedMs,
            earlier: bench.unread.filter((row) => isIn(scope, row)),
          });
        };
        for (const { action, key, number } of steps) {
          const scope: InboxScope = number % 2 === 0 ? key : (name) => name === key[0];
          if (action === 'write') {
            const row = bench.write(key, number > 0);
            earlierThan.set(
              row,
              bench.unread.filter((other) => isIn(key, other)),
            );
            if (number > 7) open.push(row);
            else bench.tables.insert([row]);
          }
          if (action === 'commit') bench.tables.insert(open.splice(0, 1));
          if (action === 'read') bench.read();
          if (action === 'mark') mark(scope);
          if (action === 'late mark') bench.read(() => [bench.commit(key), mark(scope)]);
          if (action === 'busy') toggle(bench.busy, key[0]);
          if (action === 'successor') toggle(bench.leftToSuccessor, key[0]);
          for (const { isRead, reachedMs, earlier } of marks) {
            const untilMs = isRead() ? Number.POSITIVE_INFINITY : (reachedMs() ?? 0);
            expect(
              earlier.filter((row) => row.placeMs! <= untilMs && bench.unread.includes(row)),
            ).to.deep.equal([]);
          }
        }
        bench.busy.clear();
        bench.leftToSuccessor.clear();
        bench.read();
        bench.readUntil();
        expect(bench.unread).to.deep.equal([]);
        expect(marks.filter(({ isRead }) => !isRead())).to.deep.equal([]);
        for (const [index, row] of bench.accepted.entries())
          expect(bench.accepted.slice(0, index)).to.include.members([...(earlierThan.get(row) ?? [])]);
      }),
    );
  });

  it('reaches an actor at the end of a backlog in two reads, and one of another machine in one', () => {
    for (const [key, reads] of [
      [['mail', 'last'], 2],
      [['cart', 'last'], 1],
    ] as const) {
      const bench = new Bench();
      bench.readUntil();
      bench.commit(['mail', 'first'], 100);
      bench.commit(key);
      const isRead = bench.inbox.mark();
      expect(bench.readUntil(() => isRead(key))).to.equal(reads);
      expect(bench.accepted.at(-1)!.key).to.equal(key);
    }
  });

  it('passes a mark although new rows arrive faster than it reads', () => {
    const bench = new Bench();
    bench.commit(['mail', 'a'], 10);
    const isRead = bench.inbox.mark();
    let reads = 0;
    for (; !isRead(() => true) && reads < 100; reads++) bench.read(() => bench.commit(['mail', 'a'], 5));
    expect(reads).to.equal(5);
  });

  for (const reason of ['busy', 'leftToSuccessor'] as const)
    it(`leaves a backlog alone while its machine is ${reason}, reports it after a minute, and then continues by itself`, () => {
      const bench = new Bench();
      bench.readUntil();
      bench[reason].add('mail');
      bench.commit(['mail', 'a'], 100);
      bench.commit(['cart', 'a'], 10);
      bench.read();
      bench.readUntil();
      expect(bench.unread).to.have.length(reason === 'busy' ? 98 : 100);
      expect(bench.inbox.delayedFor(60_000)).to.deep.equal([]);
      bench.nowMs += 60_000;
      expect(bench.inbox.delayedFor(60_000)).to.deep.equal(['mail']);
      bench[reason].clear();
      bench.inbox.advance();
      bench.readUntil();
      expect([bench.unread, bench.inbox.delayedFor(60_000)]).to.deep.equal([[], []]);
    });
});
