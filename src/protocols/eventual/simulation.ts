import type { ReplicaContext } from '../../../machines/eventual/replica/replica-context.ts';
import { EVENTUAL_DEFAULTS, EVENTUAL_RULE } from '../../../machines/eventual/settings.ts';
import { drawSettings } from '../../tools/simulation/draw-settings.ts';
import { BUILT_IN, mayFilesBeLost, RECOVERY_MS_MAX } from '../../tools/simulation/experiment-defaults.ts';
import { FAULT_NAMES } from '../../tools/simulation/faults/index.ts';
import { type Abstraction, type LiveActors, maxBy } from '../../tools/simulation/search/abstraction.ts';
import type { SimulatedProtocol } from '../../tools/simulation/system.ts';
import { EventualSystem } from './eventual-system.ts';

/**
 * Summarizes a server for coverage: how its held writes compare with those of the server that holds the most,
 * whether it lacks or fetches writes, and whether it reaches all members.
 */
const eventualAbstraction: Abstraction = {
  mostAdvanced: (nodes) => maxBy(nodes, (node, other) => heldBy(node).size - heldBy(other).size),

  describe: (node, mostAdvanced) => {
    const { isLearning, sync, sending, members, routes, toFetch, state } = contextOf(node);
    const first = heldBy(mostAdvanced);
    return [
      isLearning ? 'learning' : '',
      first.includes(state.held) ? (state.held.includes(first) ? '=' : '<') : 'x',
      sync === undefined ? '' : sync.waitedMs > 0 ? 'syncs again' : 'syncs',
      sending.size > 0 ? 'sends' : '',
      toFetch.isEmpty ? '' : 'lacks',
      state.log.size > 0 ? 'logs' : '',
      routes.size === 0 ? 'alone' : routes.size < members.size - 1 ? 'parted' : '',
    ].join(' ');
  },
};

function contextOf(node: LiveActors): ReplicaContext {
  return node.get('replica')!.context as ReplicaContext;
}

function heldBy(node: LiveActors) {
  return contextOf(node).state.held;
}

/** The simulation protocol for the eventually consistent store. */
export const eventual: SimulatedProtocol = {
  ...BUILT_IN,
  name: 'eventual',
  // No request of this store waits for another server.
  faults: FAULT_NAMES.filter((name) => name !== 'slow-world'),
  // The exercise waits for tombstones, and for a transfer over slow links.
  recoveryMsMax: 3 * RECOVERY_MS_MAX,
  // A server that has lost its files can start only if a majority still have theirs.
  sizes: (faults) => (mayFilesBeLost(faults) ? [3, 3, 3, 3, 3, 4, 4, 5, 7] : [1, 2, 2, 3, 3, 3, 4, 4, 5, 7]),
  abstraction: eventualAbstraction,
  settings: EVENTUAL_RULE,
  create: (options) => {
    // With fewer hops, servers that are connected could not reach each other.
    const given = { hopsMax: EVENTUAL_DEFAULTS.hopsMax, ...options.settings };
    return new EventualSystem({
      ...options,
      settings: drawSettings(EVENTUAL_RULE, { ...options, settings: given }),
    });
  },
};
