import { isError } from '../../../../actors/support/realms.ts';
import { createActor } from '../../../../actors/xstate/library.ts';
import { toggler } from './workload-machines.ts';

/** In-memory actors that a library runs in this thread. */
export interface PlainActors {
  /** Sends this many events round-robin, and resolves when all have been processed. */
  send(events: number): Promise<void>;
  close(): Promise<void>;
}

/** Creates plain XState actors. */
export function openCreateActor(count: number): PlainActors {
  const actors = Array.from({ length: count }, () => createActor(toggler).start());
  return {
    async send(events) {
      for (let event = 0; event < events; event++) actors[event % count]!.send({ type: 'add', by: 1 });
    },
    async close() {},
  };
}

interface Nact {
  start(): object;
  spawn(
    parent: object,
    handle: (state: { count: number } | undefined, message: { by: number }) => { count: number },
    name: string,
  ): object;
  dispatch(actor: object, message: { by: number }): void;
  stop(system: object): void;
}

/** Creates nact counter actors, or returns undefined if nact is not installed. */
export async function openNact(count: number): Promise<PlainActors | undefined> {
  const nact = await importInstalled<Nact>('nact');
  if (nact === undefined) return undefined;
  let left = 0;
  let done = () => {};
  const handle = (state = { count: 0 }, { by }: { readonly by: number }) => {
    left -= 1;
    if (left === 0) done();
    return { count: state.count + by };
  };
  const system = nact.start();
  const actors = Array.from({ length: count }, (_, id) => nact.spawn(system, handle, `counter-${id}`));
  return {
    send(events) {
      left = events;
      for (let event = 0; event < events; event++) nact.dispatch(actors[event % count]!, { by: 1 });
      return new Promise((resolve) => {
        done = resolve;
      });
    },
    close: async () => nact.stop(system),
  };
}

interface Comedy {
  createSystem(options: object): {
    rootActor(): Promise<{ createChild(behaviour: object): Promise<ComedyActor> }>;
    destroy(): Promise<void>;
  };
}

interface ComedyActor {
  sendAndReceive(topic: string, by: number): Promise<void>;
}

/** Creates comedy counter actors, or returns undefined if comedy is not installed. */
export async function openComedy(count: number): Promise<PlainActors | undefined> {
  const comedy = await importInstalled<Comedy>('comedy');
  if (comedy === undefined) return undefined;
  // Test mode disables logging.
  const system = comedy.createSystem({ test: true, config: {} });
  const root = await system.rootActor();
  const actors = await Promise.all(
    Array.from({ length: count }, () => {
      const state = { count: 0 };
      return root.createChild({
        add: (by: number) => {
          state.count += by;
        },
      });
    }),
  );
  return {
    async send(events) {
      const sent = Array.from({ length: events }, (_, event) =>
        actors[event % count]!.sendAndReceive('add', 1),
      );
      await Promise.all(sent);
    },
    close: () => system.destroy(),
  };
}

/** Imports a package that is not a dependency, or returns undefined if it is not installed. */
async function importInstalled<Module>(name: string): Promise<Module | undefined> {
  try {
    const module: { default?: Module } & Module = await import(name);
    return module.default ?? module;
  } catch (error) {
    if (isError(error) && 'code' in error && error.code === 'ERR_MODULE_NOT_FOUND') return undefined;
    throw error;
  }
}
