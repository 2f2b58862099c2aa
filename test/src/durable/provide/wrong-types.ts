import { createActorSystem } from 'synod';
import type { Provide } from 'synod/actor';
import { fromPromise } from 'xstate';
import type { counter, job } from './machines.ts';

type Module = typeof import('./machines.ts');
type Provides = Provide<{ counter: typeof counter; job: typeof job }, { limit: number }>;

/** Compile-time tests: the function is never called, and each marked line must be a type error. */
export async function typesOf(machines: URL): Promise<readonly Provides[]> {
  await createActorSystem<Module>({ machines, config: { log: '', secret: '', step: 1 } });
  await createActorSystem({ machines, config: { anything: true } });
  // @ts-expect-error: `step` is a number.
  await createActorSystem<Module>({ machines, config: { log: '', secret: '', step: '1' } });
  // @ts-expect-error: the module has no `provide`.
  await createActorSystem<{ job: typeof job }>({ machines, config: {} });
  return [
    ({ limit }) => ({ counter: { guards: { isAllowed: ({ context }) => context.count < limit } } }),
    // @ts-expect-error: unknown machine.
    () => ({ countr: {} }),
    // @ts-expect-error: unknown guard.
    async () => ({ counter: { guards: { isAlowed: () => true } } }),
    // @ts-expect-error: unknown context property.
    () => ({ counter: { guards: { isAllowed: ({ context }) => context.cuont } } }),
    // @ts-expect-error: the logic has the wrong output.
    () => ({ job: { actors: { query: fromPromise(async () => 'rows') } } }),
  ];
}
