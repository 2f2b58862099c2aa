import { importModule } from '../../../../../actors/support/import-module.ts';
import type { SavedMachine } from '../../../../../src/durable/data/saved-machine.ts';
import type { Instance } from '../../../../../src/durable/executor/instance/instance.ts';
import type { InstanceGate } from '../../../../../src/durable/executor/instance/instance-gate.ts';
import type { InstanceTimers } from '../../../../../src/durable/executor/instance/instance-timers.ts';
import { attemptOf } from '../../../../../src/durable/logic/index.ts';
import type { FifoClient } from '../../../../../src/durable/shard/limiter/fifo-client.ts';
import type { FifoCoordinator } from '../../../../../src/durable/shard/limiter/fifo-coordinator.ts';
import type { Limiter } from '../../../../../src/durable/shard/limiter/limiter.ts';
import type { RateRecords } from '../../../../../src/durable/shard/limiter/rate-records.ts';
import { moduleBeside } from '../../../../files.ts';
import { type ActorBug, patch } from './actor-bugs.ts';

const settings = { retries: true, addressing: false };

export const RETRY_BUGS: readonly ActorBug[] = [
  {
    what: 'each attempt has its own idempotency key',
    invariants: ['Attempts share one key'],
    settings,
    async plant() {
      const prototype = await prototypeOf<InstanceGate>('executor/instance/instance-gate', 'InstanceGate');
      const { childKey } = prototype;
      return patch(prototype, {
        childKey(this: InstanceGate, child) {
          return `${childKey.call(this, child)}.${attemptOf(child)}`;
        },
      });
    },
  },
  {
    what: 'the attempt count is not saved',
    invariants: ['Attempts are limited'],
    settings: { ...settings, idleMs: 1, inMemoryMax: 1 },
    async plant() {
      const prototype = await prototypeOf<Instance>('executor/instance/instance', 'Instance');
      const { save } = prototype;
      return patch(prototype, {
        save(this: Instance, snapshot) {
          const saved = save.call(this, snapshot);
          for (const child of Object.values((saved.snapshot as SavedMachine).children ?? {})) {
            const { retry: _, ...rest } = child.snapshot as SavedMachine & { readonly retry?: unknown };
            child.snapshot = rest;
          }
          return saved;
        },
      });
    },
  },
  {
    what: 'a back-off ends immediately',
    invariants: ['Back-off is respected'],
    settings,
    async plant() {
      const prototype = await prototypeOf<InstanceTimers>(
        'executor/instance/instance-timers',
        'InstanceTimers',
      );
      const { start } = prototype;
      return patch(prototype, {
        // Of the delays in the workload, only those with jitter are fractional.
        start(this: InstanceTimers, run, ms) {
          return start.call(this, run, ms % 1 > 0 && ms < 200 ? 0 : ms);
        },
      });
    },
  },
  {
    what: 'the home shard of a limit ignores the permits that are held',
    invariants: ['Concurrency is limited'],
    settings,
    async plant() {
      const prototype = await prototypeOf<FifoCoordinator>(
        'shard/limiter/fifo-coordinator',
        'FifoCoordinator',
      );
      const { grant } = prototype;
      return patch(prototype, {
        grant(this: FifoCoordinator, granted) {
          grant.call(this, (ticket, hasRate) => {
            // Rates and totals have invariants of their own.
            if (!hasRate && ticket.semaphore.total === undefined) ticket.semaphore.remove(ticket);
            granted(ticket, hasRate);
          });
        },
      });
    },
  },
  {
    what: 'the window of a rate is not stored',
    invariants: ['Rates are respected'],
    settings,
    async plant() {
      const prototype = await prototypeOf<RateRecords>('shard/limiter/rate-records', 'RateRecords');
      const { collect } = prototype;
      return patch(prototype, {
        collect(this: RateRecords) {
          collect.call(this, undefined);
        },
      });
    },
  },
  {
    what: 'an actor keeps its permit when it is stopped, fails or loses its executor',
    invariants: ['Retries finish'],
    settings,
    async plant() {
      const prototype = await prototypeOf<Limiter>('shard/limiter/limiter', 'Limiter');
      const fifo = await prototypeOf<FifoClient>('shard/limiter/fifo-client', 'FifoClient');
      const { noteState } = prototype;
      return patch(prototype, {
        noteState(this: Limiter, actor) {
          using _fifo = leakPermits(fifo);
          noteState.call(this, actor);
        },
      });
    },
  },
];

/** Makes a shard withdraw waiting requests, but never release a permit. */
function leakPermits(prototype: FifoClient): Disposable {
  const { release } = prototype;
  return patch(prototype, {
    release(this: FifoClient, request) {
      if (request.state.kind === 'waiting') release.call(this, request);
    },
  });
}

/** Loads a class the way a simulated host does, because a TypeScript loader may give this file its own copy. */
export async function prototypeOf<Class>(path: string, name: string): Promise<Class> {
  const url = moduleBeside(`../../../../../src/durable/${path}`, import.meta.url);
  return ((await importModule(url.href))[name] as { readonly prototype: Class }).prototype;
}
