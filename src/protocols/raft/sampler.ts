import type { NodeContents } from '../../../actors/core/inspection/probe.ts';
import { configurationOf, lastIndex } from '../../../machines/raft/log.ts';
import { loadServerRecords, readEntry } from '../../../machines/raft/records.ts';
import type { ServerContext } from '../../../machines/raft/server-context.ts';
import { isLoaded, majorityOf } from '../../../machines/replication/sessions/batch.ts';
import { type Sampler, sampleNode } from '../../tools/inspector/samples/sample-node.ts';
import type { NodeSample, RaftSample, Replies } from '../../tools/inspector/samples/samples.ts';
import { actorsOf, appliedOnDisk, batchText, LATEST, numbersUpTo } from '../shared/sampling.ts';

/** Samples a node for the inspector. */
export function probe(contents: NodeContents): NodeSample {
  return sampleNode(contents, () => ({ raft: sampleRaft(contents) }));
}

export const sampler: Sampler = { module: import.meta.url, probe };

function sampleRaft(contents: NodeContents): RaftSample {
  const [server] = actorsOf<ServerContext>(contents, 'server');
  const { term, votedFor, log } =
    server?.context ?? loadServerRecords(contents.journal, { applied: 0, anchor: null }, []);
  const base = log.base.index;
  const entries = numbersUpTo(lastIndex(log), Math.min(LATEST, log.entries.length)).map((index) => {
    const kept = log.entries[index - base - 1]!;
    const { batch, configuration } = isLoaded(kept)
      ? kept
      : readEntry(contents.journal, { index, term: kept.term });
    const voters =
      configuration && [configuration.voters, configuration.nextVoters].filter(({ length }) => length > 0);
    const text = voters ? `voters ${voters.map((names) => names.join(' ')).join(' → ')}` : batchText(batch);
    return { index, term: kept.term, text };
  });
  const commitIndex = server?.context.log.commitIndex ?? Math.max(base, appliedOnDisk(contents));
  return {
    term,
    votedFor,
    commitIndex,
    ...(server === undefined && { isFromDisk: true as const }),
    base,
    entries,
    replies: server ? votesOf(server.value, server.context) : [],
  };
}

/** While the members change, a candidate needs a majority of the old voters, and one of the new. */
function votesOf(value: unknown, { log, votes }: ServerContext): Replies[] {
  const { candidate } = value as { readonly candidate?: object };
  if (candidate === undefined) return [];
  const { voters, nextVoters } = configurationOf(log);
  const label = 'preVote' in candidate ? 'pre-votes' : 'votes';
  return [voters, nextVoters]
    .filter(({ length }) => length > 0)
    .map((members, index) => ({
      label: index === 0 ? label : `${label} of the new voters`,
      from: members.filter((member) => votes.has(member)),
      needed: majorityOf(members.length),
    }));
}
