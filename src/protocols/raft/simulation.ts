import { type Member, nodeOfMember } from '../../../machines/raft/configuration.ts';
import {
  configurationAt,
  configurationOf,
  type Log,
  lastIndex,
  lastPosition,
  termAt,
} from '../../../machines/raft/log.ts';
import { hasVote, type ServerContext } from '../../../machines/raft/server-context.ts';
import { RAFT_RULE } from '../../../machines/raft/settings.ts';
import type { ReplicaContext } from '../../../machines/replication/replica-context.ts';
import { BUILT_IN, RECOVERY_MS_MAX } from '../../tools/simulation/experiment-defaults.ts';
import {
  type Abstraction,
  comparison,
  type LiveActor,
  type LiveActors,
  maxBy,
  stateOf,
} from '../../tools/simulation/search/abstraction.ts';
import type { SimulatedProtocol } from '../../tools/simulation/system.ts';
import { watchActions } from '../../tools/simulation/watch/instrumented-program.ts';
import {
  type Leadership,
  LOG_FAULTS,
  type LogProtocol,
  type LogRoles,
  retainedByReplica,
  sizesOfLogs,
} from '../replicated-log/log-protocol.ts';
import { simulatedLog } from '../replicated-log/replicated-log-system.ts';
import { forRaft } from '../shared/instruments.ts';
import { nonZero } from '../shared/watched-world.ts';
import { raftInvariants } from './invariants/index.ts';

export const raftLog: LogProtocol<'raft'> = {
  name: 'raft',
  settings: RAFT_RULE,
  invariants: raftInvariants,
  roles: () => new RaftRoles(),
};

/**
 * Abstracts a server to its state, its vote and its membership (in the latest configuration, only in the
 * committed one, or in neither), plus its term and log relative to the most advanced server. It also shows
 * whether the replica is installing a snapshot, which may replace the log in any state of the server.
 */
const raftAbstraction: Abstraction = {
  mostAdvanced: (nodes) =>
    maxBy(nodes, (node, other) => {
      const [a, b] = [serverIn(node).context, serverIn(other).context];
      return (
        a.term - b.term || lastPosition(a.log).term - lastPosition(b.log).term || lengthOf(a) - lengthOf(b)
      );
    }),

  describe: (node, mostAdvanced) => {
    const server = serverIn(node);
    const { term, log, member, votedFor } = server.context;
    const first = serverIn(mostAdvanced).context;
    const newest = configurationOf(first.log);
    const committed = configurationAt(log, log.commitIndex);
    const membership = [...newest.voters, ...newest.nextVoters].includes(member)
      ? 'member'
      : committed.voters.includes(member)
        ? 'leaving'
        : 'none';
    const vote = votedFor === undefined ? '' : votedFor === member ? 'self' : 'other';
    return [
      stateOf(server) || 'leader',
      comparison(term, first.term),
      vote,
      membership,
      compareLogs(log, first.log),
      isInstalling(node) ? 'installing' : '',
    ].join(' ');
  },
};

function serverIn(node: LiveActors): LiveActor<ServerContext> {
  return node.get('server') as LiveActor<ServerContext>;
}

function isInstalling(node: LiveActors): boolean {
  const replica = node.get('replica') as LiveActor<ReplicaContext> | undefined;
  return replica?.context.state.installing !== undefined;
}

function lengthOf({ log }: ServerContext): number {
  return lastPosition(log).index;
}

/** Reports whether a log is shorter than the other log, equally long, longer, or in conflict with it. */
function compareLogs(log: Log, otherLog: Log): string {
  const [one, other] = [lastPosition(log), lastPosition(otherLog)];
  const index = Math.min(one.index, other.index);
  const [term, expected] = [termAt(log, index), termAt(otherLog, index)];
  // Compacted entries have no known term. They are committed, so they cannot conflict.
  if (term !== undefined && expected !== undefined && term !== expected) return 'conflict';
  return comparison(one.index, other.index);
}

export class RaftRoles implements LogRoles {
  readonly replicas = new Map<string, ReplicaContext>();
  readonly servers = new Map<string, ServerContext>();
  readonly leaderships: Leadership[] = [];
  readonly snapshots: string[] = [];

  readonly instrument = forRaft((program) => {
    const { node } = program;
    // These are the first actions after a start. The contexts are mutated in place from then on, so the
    // references stay valid.
    watchActions(program, 'server', ['writeRepairs'], ({ context }) => this.servers.set(node, context));
    watchActions(program, 'replica', ['requestCommitted'], ({ context }) => this.replicas.set(node, context));
    watchActions(program, 'replica', ['continueFromSnapshot'], () => this.snapshots.push(node));
    watchActions(program, 'server', ['becomeLeader'], ({ context }) =>
      this.leaderships.push({ number: context.term, leader: node }),
    );
  });

  get observed(): number {
    return this.servers.size;
  }

  hasVote(node: string): boolean {
    const server = this.servers.get(node);
    return server === undefined || hasVote(server);
  }

  quorums(nodes: readonly string[]): readonly (readonly string[])[] {
    const servers = nodes.flatMap((node) => this.servers.get(node) ?? []);
    const commit = Math.max(0, ...servers.map((server) => server.log.commitIndex));
    const known = servers.flatMap(({ log }) => log.configurations);
    const effectiveIndex = Math.max(0, ...known.map(({ index }) => index).filter((index) => index <= commit));
    return known
      .filter(({ index }) => index >= effectiveIndex)
      .flatMap(({ configuration }) => [configuration.voters, configuration.nextVoters])
      .filter((members) => members.length > 0)
      .map((members) => members.map((member) => this.#nodeOf(member)));
  }

  highestTerm(nodes: readonly string[]): number {
    return Math.max(...nodes.map((node) => this.servers.get(node)?.term ?? 0));
  }

  readsAt(node: string): number {
    return this.servers.get(node)?.reads.length ?? 0;
  }

  /**
   * Returns the node of a member. If that node has since become another member, returns a name that matches
   * no node.
   */
  #nodeOf(member: Member): string {
    const node = nodeOfMember(member);
    return (this.servers.get(node)?.member ?? member) === member ? node : `former ${member}`;
  }

  retained(): Record<string, number> {
    const committed = Math.max(...[...this.servers.values()].map(({ log }) => log.commitIndex));
    return nonZero([
      ...Array.from(this.servers, ([node, server]) => {
        const { log, settings, deliveredIndex, pending, reads, roundsMs, progress } = server;
        const { commitIndex } = log;
        const inFlight = Array.from(progress, ([other, sent]) => [
          `in flight to ${other}`,
          sent.inFlight.length + sent.inFlightBytes,
        ]);
        const sizes = {
          uncommitted: lastIndex(log) - commitIndex,
          'not known to be committed': committed - commitIndex,
          'not handed over': commitIndex - deliveredIndex,
          'log over the bound': log.bytes - settings.logKeptBytes,
          pending: pending.chunks.length + pending.bytes,
          reads: reads.length,
          // Allow for the round in progress and the previous round.
          rounds: roundsMs.size - 2,
          ...(Object.fromEntries(inFlight) as Record<string, number>),
        };
        return [node, sizes] as const;
      }),
      ...Array.from(this.replicas, ([node, replica]) => {
        const sizes = { ...retainedByReplica(replica), heldQueries: replica.heldQueries.length };
        return [node, sizes] as const;
      }),
    ]);
  }
}

export const raft: SimulatedProtocol = simulatedLog(raftLog, {
  ...BUILT_IN,
  name: 'raft',
  faults: [...LOG_FAULTS, 'members'],
  recoveryMsMax: RECOVERY_MS_MAX,
  sizes: sizesOfLogs,
  abstraction: raftAbstraction,
  settings: RAFT_RULE,
});
