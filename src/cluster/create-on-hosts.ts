import { ProcessHost } from '../../actors/hosts/processes/process-host.ts';
import { type createCluster, createWith } from './create-cluster.ts';
import { groupOptionsOf, type StartNodes } from './start-on-threads.ts';

/**
 * Creates a cluster like `createCluster`, but runs each node in its own local process, as if on a separate
 * machine. Requires `dataDir`, and does not support `trace`.
 */
export const createOnHosts = ((options: Parameters<typeof createWith>[1]) =>
  createWith(startInProcesses, options, true)) as typeof createCluster;

const startInProcesses: StartNodes = async (
  { nodes, program, protocol, flushesItself, events, threads },
  makeGroup,
  start,
) => {
  const host = new ProcessHost({ nodes, program, protocol, flushesItself, dataDir: threads.dataDir! });
  const group = makeGroup(host, groupOptionsOf(events), async () => {});
  try {
    await start(group);
  } catch (error) {
    await group[Symbol.asyncDispose]();
    throw error;
  }
  return group;
};
