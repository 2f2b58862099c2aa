import type { Random } from '../../../../../actors/core/world.ts';
import { derivedRandom } from '../../../../../actors/hosts/simulated/seed.ts';
import type { ReplicaContext } from '../../../../../machines/eventual/replica/replica-context.ts';
import { EVENTUAL_RULE, type EventualSettings } from '../../../../../machines/eventual/settings.ts';
import type { Strengths } from '../../faults/index.ts';
import { type Abstraction, type LiveActors, maxBy } from '../../search/abstraction.ts';
import type { SimulatedProtocol } from '../../system.ts';
import { BUILT_IN, COMMON_FAULTS, mayFilesBeLost, RECOVERY_MS_MAX } from '../experiment-defaults.ts';
import { EventualSystem } from './eventual-system.ts';

/** A timeout that is longer than any experiment. */
const NEVER_MS = 600_000;

/** Picks random settings. Half of the runs get limits that are small enough for a short run to reach. */
function drawSettings(random: Random, faults: Strengths): Partial<EventualSettings> {
  const isSmall = random.next() < 0.5;
  const pace = { writeBehindMs: random.integer(2, 300), exchangeMs: random.integer(1, 40) };
  return {
    ...(isSmall
      ? {
          pieceBytesMax: random.integer(50, 1000),
          writeLogBytesMax: random.next() < 0.5 ? 400 : 100_000,
          sendBytes: random.integer(1, 1000),
          collectMs: 30,
          attachmentsMax: random.next() < 0.2 ? 2 : 64,
        }
      : {}),
    ...(random.next() < 0.5 ? pace : {}),
    // Short enough that transfers to stopped servers are abandoned before the idle check.
    syncIdleMs: 500,
    // A server without data must delay its first write until it reaches another server, however long that
    // takes.
    ...(faults.members !== undefined || mayFilesBeLost(faults) ? { learnMs: NEVER_MS } : {}),
  };
}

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
      sync === undefined ? '' : sync.attempts > 1 ? 'syncs again' : 'syncs',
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
  faults: COMMON_FAULTS,
  steps: [
    'entries',
    'receipt',
    'probe',
    'syncRequest',
    'syncNext',
    'syncPiece',
    'linkStates',
    'forward',
    'seen',
    'written',
  ],
  recoveryMsMax: RECOVERY_MS_MAX,
  // A server that has lost its files can start only if a majority still have theirs.
  sizes: (faults) => (mayFilesBeLost(faults) ? [3, 3, 3, 4, 5] : [1, 2, 3, 3, 4, 5]),
  abstraction: eventualAbstraction,
  settings: EVENTUAL_RULE,
  create: (options) => {
    const drawn = drawSettings(derivedRandom(options.seed, 'settings'), options.faults);
    return new EventualSystem({ ...options, settings: { ...drawn, ...options.settings } });
  },
};
