import type { NodeContents } from '../../../actors/core/inspection/probe.ts';
import type { AcceptorContext } from '../../../machines/paxos/acceptor/acceptor-context.ts';
import { loadAcceptorRecords, readAccepted } from '../../../machines/paxos/acceptor/acceptor-records.ts';
import { type Ballot, nameOf, type Pvalue } from '../../../machines/paxos/ballot.ts';
import type { AckSet } from '../../../machines/paxos/leader/ack-set.ts';
import type { CommanderContext } from '../../../machines/paxos/leader/commander.ts';
import type { ScoutContext } from '../../../machines/paxos/leader/scout.ts';
import type { PaxosReplicaContext } from '../../../machines/paxos/replica/replica-context.ts';
import { majorityOf } from '../../../machines/replication/sessions/batch.ts';
import { type Sampler, sampleNode } from '../../tools/inspector/samples/sample-node.ts';
import type { NodeSample, PaxosSample, Replies } from '../../tools/inspector/samples/samples.ts';
import { actorsOf, appliedOnDisk, batchText, contextOf, LATEST, numbersUpTo } from '../shared/sampling.ts';
import type { Quorums } from './quorums.ts';

const COMMANDERS_MAX = 2;

/** Samples a node for the inspector. @param quorums Those of a variant. */
export function probe(contents: NodeContents, quorums?: Quorums): NodeSample {
  return sampleNode(contents, () => ({ paxos: samplePaxos(contents, quorums) }));
}

export function samplerFor(quorums: Quorums | undefined): Sampler {
  return { module: import.meta.url, options: quorums, probe: (contents) => probe(contents, quorums) };
}

function samplePaxos(contents: NodeContents, quorums: Quorums | undefined): PaxosSample {
  const { promised, pvalues } = readAcceptor(contents, LATEST);
  const replica = contextOf<PaxosReplicaContext>(contents, 'replica');
  const decided = numbersUpTo(replica?.log.highest ?? 0, LATEST).flatMap((slot) => {
    const { log } = replica!;
    const batch = log.unloaded.has(slot)
      ? readAccepted(contents.journal, slot)?.batch
      : log.decided.get(slot);
    return batch === undefined ? [] : { slot, text: batchText(batch) };
  });
  return {
    promised: ballotText(promised),
    accepted: pvalues.map(({ slot, ballot, batch }) => ({
      slot,
      ballot: ballotText(ballot),
      text: batchText(batch),
    })),
    applied: replica?.state.applied ?? appliedOnDisk(contents),
    decided,
    replies: repliesOf(contents, quorums),
    ...(quorums && { quorum: quorums.phase2 }),
  };
}

/** Returns an acceptor's promise, and what it has accepted for its last `count` slots. */
export function readAcceptor(contents: NodeContents, count: number): { promised: Ballot; pvalues: Pvalue[] } {
  const running = contextOf<AcceptorContext>(contents, 'acceptor');
  const { ballot, floor, accepted } = running ?? loadAcceptorRecords(contents.journal);
  let last = floor - 1;
  for (const { slot } of accepted.values()) last = Math.max(last, slot);
  // An acceptance counts once it is on disk, and its record outlasts the copy in memory.
  const pvalues = numbersUpTo(last, count).flatMap((slot) => readAccepted(contents.journal, slot) ?? []);
  return { promised: ballot, pvalues };
}

/** Returns the replies of the node's scout, and of its oldest commanders. */
export function repliesOf(contents: NodeContents, quorums?: Quorums): Replies[] {
  const count = (label: string, { answered }: AckSet, needed: number): Replies => ({
    label,
    from: [...answered.keys()],
    needed,
  });
  return [
    ...actorsOf<ScoutContext>(contents, 'scout').map(({ context: { ballot, promised, nodes } }) =>
      count(`scout, ballot ${ballotText(ballot)}`, promised, quorums?.phase1 ?? majorityOf(nodes.length)),
    ),
    ...actorsOf<CommanderContext>(contents, 'commander')
      .slice(0, COMMANDERS_MAX)
      .map(({ context: { pvalue, accepted, nodes } }) =>
        count(`commander, slot ${pvalue.slot}`, accepted, quorums?.phase2 ?? majorityOf(nodes.length)),
      ),
  ];
}

function ballotText(ballot: Ballot): string {
  return ballot.leader === '' ? 'nothing' : nameOf(ballot);
}
