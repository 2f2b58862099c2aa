/*
 * The asynchronous functions of the package whose modules are loaded by the first call. Together they need
 * every protocol, which a program with a single-process actor system never runs.
 */
import { shallowCopyOf } from '../actors/support/shallow-copy.ts';
import type * as restore from './actor-system/backends/restore-backup.ts';
import type * as connectActors from './actor-system/connect-actor-system.ts';
import type * as connect from './cluster/connect-cluster.ts';
import type * as create from './cluster/create-cluster.ts';
import type * as join from './cluster/join-cluster.ts';

/** Returns a function that loads a module, and then calls the module's function with the same name. */
function onDemand<Name extends string, Module extends Record<Name, (options: never) => Promise<unknown>>>(
  name: Name,
  load: () => Promise<Module>,
): Module[Name] {
  const call = async (given: never): Promise<unknown> => {
    const options = shallowCopyOf(given);
    return (await load())[name](options);
  };
  return Object.defineProperty(call, 'name', { value: name }) as Module[Name];
}

/** Starts a cluster whose nodes run on worker threads of this process. */
export const createCluster: typeof create.createCluster = onDemand(
  'createCluster',
  () => import('./cluster/create-cluster.ts'),
);

/** Runs one node of a cluster in this process, and connects it to the other nodes. */
export const joinCluster: typeof join.joinCluster = onDemand(
  'joinCluster',
  () => import('./cluster/join-cluster.ts'),
);

/** Connects to a cluster whose nodes run in other processes. */
export const connectCluster: typeof connect.connectCluster = onDemand(
  'connectCluster',
  () => import('./cluster/connect-cluster.ts'),
);

/** Connects to a replicated actor system whose nodes run in other processes. */
export const connectActorSystem: typeof connectActors.connectActorSystem = onDemand(
  'connectActorSystem',
  () => import('./actor-system/connect-actor-system.ts'),
);

/** Restores a backup to a new data folder, or to a schema in PostgreSQL. */
export const restoreBackup: typeof restore.restoreBackup = onDemand(
  'restoreBackup',
  () => import('./actor-system/backends/restore-backup.ts'),
);
