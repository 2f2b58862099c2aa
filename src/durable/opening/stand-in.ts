import { SynodError } from '../../../actors/support/errors.ts';

/**
 * Returns whether Next.js or SvelteKit has loaded the application only to analyse or prerender its routes. Both
 * do that in a build, and Next.js also in a worker process during development, for which its version 16.0 uses
 * the package jest-worker.
 */
export function isAnalysingRoutes(): boolean {
  const { NEXT_PHASE, IS_NEXT_WORKER, JEST_WORKER_ID, SVELTEKIT_FORK } = process.env;
  return (
    NEXT_PHASE === 'phase-production-build' ||
    (IS_NEXT_WORKER ?? JEST_WORKER_ID ?? SVELTEKIT_FORK) !== undefined
  );
}

/**
 * Returns an object in place of a system, because an analysis must not lock the real data or run its actors.
 * `get`, `queue` and `schedule` return a reference, as `createHandler` and many modules need. Everything that would reach an actor throws.
 */
export function standInSystem(): unknown {
  return standIn({
    get: () => standIn({}),
    queue: () => standIn({}),
    schedule: () => standIn({}),
    async close() {},
  });
}

function standIn(methods: Readonly<Record<string, () => unknown>>): unknown {
  return new Proxy(methods, {
    get: (_, key) => (key === 'then' || typeof key === 'symbol' ? undefined : (methods[key] ?? failing(key))),
  });
}

const failing = (method: string) => (): never => {
  throw new SynodError(
    'SYNOD_NOT_SERVING',
    `${method}() was called while the framework was building or analysing the application, when no actor system ` +
      'runs. Move a top-level call into the `onOpen` option. Do not prerender a route that uses actors: in Next.js, ' +
      'call `await connection()` from next/server first',
  );
};
