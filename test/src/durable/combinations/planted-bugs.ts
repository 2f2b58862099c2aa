import { SharedCommits } from '../../../../src/durable/backends/postgres/member/shared-commits.ts';
import { AttemptStarts } from '../../../../src/durable/executor/instance/attempt-starts.ts';
import { InstanceTimers } from '../../../../src/durable/executor/instance/instance-timers.ts';
import { Semaphore } from '../../../../src/durable/logic/retry/semaphore.ts';
import { LOADED } from '../../../../src/durable/messages/history.ts';
import { CallerCheck } from '../../../../src/durable/operating/caller-check.ts';
import { StartRecords } from '../../../../src/durable/shard/activations/start-records.ts';
import { Limiter } from '../../../../src/durable/shard/limiter/limiter.ts';
import { StartBarrier } from '../../../../src/durable/shard/limiter/start-barrier.ts';
import { StoredWaiters } from '../../../../src/durable/shard/limiter/stored-waiters.ts';
import { KeptCallees } from '../../../../src/durable/shard/mailboxes/kept-callees.ts';
import { UnstartedActors } from '../../../../src/durable/shard/queries/unstarted-actors.ts';
import { Directory } from '../../../../src/durable/shard/state/directory.ts';
import { Retention } from '../../../../src/durable/shard/timers/retention.ts';
import { DrainedWaits } from '../../../../src/durable/system/drained-waits.ts';
import { patch } from '../../tools/simulation/support/actor-bugs.ts';
import type { SeedSearch } from '../../tools/simulation/support/seek-seeds.ts';
import type { BoundScript, JobScript } from './scenarios.ts';
import type { Mode } from './worlds.ts';

interface Bug extends Omit<SeedSearch, 'suite'> {
  readonly mode: Mode;
  /** Narrows the scenarios, which shortens the search for a new pin. */
  readonly jobs?: Partial<JobScript>;
  readonly bounds?: Partial<BoundScript>;
}

export const BUGS: readonly Bug[] = [
  {
    what: 'the journal of an ended run still makes requests',
    mode: 'postgres',
    invariant: 'Shards do not fail',
    plant: () => patch(SharedCommits.prototype, { close() {} }),
  },
  {
    what: 'a bulk retry does not look at callers',
    mode: 'durable',
    invariant: 'a callee does no work after its fallback',
    plant: () =>
      patch(CallerCheck.prototype, { check: async () => ({ handled: undefined, callees: [], awaited: [] }) }),
  },
  {
    what: 'retention does not wait for a failed caller',
    mode: 'durable',
    invariant: 'a failed caller keeps its callee',
    plant: () => patch(KeptCallees.prototype, { keep() {} }),
  },
  {
    what: 'a kept callee is never released',
    mode: 'durable',
    invariant: 'retention keeps a run only for its caller',
    plant: () => patch(KeptCallees.prototype, { noteReleased() {} }),
  },
  {
    what: 'a load keeps the revision of its actor',
    mode: 'raft',
    invariant: 'a wait ends with its run',
    plant() {
      const { addMacrostep } = Directory.prototype;
      return patch(Directory.prototype, {
        addMacrostep(this: Directory, actor, type, ...rest) {
          if (type === LOADED) actor.record!.steps -= 1;
          addMacrostep.call(this, actor, type, ...rest);
        },
      });
    },
  },
  {
    what: 'a listing lacks the unstarted actors',
    mode: 'durable',
    invariant: 'a bulk action covers all accepted jobs',
    plant: () => patch(UnstartedActors.prototype, { page: () => undefined }),
  },
  {
    what: 'the waiters of a moving shard leave their queue',
    jobs: { kind: 'one key', whileServed: ['move', 'move back'] },
    mode: 'postgres',
    invariant: 'a job keeps its place',
    plant() {
      const patches = [
        patch(Semaphore.prototype, { reserve: Semaphore.prototype.remove }),
        // A barrier needs placeholders too, and would lose its jobs altogether.
        patch(StartBarrier.prototype, { holds: () => false }),
      ];
      return {
        [Symbol.dispose]() {
          for (const each of patches) each[Symbol.dispose]();
        },
      };
    },
  },
  {
    what: 'a restart does not wait for a wide function',
    jobs: { kind: 'one key', whileServed: ['deploy'], isHasty: false },
    mode: 'postgres',
    invariant: 'a job keeps its place',
    plant: () => patch(StoredWaiters.prototype, { awaitLoad() {} }),
  },
  {
    what: 'a permit overtakes an overdue timer',
    mode: 'postgres',
    invariant: 'a deadline precedes a later permit',
    plant: () => patch(InstanceTimers.prototype, { markDue: () => () => true }),
  },
  {
    what: 'a bounded attempt runs before its start is stored',
    mode: 'postgres',
    invariant: 'a bound of 0 allows one start',
    bounds: { kind: 'disrupted', afterMs: 12, actions: ['deploy'] },
    plant: () =>
      patch(AttemptStarts.prototype, {
        storeStart(this: AttemptStarts, child, attempt) {
          return this.noteStart(child, attempt) as never;
        },
      }),
  },
  {
    what: 'the start of a long attempt is not stored',
    mode: 'raft',
    invariant: 'a stored start is counted',
    bounds: { kind: 'disrupted', afterMs: 1300, actions: ['deploy'] },
    plant: () => patch(AttemptStarts.prototype, { noteStart() {} }),
  },
  {
    what: 'a load forgets the earlier interruptions',
    mode: 'durable',
    invariant: 'a killer fails at its bound',
    bounds: { kind: 'killer' },
    plant: () => patch(StartRecords.prototype, { recordsOf: () => undefined }),
  },
  {
    what: 'a drain ignores the pending outputs',
    mode: 'durable',
    invariant: 'a drain waits for an awaited function',
    bounds: { kind: 'awaited' },
    plant: () => patch(DrainedWaits.prototype, { follow: (quiesced) => quiesced }),
  },
  {
    what: 'a loan keeps its permit after its result',
    mode: 'postgres',
    invariant: 'jobs make progress',
    plant() {
      const { lend } = Limiter.prototype;
      return patch(Limiter.prototype, {
        lend(this: Limiter, actor, needsLoad) {
          const permit = lend.call(this, actor, needsLoad);
          return permit && { ...permit, release() {} };
        },
      });
    },
  },
  {
    what: 'only a sweep frees an id',
    mode: 'durable',
    invariant: 'an expired id is free',
    plant: () => patch(Retention.prototype, { free() {} }),
  },
];
