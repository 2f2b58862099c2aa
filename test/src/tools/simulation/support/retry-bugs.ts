import { importModule } from '../../../../../actors/support/import-module.ts';
import type { SavedMachine } from '../../../../../machines/actor-system/data/saved-machine.ts';
import type { Instance } from '../../../../../machines/actor-system/executor/instance/instance.ts';
import type { InstanceGate } from '../../../../../machines/actor-system/executor/instance/instance-gate.ts';
import type { InstanceTimers } from '../../../../../machines/actor-system/executor/instance/instance-timers.ts';
import { attemptOf } from '../../../../../machines/actor-system/index.ts';
import type { CountingCoordinator } from '../../../../../machines/actor-system/shard/limiter/counting-coordinator.ts';
import type { Limiter } from '../../../../../machines/actor-system/shard/limiter/limiter.ts';
import type { PermitClient } from '../../../../../machines/actor-system/shard/limiter/permit-request.ts';
import type { RateRecords } from '../../../../../machines/actor-system/shard/limiter/rate-records.ts';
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
      const prototype = await prototypeOf<CountingCoordinator>(
        'shard/limiter/counting-coordinator',
        'CountingCoordinator',
      );
      const { receive } = prototype;
      return patch(prototype, {
        receive(this: CountingCoordinator, node, demand) {
          receive.call(this, node, { ...demand, held: 0 });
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
      const counting = await prototypeOf<PermitClient>('shard/limiter/counting-client', 'CountingClient');
      const fifo = await prototypeOf<PermitClient>('shard/limiter/fifo-client', 'FifoClient');
      const { noteState } = prototype;
      return patch(prototype, {
        noteState(this: Limiter, actor) {
          using _counting = leakPermits(counting);
          using _fifo = leakPermits(fifo);
          noteState.call(this, actor);
        },
      });
    },
  },
];

/** Makes a protocol withdraw waiting requests, but never release a permit. */
function leakPermits(prototype: PermitClient): Disposable {
  const { release } = prototype;
  return patch(prototype, {
    release(this: PermitClient, request) {
      if (request.state === 'waiting') release.call(this, request);
    },
  });
}

/** Loads a class the way a simulated host does, because a TypeScript loader may give this file its own copy. */
export async function prototypeOf<Class>(path: string, name: string): Promise<Class> {
  const url = moduleBeside(`../../../../../machines/actor-system/${path}`, import.meta.url);
  return ((await importModule(url.href))[name] as { readonly prototype: Class }).prototype;
}
