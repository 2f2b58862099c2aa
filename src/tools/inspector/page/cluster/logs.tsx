import { nodeColour } from '../colours.ts';
import { Chip, NodeTable, type TableProps } from './node-table.tsx';

const COLUMNS_MAX = 6;

export function RaftLogs({ nodes }: TableProps) {
  return (
    <NodeTable
      nodes={nodes}
      title="Logs"
      legend="Each term has its colour. An entry is filled once this server knows that it is committed. Until then, a later leader may overwrite it."
      columns={lastPositions(nodes.map(({ raft }) => raft?.entries.at(-1)?.index ?? raft?.base ?? 0))}
      heading={(index) => `index ${index}`}
      summary={({ raft }) =>
        raft && (
          <>
            term {raft.term}
            <small>
              commit index {raft.commitIndex}
              {raft.votedFor === undefined ? '' : `, voted for ${raft.votedFor}`}
            </small>
          </>
        )
      }
      cell={({ raft }, index) => {
        if (raft === undefined) return null;
        const entry = raft.entries.find((one) => one.index === index);
        if (entry === undefined) return index <= raft.base ? <small>in a snapshot</small> : null;
        const isCommitted = index <= raft.commitIndex;
        return (
          <Chip colour={`var(--term-${entry.term % 4})`} isFinal={isCommitted} text={entry.text}>
            term {entry.term}
            {isCommitted ? ' ✓' : ''}
          </Chip>
        );
      }}
    />
  );
}

export function PaxosSlots({ nodes }: TableProps) {
  const samples = nodes.flatMap(({ paxos }) => paxos ?? []);
  const decided = new Map(samples.flatMap((paxos) => paxos.decided.map(({ slot, text }) => [slot, text])));
  const isDecided = (slot: number): boolean =>
    decided.has(slot) || samples.some(({ applied }) => slot <= applied);
  /** Returns the value that a majority has accepted in one ballot, which no node may know yet. */
  const chosenIn = (slot: number): string | undefined => {
    const accepted = samples.flatMap((paxos) => paxos.accepted.filter((one) => one.slot === slot));
    const count = (ballot: string): number => accepted.filter((one) => one.ballot === ballot).length;
    return decided.get(slot) ?? accepted.find(({ ballot }) => count(ballot) > nodes.length / 2)?.text;
  };
  return (
    <NodeTable
      nodes={nodes}
      title="Acceptors"
      legend="Ballot 2.1 is round 2 of node 1. A value is chosen, and filled, once a majority has accepted it in one ballot, and decided once a leader has their replies."
      columns={lastPositions(
        samples.map(({ accepted, applied }) => Math.max(applied, accepted.at(-1)?.slot ?? 0)),
      )}
      heading={(slot) => (
        <>
          slot {slot}{' '}
          {isDecided(slot) ? (
            <em>✓ decided</em>
          ) : chosenIn(slot) === undefined ? (
            <i>open</i>
          ) : (
            <em>chosen</em>
          )}
        </>
      )}
      summary={({ paxos }) => paxos && `promised ${paxos.promised}`}
      cell={({ paxos }, slot) => {
        const accepted = paxos?.accepted.find((one) => one.slot === slot);
        if (accepted === undefined)
          return paxos && slot <= paxos.applied ? <small>its replica has the decision</small> : null;
        const { ballot, text } = accepted;
        const hasLost = (chosenIn(slot) ?? text) !== text;
        return (
          <Chip colour={nodeColour(ballot.split('.')[1]!)} isFinal={chosenIn(slot) === text} text={text}>
            ballot {ballot}
            {hasLost ? ', not chosen' : ''}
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
