import { SynodError } from '../../../actors/support/errors.ts';
import { AbortedError, describeAbort } from '../../client/transactions/aborted-error.ts';
import type { Transaction } from '../../client/transactions/transaction.ts';
import type { TransactionClient } from '../../client/transactions/transaction-client.ts';
import type { TransactionCluster } from '../../cluster/transactions/transaction-cluster.ts';
import {
  NoFollowerError,
  NoLeaderError,
  TransactionOpenError,
  UnknownTransactionError,
} from '../../errors.ts';
import type { ProtocolKind } from '../scenario/actions.ts';
import { type Argument, type Commands, command, labelled } from '../scenario/command.ts';
import { LineError } from '../scenario/errors.ts';
import { key, prefix, value } from '../scenario/store-arguments.ts';
import { voteDelay } from '../scenario/transactions/transaction-ids.ts';
import { journalLine } from '../scenario/transactions/transaction-run.ts';
import { promptFaults } from './prompt-faults.ts';
import { isLocal } from './remedies.ts';
import { node, requireUp, type ShellOutput, type ShellScope, statusCommand } from './shell-language.ts';
import { printEntries, printEntry } from './shell-values.ts';

const LEADER = 0;

/** The cluster and client that the commands operate on. */
export interface TransactionSystem {
  readonly cluster: TransactionCluster;
  readonly client: Pick<TransactionClient, 'begin' | 'get' | 'open'>;
}

type Session = TransactionSystem & ShellOutput;

const plain = command<ShellScope, Session, []>;
const stringCommand = command<ShellScope, Session, [string]>;
const nodeCommand = command<ShellScope, Session, [number]>;

const follower: Argument<ShellScope, number> = {
  label: node.label,
  read(line, scope) {
    const id = node.read(line, scope);
    if (id === LEADER) throw new LineError(`node ${LEADER} does not vote. The followers are numbered from 1`);
    return id;
  },
};

/** Returns the shell commands for a cluster that runs transactions. */
export function transactionCommands(protocol: ProtocolKind): Commands<ShellScope, Session> {
  const faults = promptFaults<Session>(protocol, {
    describeCrash: (id, { cluster }) => describeCrash(id, cluster),
    settle: ({ cluster }) => cluster.settled(),
  });
  return { ...commands, ...faults };
}

const commands: Commands<ShellScope, Session> = {
  get: stringCommand({
    arguments: [key],
    example: 'colour',
    details: 'Waits while a write of the key is undecided.',
    async act(session, name) {
      const { cluster, client } = session;
      if (followersUp(cluster).length === 0) throw new NoFollowerError('a read');
      if (session.isInteractive) await requireDecided(cluster, name);
      printEntry(session, name, await (client.open ?? client).get(name));
    },
  }),
  set: command<ShellScope, Session, [string, string]>({
    arguments: [key, value],
    example: 'colour blue',
    details:
      'The value is the rest of the line. Put a key with spaces, or an empty value, in double quotes. Outside a transaction, it commits by itself.',
    act: (session, name, stored) => change(session, (transaction) => transaction.put(name, stored), 'stored'),
  }),
  del: stringCommand({
    arguments: [key],
    example: 'colour',
    act: (session, name) => change(session, (transaction) => transaction.delete(name), 'deleted'),
  }),
  begin: plain({
    arguments: [],
    act({ client, note }) {
      if (client.open !== undefined) throw new TransactionOpenError();
      client.begin();
      note('transaction started; end it with commit or abort');
    },
  }),
  commit: plain({
    arguments: [],
    async act({ cluster, client, print }) {
      const transaction = requireTransaction(client, 'a commit');
      requireLeader(cluster, 'a commit');
      try {
        print(await transaction.commit());
      } catch (error) {
        if (!(error instanceof AbortedError)) throw error;
        print(`aborted: ${describeAbort(error.reason)}`);
      }
    },
  }),
  abort: plain({
    arguments: [],
    act({ client, note }) {
      requireTransaction(client, 'an abort').abort();
      note('transaction discarded');
    },
  }),
  scan: stringCommand({
    arguments: [prefix],
    example: 'col',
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
  add: plain({
    arguments: [],
    details: 'This works only with `synod start`. A cluster that `synod serve` runs has fixed members.',
    async act({ cluster, note }) {
      if (isLocal(cluster)) requireLeader(cluster, 'a change of followers');
      note(`node ${await cluster.addNode()} is a voter`);
    },
  }),
  voteNo: nodeCommand({
    arguments: [follower],
    example: '1',
    async act({ cluster, note }, id) {
      requireUp(cluster, id);
      await cluster.voteNo(id);
      note(`node ${id} will vote no; a set starts the next vote`);
    },
  }),
  delayVote: command<ShellScope, Session, [number, number]>({
    arguments: [follower, labelled(voteDelay, 'MS')],
    example: '1 200',
    async act({ cluster, note }, id, ms) {
      requireUp(cluster, id);
      await cluster.delayVote(id, ms);
      note(`node ${id} will vote ${ms} ms late; a set starts the next vote`);
    },
  }),
  allClear: plain({
    arguments: [],
    async act({ cluster, note }) {
      await cluster.settled();
      const { nodes } = await cluster.status();
      note(
        nodes.some(({ pending = 0 }) => pending > 0)
          ? 'a transaction waits for a node that is down or cut off; status shows where'
          : 'no transaction is pending',
      );
    },
  }),
  printStore: nodeCommand({
    arguments: [node],
    example: '1',
    async act(session, id) {
      const { cluster, note } = session;
      if (id === LEADER) return note(`node ${LEADER} stores no keys; only the followers do`);
      await cluster.settled();
      requireUp(cluster, id);
      await printEntries(session, (await cluster.store(id)) ?? []);
    },
  }),
  status: statusCommand(
    '"pending" counts the unfinished rounds of voting, and "records" the records in the journal.',
  ),
  journal: nodeCommand({
    arguments: [node],
    example: '1',
    details: 'Each line has a transaction, its record, and its writes.',
    async act({ cluster, print, note }, id) {
      const records = await cluster.journal(id);
      if (records === undefined) return note(`node ${id} is down`);
      for (const line of records) print(journalLine(line));
      if (records.length === 0) note('nothing is pending');
    },
  }),
};

/** Fails fast instead of waiting for a decision that no node can send. */
async function requireDecided(cluster: TransactionCluster, name: string): Promise<void> {
  if (cluster.canDecide()) return;
  // The followers may yet learn the decision from each other.
  await cluster.settled();
  if (await cluster.canRead(name)) return;
  throw new SynodError(
    'SYNOD_NO_LEADER',
    'the key is blocked: the followers have voted to change it, and no leader can send them the decision',
  );
}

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
  await transaction.commit();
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
    const cause = cluster.coordinator === 'single' ? 'the leader is down' : 'no majority is up';
    const subject = cluster.coordinator === 'single' && id === LEADER ? '' : `node ${id} is down, and `;
    return `${subject}${cause}: nothing can be committed, and undecided transactions are blocked`;
  }
  return id === LEADER
    ? `node ${id} is down; it does not vote, so transactions can still commit`
    : `node ${id} is down: nothing can be committed without its vote`;
}

function followersUp(cluster: Session['cluster']): number[] {
  return cluster.nodes.filter((id) => id !== LEADER && cluster.isUp(id));
}
