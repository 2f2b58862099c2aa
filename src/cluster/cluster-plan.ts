import { eventualProgram } from '../../machines/eventual/program.ts';
import type { Application } from '../../machines/replication/application/application.ts';
import { versionsOf } from '../../machines/replication/versions/application-versions.ts';
import { settingsBetweenHosts } from './network/multi-host-settings.ts';
import { PROTOCOLS, type ProtocolName } from './protocols.ts';
import type { GroupOptions } from './start-on-threads.ts';
import type { CoordinatorKind } from './transactions/transaction-cluster.ts';
import { transactionProgram, transactionProtocol } from './transactions/transaction-options.ts';

/** The validated options that determine what the nodes of a cluster run. */
type ProtocolChoice = { readonly settings?: object } & (
  | { readonly protocol: '2pc'; readonly coordinator?: CoordinatorKind }
  | { readonly protocol: 'eventual' }
  | {
      readonly protocol: ProtocolName;
      readonly application: Application | readonly Application[];
      readonly journal?: string;
    }
);

const SPARE_THREAD_AFTER_MS = 5000;

/**
 * Returns the nodes' program and what it needs from a host.
 * @param isBetweenHosts Whether to use the default settings for nodes on separate machines.
 */
export function planOf(
  choice: ProtocolChoice,
  nodes: readonly string[],
  isBetweenHosts = false,
): Omit<GroupOptions, 'events' | 'threads'> {
  const protocol = choice.protocol === '2pc' ? transactionProtocol(choice.coordinator) : choice.protocol;
  const settings = isBetweenHosts ? settingsBetweenHosts<object>(protocol, choice.settings) : choice.settings;
  if (choice.protocol === '2pc') {
    const program = transactionProgram(choice.coordinator ?? 'single', nodes, settings);
    return { protocol, nodes, program, damaged: 'refuse' };
  }
  if (choice.protocol === 'eventual') {
    return {
      protocol,
      nodes,
      program: eventualProgram(settings),
      // A write may exist on only one server, so the user must restore damaged files rather than have them
      // discarded.
      damaged: 'refuse',
      // A server can block on its own flushes, because no other server needs a prompt reply from it.
      flushesItself: true,
      // The spare thread is for servers that restart or join.
      spareThreadAfterMs: SPARE_THREAD_AFTER_MS,
    };
  }
  const applications = [choice.application].flat();
  const program = PROTOCOLS[choice.protocol].program({
    nodes,
    applications: applications.map((one) => ({
      name: one.name,
      module: one.module,
      versions: versionsOf(one),
    })),
    ...(settings === undefined ? {} : { settings }),
  });
  // Small heaps are enough when replicas keep their records off the heap and their logs on disk.
  const hasSmallHeaps = choice.journal !== 'memory' && applications.every((one) => !('program' in one));
  return { protocol, nodes, program, hasSmallHeaps, damaged: 'setAside' };
}

/** Returns the node names for a node count or an array of ids. */
export function nodeNames(nodes: number | readonly number[]): string[] {
  const ids = typeof nodes === 'number' ? Array.from({ length: nodes }, (_, id) => id) : nodes;
  return ids.map(String);
}
