import { SynodError } from '../../../actors/support/errors.ts';
import type { AbortReason, Transaction } from '../../client/transactions/transaction.ts';
import type { TransactionClient } from '../../client/transactions/transaction-client.ts';
import type { TransactionCluster } from '../../cluster/transactions/transaction-cluster.ts';
import {
  NoFollowerError,
  NoLeaderError,
  TransactionOpenError,
  UnknownTransactionError,
} from '../../errors.ts';
import { type Commands, command } from '../scenario/command.ts';
import { key, prefix, value } from '../scenario/store-arguments.ts';
import { journalLine } from '../scenario/transactions/transaction-run.ts';
import {
  faultCommands,
  node,
  printStatus,
  type ShellOutput,
  type ShellScope,
  withHelpAndExit,
} from './shell-language.ts';
import { entryLine, printEntries } from './shell-values.ts';

const LEADER = 0;
const ABORT_REASONS: Readonly<Record<AbortReason, string>> = {
  condition: 'a condition did not hold',
  conflict: 'a value that it read has changed; retry the transaction',
  vote: 'a follower voted no',
  timeout: 'a follower did not vote in time; restart or connect it',
  malformed: 'the transaction exceeds a limit',
};

/** Thrown when a write outside an explicit transaction is aborted. */
class AbortedError extends SynodError {
  constructor(reason: AbortReason | undefined) {
    super('SYNOD_ABORTED', `nothing was changed: ${describeAbort(reason)}`);
  }
}

/** The cluster and client that the commands operate on. */
export interface TransactionSystem {
  readonly cluster: Pick<
    TransactionCluster,
    | 'nodes'
    | 'coordinator'
    | 'canDecide'
    | 'isUp'
    | 'crash'
    | 'fail'
    | 'restart'
    | 'settled'
    | 'disconnect'
    | 'connect'
    | 'addNode'
    | 'store'
    | 'journal'
    | 'status'
  >;
  readonly client: Pick<TransactionClient, 'begin' | 'get' | 'open'>;
}

type Session = TransactionSystem & ShellOutput;

const plain = command<ShellScope, Session, []>;
const stringCommand = command<ShellScope, Session, [string]>;
const nodeCommand = command<ShellScope, Session, [number]>;

/** Shell commands for a two-phase commit cluster. */
export const transactionCommands: Commands<ShellScope, Session> = withHelpAndExit<Session>({
  get: stringCommand({
    arguments: [key],
    meaning: 'read a key, waiting for undecided writes; prints K = V or K = None',
    async act({ cluster, client, print }, name) {
      if (followersUp(cluster).length === 0) throw new NoFollowerError('a read');
      print(entryLine(name, await (client.open ?? client).get(name)));
    },
  }),
  set: command<ShellScope, Session, [string, string]>({
    arguments: [key, value],
    meaning: 'store the rest of the line as a value; in a transaction, on commit',
    act: (session, name, stored) => change(session, (transaction) => transaction.put(name, stored), 'stored'),
  }),
  del: stringCommand({
    arguments: [key],
    meaning: 'delete a key; in a transaction, on commit',
    act: (session, name) => change(session, (transaction) => transaction.delete(name), 'deleted'),
  }),
  begin: plain({
    arguments: [],
    meaning: 'begin a transaction: the following commands take effect atomically',
    act({ client, note }) {
      if (client.open !== undefined) throw new TransactionOpenError();
      client.begin();
      note('transaction started; end it with commit or abort');
    },
  }),
  commit: plain({
    arguments: [],
    meaning: 'commit the transaction; prints committed, or aborted with the reason',
    async act({ cluster, client, print }) {
      const transaction = requireTransaction(client, 'a commit');
      requireLeader(cluster, 'a commit');
      const outcome = await transaction.commit();
      print(outcome === 'committed' ? outcome : `aborted: ${describeAbort(transaction.abortReason)}`);
    },
  }),
  abort: plain({
    arguments: [],
    meaning: 'discard the transaction',
    act({ client, note }) {
      requireTransaction(client, 'an abort').abort();
      note('transaction discarded');
    },
  }),
  scan: stringCommand({
    arguments: [prefix],
    meaning: 'list the committed entries on one follower whose keys start with PREFIX',
    async act(session, keyPrefix) {
      const { cluster } = session;
      // The decision may not have arrived at the follower yet.
      await cluster.settled();
      const [follower] = followersUp(cluster);
      const entries = follower === undefined ? undefined : await cluster.store(follower);
      if (entries === undefined) throw new NoFollowerError('a scan');
      await printEntries(
        session,
        entries.filter(([name]) => name.startsWith(keyPrefix)),
      );
    },
  }),
  ...faultCommands<Session>(describeCrash),
  add: plain({
    arguments: [],
    meaning: 'add a follower',
    async act({ cluster, note }) {
      requireLeader(cluster, 'a change of followers');
      note(`node ${await cluster.addNode()} is a voter`);
    },
  }),
  status: plain({
    arguments: [],
    meaning: 'show the state, undecided groups and journal record count of each node',
    act: (session) => printTransactionStatus(session, session.cluster),
  }),
  journal: nodeCommand({
    arguments: [node],
    meaning: 'print the journal of a node: transaction, record, writes',
    async act({ cluster, print, note }, id) {
      const records = await cluster.journal(id);
      if (records === undefined) return note(`node ${id} is down`);
      for (const line of records) print(journalLine(line));
      if (records.length === 0) note('nothing is pending');
    },
  }),
});

async function change(
  { cluster, client, note }: Session,
  make: (transaction: Transaction) => void,
  done: string,
): Promise<void> {
  const { open } = client;
  if (open !== undefined) {
    make(open);
    return note('takes effect on commit');
  }
  requireLeader(cluster, 'a change');
  const transaction = client.begin();
  try {
    make(transaction);
  } catch (error) {
    transaction.abort();
    throw error;
  }
  if ((await transaction.commit()) === 'aborted') throw new AbortedError(transaction.abortReason);
  note(done);
}

/** Returns the client's open transaction. @throws UnknownTransactionError if there is none. */
function requireTransaction({ open }: Session['client'], what: string): Transaction {
  if (open === undefined) throw new UnknownTransactionError(what);
  return open;
}

/** Fails fast instead of waiting for a timeout. @throws NoLeaderError if no node can decide transactions. */
function requireLeader(cluster: Session['cluster'], what: string): void {
  if (cluster.canDecide()) return;
  throw new NoLeaderError(what, cluster.coordinator === 'single' ? String(LEADER) : undefined);
}

function describeCrash(id: number, cluster: Session['cluster']): string {
  if (!cluster.canDecide()) {
    return cluster.coordinator === 'single'
      ? 'the leader is down: nothing can be committed, and undecided transactions are blocked'
      : 'no majority is up: nothing can be committed, and undecided transactions are blocked';
  }
  return id === LEADER
    ? `node ${id} is down; it does not vote, so transactions can still commit`
    : `node ${id} is down: nothing can be committed without its vote`;
}

function followersUp(cluster: Session['cluster']): number[] {
  return cluster.nodes.filter((id) => id !== LEADER && cluster.isUp(id));
}

function describeAbort(reason: AbortReason | undefined): string {
  return reason === undefined ? 'the reason is unknown' : ABORT_REASONS[reason];
}

function stateOf(role: 'leader' | 'follower' | 'learner' | undefined): string {
  if (role === 'leader') return 'leads';
  return role === 'learner' ? 'learns' : 'up';
}

export async function printTransactionStatus(
  output: Pick<ShellOutput, 'print'>,
  cluster: Pick<TransactionCluster, 'status'>,
): Promise<void> {
  const { nodes, cut } = await cluster.status();
  const rows = nodes.map(({ node: id, up, role, pending, records }) => [
    id,
    up ? stateOf(role) : 'down',
    pending ?? '',
    records ?? '',
  ]);
  printStatus(output, ['node', 'state', 'pending', 'records'], rows, cut);
}
