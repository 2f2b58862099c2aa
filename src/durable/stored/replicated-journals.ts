import type { Journal, JournalView } from '../../../actors/storage/journal.ts';
import { loadAcceptorRecords } from '../../../machines/paxos/acceptor/acceptor-records.ts';
import { compareBallots, type Pvalue } from '../../../machines/paxos/ballot.ts';
import { lastPosition } from '../../../machines/raft/log.ts';
import { loadServerRecords } from '../../../machines/raft/records.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import {
  applyToJournal,
  ReplicatedRecords,
  runIn,
} from '../../../machines/replication/primary/journal-operations.ts';
import { ReplicatedState } from '../../../machines/replication/replicated-state.ts';
import type { Batch } from '../../../machines/replication/sessions/batch.ts';
import type { ProtocolName } from '../../cluster/protocols.ts';
import type { NodeRecords } from './folder-copy.ts';

/** The journal of a program, and the number of its last run. */
export type ReplicatedJournal = JournalView & { readonly lastRun: number };

interface Replica {
  readonly journal: JournalView;
  readonly state: ReplicatedState;
}

/** The state of one replica, and the batches that follow its applied index. */
type Recovery = readonly [state: ReplicatedState, batches: readonly Batch[]];

const RECOVERIES: Readonly<Record<ProtocolName, (replicas: readonly Replica[]) => Recovery>> = {
  raft: recoverRaft,
  paxos: recoverPaxos,
};

/**
 * Returns the journals of the given applications' programs, as the next leader would find them. Stores are
 * written behind, so the end of the log is applied in memory, after any deferred operations. Omits applications whose program has never run.
 */
export function replicatedJournals(
  protocol: ProtocolName,
  nodes: readonly NodeRecords[],
  names: readonly string[],
): Map<string, ReplicatedJournal> {
  const applications = names.map(
    (name) =>
      ({ name, module: import.meta.url, apply: applyToJournal, query: () => undefined }) as Application,
  );
  // A replicated state only reads its store. It returns its writes to the caller.
  const replicas = nodes.map(({ journal, store }) => ({
    journal,
    state: new ReplicatedState(store as Journal, applications),
  }));
  const [state, batches] = RECOVERIES[protocol](replicas);
  while (state.isReplaying) state.replayNext();
  for (const batch of batches) state.apply(state.applied + 1, batch);
  return new Map(
    names
      .filter((name) => runIn(state.reader(name)) > 0)
      .map((name) => [
        name,
        Object.assign(new ReplicatedRecords(() => state.reader(name)), {
          lastRun: runIn(state.reader(name)),
        }),
      ]),
  );
}

/** Uses the most up-to-date log, which has all committed entries. */
function recoverRaft(replicas: readonly Replica[]): Recovery {
  const logs = replicas.map(({ journal, state }) => {
    const { log } = loadServerRecords(journal, state, []);
    return { state, log, last: lastPosition(log) };
  });
  const [latest] = logs
    .filter(({ state, log }) => state.applied >= log.base.index)
    .sort((a, b) => b.last.term - a.last.term || b.last.index - a.last.index);
  if (latest === undefined) return [mostApplied(replicas), []];
  const { state, log } = latest;
  return [state, log.entries.slice(state.applied - log.base.index).map(({ batch }) => batch as Batch)];
}

/** Uses the value with the highest ballot in each slot, up to the first slot that no acceptor has. */
function recoverPaxos(replicas: readonly Replica[]): Recovery {
  const state = mostApplied(replicas);
  const highest = new Map<number, Pvalue>();
  for (const pvalue of replicas.flatMap(({ journal }) => loadAcceptorRecords(journal).accepted)) {
    const known = highest.get(pvalue.slot);
    if (known === undefined || compareBallots(pvalue.ballot, known.ballot) > 0)
      highest.set(pvalue.slot, pvalue);
  }
  const batches: Batch[] = [];
  for (let slot = state.applied + 1; highest.has(slot); slot++) batches.push(highest.get(slot)!.batch);
  return [state, batches];
}

function mostApplied(replicas: readonly Replica[]): ReplicatedState {
  return replicas.map(({ state }) => state).sort((a, b) => b.applied - a.applied)[0]!;
}
