/*
 * The asynchronous functions of the package whose modules are loaded by the first call. Together they need
 * every protocol, which a program with a single-process actor system never runs.
 */

import { shallowCopyOf } from '../actors/support/shallow-copy.ts';
import type * as connect from './cluster/connect-cluster.ts';
import type * as create from './cluster/create-cluster.ts';
import type * as join from './cluster/join-cluster.ts';
import type * as connectPrograms from './cluster/programs/connect-program.ts';
import type * as joinPrograms from './cluster/programs/join-program.ts';
import type * as restore from './durable/backends/restore-backup.ts';
import type * as connectActors from './durable/connect-actor-system.ts';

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

/**
 * Starts a cluster whose nodes run on worker threads of this process, and resolves when it is ready for clients.
 * `protocol` selects a replicated log (`raft` or `paxos`), a transactional store (`2pc`) or an eventually
 * consistent store (`eventual`).
 *
 * @function
 * @example
 * await using cluster = await createCluster({ protocol: 'raft', nodes: 3, application: kv });
 * const store = openKeyValueStore(await cluster.client());
 * await store.put('colour', 'blue');
 */
export const createCluster: typeof create.createCluster = onDemand(
  'createCluster',
  () => import('./cluster/create-cluster.ts'),
);

/**
 * Runs one node of a cluster in this process, and connects it to the other nodes. Resolves when the cluster is
 * ready for use, and by default waits for that indefinitely.
 *
 * @function
 * @example
 * await using member = await joinCluster({
 *   protocol: 'raft',
 *   node: 1,
 *   members: { 0: 'host0:7400', 1: 'host1:7400', 2: 'host2:7400' },
 *   application: kv,
 *   dataDir: './data',
 *   tls: './certs',
 * });
 */
export const joinCluster: typeof join.joinCluster = onDemand(
  'joinCluster',
  () => import('./cluster/join-cluster.ts'),
);

/**
 * Connects to a cluster whose nodes run in other processes. Rejects if the cluster is not ready for use within
 * `timeoutMs`, which defaults to 10,000 ms.
 *
 * @function
 * @example
 * const members = ['host0:7400', 'host1:7400'];
 * await using cluster = await connectCluster({ members, tls: './certs' });
 * const store = openKeyValueStore(await cluster.client());
 */
export const connectCluster: typeof connect.connectCluster = onDemand(
  'connectCluster',
  () => import('./cluster/connect-cluster.ts'),
);

/**
 * Runs one node of your own roles in this process, and connects it to the other nodes. Resolves when its actors
 * are running. A new cluster first waits for all members, by default indefinitely.
 *
 * @function
 * @example
 * await using member = await joinProgram({
 *   name: 'chain',
 *   program: './chain.ts',
 *   node: 1,
 *   members: { 0: 'host0:7400', 1: 'host1:7400', 2: 'host2:7400' },
 *   dataDir: './data',
 *   tls: './certs',
 * });
 */
export const joinProgram: typeof joinPrograms.joinProgram = onDemand(
  'joinProgram',
  () => import('./cluster/programs/join-program.ts'),
);

/**
 * Connects to nodes that run your own roles in other processes. Rejects if no node can be reached within
 * `timeoutMs`, which defaults to 10,000 ms.
 *
 * @function
 * @example
 * await using cluster = await connectProgram({ name: 'chain', members: ['host0:7400'], tls: './certs' });
 * await cluster.request('0/replica', { type: 'write', value: 7 });
 */
export const connectProgram: typeof connectPrograms.connectProgram = onDemand(
  'connectProgram',
  () => import('./cluster/programs/connect-program.ts'),
);

/**
 * Connects to an actor system whose actors run in other processes, and resolves when it is ready for calls. Set
 * `members` for a replicated system, or `postgres` for a system on PostgreSQL.
 *
 * @function
 * @example
 * await using system = await connectActorSystem<typeof import('./machines.ts')>({
 *   machines: new URL('./machines.js', import.meta.url),
 *   postgres: process.env.DATABASE_URL,
 * });
 * await system.get('order', 'o-17').send({ type: 'pay', card: '4242' });
 */
export const connectActorSystem: typeof connectActors.connectActorSystem = onDemand(
  'connectActorSystem',
  () => import('./durable/connect-actor-system.ts'),
);

/**
 * Restores a backup to a new or empty data folder, or to a new or empty schema in PostgreSQL.
 *
 * @throws BadBackupError if the file is not a complete, intact backup.
 *
 * @function
 * @example
 * await system.backUp('monday.backup');
 * await restoreBackup({ file: 'monday.backup', dataDir: './restored', threads: 4 });
 * await restoreBackup({ file: 'monday.backup', postgres: process.env.DATABASE_URL });
 */
export const restoreBackup: typeof restore.restoreBackup = onDemand(
  'restoreBackup',
  () => import('./durable/backends/restore-backup.ts'),
);
