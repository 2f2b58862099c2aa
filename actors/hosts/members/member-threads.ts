import { RESTORE_OR_EMPTY, RejoinRequest } from '../../network/identity/errors.ts';
import type { MemberPolicy } from '../../network/identity/member-list.ts';
import { REMEDIES } from '../../platform/thread-errors.ts';
import type { Repair } from '../../storage/disk/node-storage.ts';
import { isSynodError } from '../../support/errors.ts';
import type { ThreadHostOptions } from '../threads/thread-host-options.ts';

/** Options for a node whose peers run in other processes. */
type MemberThreadOptions = Omit<ThreadHostOptions, 'nodes' | 'identity' | 'damaged' | 'network' | 'trace'> & {
  readonly network: NonNullable<ThreadHostOptions['network']>;
};

/** Returns the `ThreadHost` options for a node whose peers run in other processes. */
export function memberThreadOptions(name: string, options: MemberThreadOptions): ThreadHostOptions {
  return {
    nodes: [name],
    identity: { protocol: options.network.protocol },
    // Peers rely on the node's earlier promises, so it must not start under its old identity without them.
    damaged: 'refuse',
    ...options,
  };
}

/** Replaces the remedy in an error about a node's files, if the node may lose its data. The storage code cannot know that. */
export function adaptRemedy(error: unknown, policy: MemberPolicy | undefined): void {
  if (!policy?.acceptsLostData || !isSynodError(error)) return;
  const remedy = Object.values(REMEDIES).find((one) => error.message.endsWith(one));
  if (remedy === undefined) return;
  error.message = error.message.replace(remedy, RESTORE_OR_EMPTY);
  if (error.stack !== undefined) error.stack = error.stack.replace(remedy, RESTORE_OR_EMPTY);
}

/** Bounds the restarts, because `SYNOD_OLD_COPY` is also the final error of a node that its peers cannot repair. */
const RESTARTS_MAX = 2;

/**
 * Starts a node that its peers can repair. If the node learns after its admission that its files are an older
 * copy, it records this and fails. Startup then restarts from the first step, so that the files stay
 * untouched until the node has found a majority with data.
 */
export async function startRepairing(start: (repair: Repair) => Promise<void>): Promise<void> {
  for (let restarts = 0; ; restarts++) {
    try {
      return await startInSteps(start);
    } catch (error) {
      if (!isSynodError(error) || error.code !== 'SYNOD_OLD_COPY' || restarts === RESTARTS_MAX) throw error;
    }
  }
}

/**
 * Starts a node, and sets files aside each time it finds that its peers can repair it: first the damaged
 * files, and then all files if the rest is an older copy.
 */
async function startInSteps(start: (repair: Repair) => Promise<void>): Promise<void> {
  for (const repair of ['report', 'damaged'] as const) {
    try {
      return await start(repair);
    } catch (error) {
      if (!isSynodError(error) || error.code !== RejoinRequest.CODE) throw error;
    }
  }
  return start('all');
}
