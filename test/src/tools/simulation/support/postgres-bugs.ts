import { HostedNode } from '../../../../../actors/hosts/hosted/hosted-node.ts';
import { isSynodError } from '../../../../../actors/support/errors.ts';
import { sequenceAfter } from '../../../../../src/durable/backends/fleet/database.ts';
import { ShardInbox } from '../../../../../src/durable/backends/fleet/exchange/inbox.ts';
import { Member } from '../../../../../src/durable/backends/postgres/member/member.ts';
import { SharedCommits } from '../../../../../src/durable/backends/postgres/member/shared-commits.ts';
import { HeldInputs } from '../../../../../src/durable/shard/delivery/held-inputs.ts';
import { Intake } from '../../../../../src/durable/shard/delivery/intake.ts';
import { StoredOperations } from '../../../../../src/durable/shard/delivery/stored-operations.ts';
import { Transaction } from '../../../../../src/durable/shard/storage/transaction.ts';
import { SimulatedDatabase } from '../../../../../src/protocols/durable/postgres/simulated-database.ts';
import { SimulatedServer } from '../../../../../src/protocols/durable/postgres/simulated-server.ts';
import { Tables } from '../../../../../src/protocols/durable/postgres/tables.ts';
import type { Strengths } from '../../../../../src/tools/simulation/faults/index.ts';
import { type ActorBug, patch } from './actor-bugs.ts';

export interface PostgresBug extends Omit<ActorBug, 'plant'> {
  /** The only faults that it takes to reveal the bug. */
  readonly faults: Strengths;
  plant(): Disposable;
}

const ACTIONS = 'Actions run at least once';
const ORDER = 'Calls keep their order';
const DEADLINE = 'A committed event keeps its order with a deadline';
const TRANSACTION = 'A transaction takes effect once if it commits';
/** A commit that is lost or overwritten can show in any of these. */
const LOST_COMMIT = [
  'Only a restore rewinds the database',
  'Events are processed exactly once',
  ORDER,
  ACTIONS,
  TRANSACTION,
  'nothing is lost',
];

export const POSTGRES_BUGS: readonly PostgresBug[] = [
  {
    what: 'the fence does not check the token',
    faults: { drift: 0.1 },
    settings: { shards: 1 },
    // The commits of two owners can also leave records that do not fit together.
    invariants: [...LOST_COMMIT, 'Shards do not fail'],
    plant() {
      const { holds } = Tables.prototype;
      return patch(Tables.prototype, {
        holds(this: Tables, fence, landed) {
          return holds.call(this, { ...fence, token: this.shards[fence.shard]!.token! }, landed);
        },
      });
    },
  },
  {
    what: 'the fence does not check the sequence number',
    faults: { late: 500 },
    invariants: LOST_COMMIT,
    plant: () =>
      patch(Tables.prototype, {
        holds(this: Tables, { shard, token }) {
          return this.shards[shard]!.token === token;
        },
      }),
  },
  {
    what: 'a shard answers a read without checking its fence',
    faults: { drift: 0.1 },
    settings: { idleMs: 10_000, inMemoryMax: 20_000, shards: 1, notifications: true },
    invariants: [ORDER],
    plant() {
      const { open } = SharedCommits.prototype;
      return patch(SharedCommits.prototype, {
        open(this: SharedCommits, fence) {
          return Object.assign(open.call(this, fence), { isFenced: false });
        },
      });
    },
  },
  {
    what: 'a member assumes that a commit without a response has landed',
    faults: { loss: 0.2 },
    invariants: LOST_COMMIT,
    plant() {
      const { commit } = SimulatedDatabase.prototype;
      return patch(SimulatedDatabase.prototype, {
        commit(this: SimulatedDatabase, commits, respond) {
          commit.call(this, commits, (fenced) => respond(isSynodError(fenced) ? [] : fenced));
        },
      });
    },
  },
  {
    what: 'a lost response is settled by reading the sequence number',
    faults: { 'half-flush': 1 },
    invariants: LOST_COMMIT,
    plant() {
      const { commit } = SimulatedServer.prototype;
      return patch(SimulatedServer.prototype, {
        commit(this: SimulatedServer, commits, finish) {
          if (commits.every((one) => this.tables.holds({ ...one, sequence: sequenceAfter(one) }))) finish([]);
          else commit.call(this, commits, finish);
        },
      });
    },
  },
  {
    what: 'a member surrenders a shard before the last commit of its drain',
    faults: { members: 1, 'slow-disk': 100 },
    settings: { shards: 4 },
    invariants: [ACTIONS],
    plant() {
      const { drain } = HostedNode.prototype;
      return patch(HostedNode.prototype, {
        drain(this: HostedNode, done, ready) {
          drain.call(this, done, (stop) =>
            ready(() => {
              stop();
              this.clock.after(0, done);
            }),
          );
        },
      });
    },
  },
  {
    what: 'a member keeps running a shard that it should hand over',
    faults: {},
    settings: { shards: 4 },
    invariants: ['Shards end up balanced'],
    plant: () => patch(Member.prototype, { handOver() {} }),
  },
  {
    what: 'shards move to a member with outdated code',
    faults: { crash: 1 },
    settings: { deploys: true, shards: 4 },
    invariants: ['Shards move only to the latest release'],
    plant() {
      const { renew } = SimulatedDatabase.prototype;
      return patch(SimulatedDatabase.prototype, {
        renew(this: SimulatedDatabase, renewal, respond) {
          renew.call(this, renewal, (view) => {
            if (isSynodError(view)) return respond(view);
            respond({
              ...view,
              members: view.members.map((row) => ({
                ...row,
                release: row.release?.replace(/^[^.]*/, 'any') ?? null,
              })),
            });
          });
        },
      });
    },
  },
  {
    what: 'a shard reads its inbox again before the deletion of the earlier rows is durable',
    faults: {},
    // The database rejects a commit that deletes a row again, which ends one run after another.
    invariants: [TRANSACTION, ACTIONS, 'Shards do not fail'],
    plant() {
      const { accept } = StoredOperations.prototype;
      return patch(StoredOperations.prototype, {
        accept(this: StoredOperations, operations) {
          accept.call(this, operations);
          if (operations.length === 0) return;
          // The shard's next step is to wait for the deletion.
          const hasty = patch(Transaction.prototype, {
            afterDurable(deleted) {
              hasty[Symbol.dispose]();
              deleted();
            },
          });
        },
      });
    },
  },
  {
    what: 'a shard reports a missing actor without reading its inbox',
    faults: {},
    invariants: ['An actor exists once its start has committed', DEADLINE],
    plant: () => patch(ShardInbox.prototype, { mark: () => () => true }),
  },
  {
    what: 'a timer does not wait for a read of the inbox',
    faults: {},
    invariants: [DEADLINE],
    plant: () => patch(HeldInputs.prototype, { add: (_actor, _isTimer, accept) => accept() }),
  },
  {
    what: 'a shard ignores when an inbox row was written',
    faults: { crash: 1, cut: 1 },
    invariants: [DEADLINE],
    plant: () =>
      patch(Intake.prototype, {
        acceptStored(this: Intake, { operation }) {
          this.accept(operation);
        },
      }),
  },
  {
    what: 'a shard reads only the inbox rows after the last id that it has seen',
    faults: {},
    invariants: [TRANSACTION],
    plant() {
      const { readInbox } = Tables.prototype;
      const cursors = new WeakMap<Tables, number[]>();
      return patch(Tables.prototype, {
        readInbox(this: Tables, wanted) {
          const last = cursors.get(this) ?? [];
          const page = readInbox.call(this, { ...wanted, countMax: Number.POSITIVE_INFINITY, skipped: [] });
          const rows = page.rows.filter(({ shard, id }) => id > (last[shard] ?? 0));
          for (const { shard, id } of rows) last[shard] = id;
          cursors.set(this, last);
          return { ...page, rows };
        },
      });
    },
  },
  {
    what: 'a shard reads its inbox in order, as release 0.4.0 does',
    faults: {},
    invariants: ['A backlog delays only itself'],
    plant() {
      const { readInbox } = Tables.prototype;
      return patch(Tables.prototype, {
        readInbox(this: Tables, request) {
          const unlabelled = this.copy();
          unlabelled.insert([
            { id: Number.MAX_SAFE_INTEGER, shard: request.shard, kind: 'packed', operation: Uint8Array.of() },
          ]);
          const isInOrder =
            this.inbox.filter(({ shard }) => shard === request.shard).length > request.countMax;
          return readInbox.call(isInOrder ? unlabelled : this, request);
        },
      });
    },
  },
];
