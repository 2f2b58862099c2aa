import { isSynodError } from '../../errors.ts';
import type { Repair } from '../disk/node-storage.ts';
import type { ThreadHostOptions } from '../thread-host-options.ts';
import { RejoinRequest } from './identity/errors.ts';

/** What a node runs with whose peers are in other processes. */
type MemberThreadOptions = Omit<
  ThreadHostOptions,
  'nodes' | 'identity' | 'damaged' | 'journal' | 'network' | 'trace'
> & {
  readonly network: NonNullable<ThreadHostOptions['network']>;
};

/** Options of the host of such a node. */
export function memberThreadOptions(name: string, options: MemberThreadOptions): ThreadHostOptions {
  return {
    nodes: [name],
    identity: { protocol: options.network.protocol },
    // The others count on what it has promised: without that it must not speak for itself.
    damaged: 'refuse',
    ...options,
  };
}

/**
 * Starts a node, and sets its files aside whenever it has found that its peers can repair it: first those that are damaged, and
 * then all, if the rest turns out to be an older copy.
 */
export async function startRepairing(start: (repair: Repair) => Promise<void>): Promise<void> {
  for (const repair of ['report', 'damaged'] as const) {
    try {
      return await start(repair);
    } catch (error) {
      if (!isSynodError(error) || error.code !== RejoinRequest.CODE) throw error;
    }
  }
  return start('all');
}
