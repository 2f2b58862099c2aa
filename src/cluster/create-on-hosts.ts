import { protocolOfProgram } from '../../actors/core/user-programs.ts';
import { ProcessHost, type ProcessHostOptions } from '../../actors/hosts/processes/process-host.ts';
import { type createCluster, createOnThreads, createWith } from './create-cluster.ts';
import { transportOf } from './network/network-options.ts';
import { freshSecret } from './network/secret.ts';
import type { ProgramCluster } from './programs/program-cluster.ts';
import { type StartProgramOptions, startProgramWith, storedNameOf } from './programs/start-program.ts';
import { groupOptionsOf, type StartNodes, startOnThreads } from './start-on-threads.ts';
import type { Testbed } from './testbed/testbed.ts';
import { WatchdogLauncher } from './testbed/watchdog-launcher.ts';
import { varied } from './variant-program.ts';

/** Where the nodes of a cluster run. */
export interface Hosting {
  /**
   * Gives each node a process instead of a thread: on this machine if true, or on those of a testbed. Processes support
   * neither a trace nor journals in memory. A testbed has its own temporary folders, and ignores `dataDir`.
   */
  readonly hosts?: boolean | Testbed | undefined;
  /** The URL of a variant of the protocol, whose rules the nodes then follow. */
  readonly variant?: string | undefined;
  /**
   * Whether the nodes will probably stop within seconds. Their threads then get heaps of the usual size, because a small
   * heap needs a full garbage collection right after the modules have loaded.
   */
  readonly isShortLived?: boolean | undefined;
  /** Interrupts the start of processes. */
  readonly signal?: AbortSignal | undefined;
}

/** Returns a function like `createCluster`, whose nodes run in the given place. */
export function creatorOn(hosting: Hosting): typeof createCluster {
  const { hosts, variant, isShortLived } = hosting;
  const heaps = isShortLived ? { hasSmallHeaps: false } : {};
  return ((options: Parameters<typeof createWith>[1]) => {
    const applications = 'application' in options ? [options.application].flat() : [];
    const modules = [variant ?? [], applications.map(({ module }) => module)].flat();
    const start = hosts ? inProcesses(hosting, modules) : startOnThreads;
    const startVaried: StartNodes = (plan, ...others) =>
      start({ ...plan, ...heaps, program: varied(plan.program, variant) }, ...others);
    return hosts ? createWith(startVaried, options, true) : createOnThreads(startVaried, options);
  }) as typeof createCluster;
}

/** Starts all nodes of a user's program in the given place. */
export function startProgramOn(hosting: Hosting, options: StartProgramOptions): Promise<ProgramCluster> {
  if (hosting.hosts) return startProgramWith(inProcesses(hosting), options, protocolOfProgram(options.name));
  return startProgramWith(startOnThreads, options, storedNameOf(options.name));
}

/** Creates a host whose nodes run under watchdogs. Without a testbed, they run on this machine. */
export function createProcessHost(
  options: Omit<ProcessHostOptions, 'launcher' | 'transport'>,
  { dataDir, testbed }: { readonly dataDir?: string | undefined; readonly testbed?: Testbed },
  loaded: readonly string[] = [],
): ProcessHost {
  // Only this process connects to its nodes, so they need no home folder, and may run as another user.
  const transport = transportOf(testbed?.network ?? {}, [], '', freshSecret);
  const { tlsFolder } = transport;
  const secret = transport.kind === 'tcp' ? transport.secret : undefined;
  const modules = [options.program.module, ...loaded];
  const launcher = new WatchdogLauncher({ testbed, dataDir, tlsFolder, secret, modules });
  return new ProcessHost({ ...options, launcher, transport });
}

/** @param modules The modules that the program loads, which all hosts must have. */
function inProcesses({ hosts, signal }: Hosting, modules: readonly string[] = []): StartNodes {
  return async ({ nodes, program, protocol, flushesItself, events, threads }, makeGroup, start) => {
    signal?.throwIfAborted();
    const place = typeof hosts === 'object' ? { testbed: hosts } : { dataDir: threads.dataDir };
    const host = createProcessHost({ nodes, program, protocol, flushesItself }, place, modules);
    const group = makeGroup(host, groupOptionsOf(events), async () => {});
    const interrupt = (): void => void group.close();
    signal?.addEventListener('abort', interrupt);
    try {
      await start(group);
      return group;
    } catch (error) {
      await group.close();
      throw error;
    } finally {
      signal?.removeEventListener('abort', interrupt);
    }
  };
}
