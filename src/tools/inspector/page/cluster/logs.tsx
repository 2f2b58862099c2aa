import { nodeColour } from '../colours.ts';
import { Chip, NodeTable, type TableProps } from './node-table.tsx';

const COLUMNS_MAX = 6;

export function RaftLogs({ nodes }: TableProps) {
  const isCommittedSomewhere = (index: number, term: number): boolean =>
    nodes.some(
      ({ raft }) =>
        raft &&
        index <= raft.commitIndex &&
        raft.entries.some((one) => one.index === index && one.term === term),
    );
  return (
    <NodeTable
      nodes={nodes}
      title="Logs"
      legend="Each term has its colour. An entry is filled once this server knows that it is committed. Until then, a later leader may overwrite it. A disk has no commit index, so ? means unknown."
      columns={lastPositions(nodes.map(({ raft }) => raft?.entries.at(-1)?.index ?? raft?.base ?? 0))}
      heading={(index) => `index ${index}`}
      summary={({ raft }) =>
        raft && (
          <>
            term {raft.term}
            <small>
              commit index {raft.isFromDisk ? '?' : raft.commitIndex}
              {raft.votedFor === undefined ? '' : `, voted for ${raft.votedFor}`}
            </small>
          </>
        )
      }
      cell={({ raft }, index) => {
        if (raft === undefined) return null;
        const entry = raft.entries.find((one) => one.index === index);
        if (entry === undefined) return index <= raft.base ? <small>in a snapshot</small> : null;
        const isCommitted = raft.isFromDisk
          ? isCommittedSomewhere(index, entry.term)
          : index <= raft.commitIndex;
        return (
          <Chip colour={`var(--term-${entry.term % 4})`} isFinal={isCommitted} text={entry.text}>
            term {entry.term}
            {isCommitted ? ' ✓' : raft.isFromDisk && ' ?'}
          </Chip>
        );
      }}
    />
  );
}

export function PaxosSlots({ nodes }: TableProps) {
  const samples = nodes.flatMap(({ paxos }) => paxos ?? []);
  const decided = samples.flatMap((paxos) => paxos.decided);
  const isDecided = (slot: number): boolean =>
    decided.some((one) => one.slot === slot) || samples.some(({ applied }) => slot <= applied);
  const quorum = samples[0]?.quorum;
  /** Returns the values that are decided, or that a quorum has accepted in one ballot. Correct rules allow only one. */
  const chosenIn = (slot: number): string[] => {
    const accepted = samples.flatMap((paxos) => paxos.accepted.filter((one) => one.slot === slot));
    const count = (ballot: string): number => accepted.filter((one) => one.ballot === ballot).length;
    const chosen = accepted.filter(
      ({ ballot }) => count(ballot) >= (quorum ?? Math.floor(nodes.length / 2) + 1),
    );
    return [...new Set([...decided.filter((one) => one.slot === slot), ...chosen].map(({ text }) => text))];
  };
  const stateOf = (slot: number) => {
    const { length } = chosenIn(slot);
    if (length > 1)
      return (
        <strong class="conflict" title={chosenIn(slot).join('\n')}>
          ✗ {length} values chosen
        </strong>
      );
    if (isDecided(slot)) return <em>✓ decided</em>;
    return length === 0 ? <i>open</i> : <em>chosen</em>;
  };
  return (
    <NodeTable
      nodes={nodes}
      title="Acceptors"
      legend={`Ballot 2.1 is round 2 of node 1. A value is chosen, and filled, once ${quorum === undefined ? 'a majority' : `a quorum of ${quorum}`} has accepted it in one ballot, and decided once a leader has their replies.`}
      columns={lastPositions(
        samples.map(({ accepted, applied }) => Math.max(applied, accepted.at(-1)?.slot ?? 0)),
      )}
      heading={(slot) => (
        <>
          slot {slot} {stateOf(slot)}
        </>
      )}
      summary={({ paxos }) => paxos && `promised ${paxos.promised}`}
      cell={({ paxos }, slot) => {
        const accepted = paxos?.accepted.find((one) => one.slot === slot);
        if (accepted === undefined)
          return paxos && slot <= paxos.applied ? <small>its replica has the decision</small> : null;
        const { ballot, text } = accepted;
        const chosen = chosenIn(slot);
        const hasLost = chosen.length > 0 && !chosen.includes(text);
        const own = paxos!.decided.find((one) => one.slot === slot)?.text ?? text;
        return (
          <Chip colour={nodeColour(ballot.split('.')[1]!)} isFinal={chosen.includes(text)} text={text}>
            ballot {ballot}
            {hasLost ? ', not chosen' : ''}
            {chosen.length > 1 && own !== text ? `, but it has decided ${own}` : ''}
          </Chip>
        );
      }}
    />
  );
}

function lastPositions(ends: readonly number[]): number[] {
  const last = Math.max(0, ...ends);
  return Array.from({ length: Math.min(last, COLUMNS_MAX) }, (_, back) => last - back).reverse();
}
