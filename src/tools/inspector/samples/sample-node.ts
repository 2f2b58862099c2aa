import type { NodeContents, ProbeReference } from '../../../../actors/core/inspection/probe.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { isSynodError } from '../../../../actors/support/errors.ts';
import { samplePaxos } from './sample-paxos.ts';
import { sampleRaft } from './sample-raft.ts';
import { sampleTransactions } from './sample-transactions.ts';
import { sampleVersions } from './sample-versions.ts';
import type { ClusterSample, ElectionTimer, NodeSample, SampleKind } from './samples.ts';

const SAMPLERS = {
  raft: sampleRaft,
  paxos: samplePaxos,
  transactions: sampleTransactions,
  versions: sampleVersions,
};

/** What the delays of the built-in elections lead to. */
const ELECTION_DELAYS = new Map([
  ['firstLeaderMs', 'election'],
  ['electionTimeoutMs', 'timeout'],
  ['electionSpreadMs', 'election'],
  ['candidacyMs', 'gives up'],
  ['scoutingMs', 'gives up'],
]);

/** Samples a node without its timer. @param kind Undefined for a user's protocol. */
export function probe(contents: NodeContents, kind: SampleKind | undefined): NodeSample {
  const isUp = contents.running !== undefined;
  try {
    return { isUp, ...(kind && { [kind]: SAMPLERS[kind](contents) }) };
  } catch (error) {
    if (isSynodError(error)) return { isUp, isDamaged: true };
    throw error;
  }
}

/** Returns what a node's thread needs to call {@link probe}. */
export function probeOf(kind: SampleKind): ProbeReference {
  return { module: import.meta.url, options: kind };
}

export function sampleWorld(world: SimulatedHost, kind: SampleKind | undefined): ClusterSample {
  const nodes = world.nodes.map((node) => {
    const contents = world.contentsOf(node);
    return [node, { ...probe(contents, kind), timer: electionTimerOf(contents) }];
  });
  return { atMs: world.clock.now(), nodes: Object.fromEntries(nodes) };
}

/** In a user's protocol, that is a delay with "election" in its name. */
function electionTimerOf({ running }: NodeContents): ElectionTimer | undefined {
  for (const { event, dueMs, delayMs } of running?.timers ?? []) {
    const [, delay = ''] = /^xstate\.after\.([^.]+)/.exec(event.type) ?? [];
    const label = ELECTION_DELAYS.get(delay) ?? (/election/i.test(delay) ? 'timeout' : undefined);
    if (label !== undefined && Number.isFinite(dueMs))
      return { label, leftMs: dueMs - running!.nowMs, totalMs: delayMs };
  }
  return undefined;
}
