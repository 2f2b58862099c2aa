import { protocolOfProgram } from '../../actors/core/user-programs.ts';
import { ProcessHost } from '../../actors/hosts/processes/process-host.ts';
import { type createCluster, createWith } from './create-cluster.ts';
import type { ProgramCluster } from './programs/program-cluster.ts';
import type { StartProgramOptions } from './programs/start-program.ts';
import { startProgramWith, storedNameOf } from './programs/start-program.ts';
import { groupOptionsOf, type StartNodes, startOnThreads } from './start-on-threads.ts';

/**
 * Creates a cluster like `createCluster`, but runs each node in its own local process, as if on a separate
 * machine. Requires `dataDir`, and does not support `trace`.
 */
export const createOnHosts = ((options: Parameters<typeof createWith>[1]) =>
  createWith(startInProcesses, options, true)) as typeof createCluster;

/** Starts all nodes of a user's program on this machine: on threads, or with `hosts` in a process each. */
export function startProgramLocally(options: StartProgramOptions, hosts = false): Promise<ProgramCluster> {
  if (hosts) return startProgramWith(startInProcesses, options, protocolOfProgram(options.name));
  return startProgramWith(startOnThreads, options, storedNameOf(options.name));
}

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
