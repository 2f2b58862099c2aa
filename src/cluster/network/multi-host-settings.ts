import { PAXOS_COMMIT_DEFAULTS } from '../../../machines/paxos-commit/settings.ts';

/** The user's settings from which other defaults are derived. */
interface UserTimeouts {
  readonly electionTimeoutMs?: number;
  readonly neighbourTimeoutMs?: number;
}

const TIMES: Readonly<Record<string, (given: UserTimeouts) => object>> = {
  raft: (given) => ({ ...electionTimes(given), quorumTimeoutMs: 1000, leaseMs: leaseOf(given) }),
  paxos: (given) => ({ ...electionTimes(given), progressMs: 100 }),
  '2pc, replicated': ({ electionTimeoutMs = PAXOS_COMMIT_DEFAULTS.electionTimeoutMs }) =>
    electionTimes({ electionTimeoutMs }),
  eventual: ({ neighbourTimeoutMs = 1000 }) => ({
    neighbourTimeoutMs,
    helloMs: Math.min(250, neighbourTimeoutMs / 4),
    gossipMs: 500,
  }),
};

/**
 * Merges the user's settings with the defaults for a cluster that spans several machines. Hosts and networks
 * can pause, so election timeouts are longer than between threads. Heartbeats are also less frequent, so that
 * an idle node uses little CPU.
 * @param protocol The protocol name as stored in data folders.
 */
export function settingsBetweenHosts<Settings extends object>(
  protocol: string,
  given: Settings | undefined,
): Settings {
  return { ...TIMES[protocol]?.(given ?? {}), ...given } as Settings;
}

const ELECTION_TIMEOUT_MS = 500;

function electionTimes({ electionTimeoutMs = ELECTION_TIMEOUT_MS }: UserTimeouts) {
  return {
    electionTimeoutMs,
    electionSpreadMs: 250,
    // A follower misses three heartbeats before it starts an election.
    heartbeatMs: Math.min(150, electionTimeoutMs * 0.3),
    retryMs: 150,
  };
}

/**
 * Returns the lease duration, in the same ratio to the election timeout as in the defaults. A lease must
 * expire before an election can start.
 */
function leaseOf({ electionTimeoutMs = ELECTION_TIMEOUT_MS }: UserTimeouts): number {
  return (electionTimeoutMs * 2) / 3;
}
