import { formatId } from '../../../../machines/shared/transaction-id.ts';
import { AbortedError } from '../../../client/transactions/aborted-error.ts';
import type { Transaction } from '../../../client/transactions/transaction.ts';
import type { TransactionClient } from '../../../client/transactions/transaction-client.ts';
import type { TransactionCluster } from '../../../cluster/transactions/transaction-cluster.ts';
import { hasCode } from '../errors.ts';
import type { Environment, ScenarioRun } from '../grammar.ts';
import type { Placement } from '../open-cluster.ts';
import { sleepIn, waitAtMost } from '../script-clock.ts';
import { ScriptFaults } from '../script-faults.ts';
import { type Unreachable, unreachable } from '../shared-commands.ts';

type Value = NonNullable<Awaited<ReturnType<TransactionClient['get']>>>;
type RecordLine = NonNullable<Awaited<ReturnType<TransactionCluster['journal']>>>[number];

/** How long a read waits before the script checks whether any follower can serve it. */
const UNANSWERED_MS = 50;

/**
 * Error codes for which a transaction's outcome is printed as `UNKNOWN`: it may have committed, or may never
 * have been sent.
 */
const UNKNOWN = ['SYNOD_UNKNOWN_OUTCOME', 'SYNOD_TIMEOUT', 'SYNOD_NO_LEADER'];
const UNREACHABLE = ['SYNOD_TIMEOUT', 'SYNOD_NO_FOLLOWER'];

/** Options for starting a script's cluster. */
export interface TransactionClusterPlan extends Placement {
  readonly nodes: number;
}

/** Starts the cluster for a script. Resolves when it accepts transactions. */
export type OpenTransactionCluster = (plan: TransactionClusterPlan) => Promise<TransactionCluster>;

interface Participant {
  readonly client: TransactionClient;
  open: Transaction | undefined;
}

/**
 * The state of a running transaction script.
 *
 * A script's output must not depend on timing. Commits are therefore awaited, and commands that inject a
 * fault, repair one or print a server's state first wait until the cluster is idle.
 */
export class TransactionRun implements ScenarioRun {
  readonly faults = new ScriptFaults(() => this.#cluster, {
    beforeChange: () => this.allClear(),
    beforeCountdown: () => this.allClear(),
  });
  readonly #environment: Environment;
  readonly #openCluster: OpenTransactionCluster;
  #system: TransactionCluster | undefined;
  #clients: Participant[] = [];

  constructor(environment: Environment, openCluster: OpenTransactionCluster) {
    this.#environment = environment;
    this.#openCluster = openCluster;
  }

  sleep(ms: number): Promise<void> {
    return sleepIn(this.#environment, ms);
  }

  async start(followers: number, clients: number): Promise<void> {
    const cluster = await this.#openCluster({ nodes: followers + 1, ...this.#environment });
    this.#system = cluster;
    this.#clients = await Promise.all(
      Array.from({ length: clients }, async () => ({ client: await cluster.client(), open: undefined })),
    );
  }

  begin(id: number): void {
    const participant = this.#participant(id);
    participant.open = participant.client.begin();
  }

  async commit(id: number): Promise<void> {
    const transaction = this.#takeOpen(id);
    await this.#printOutcome(() => transaction.commit());
    if (transaction.isOpen) transaction.abort();
  }

  abort(id: number): void {
    this.#takeOpen(id).abort();
  }

  async put(id: number, key: string, value: string): Promise<void> {
    const { client, open } = this.#participant(id);
    if (open !== undefined) open.put(key, value);
    else await this.#printOutcome(() => client.put(key, value));
  }

  async delete(id: number, key: string): Promise<void> {
    const { client, open } = this.#participant(id);
    if (open !== undefined) open.delete(key);
    else await this.#printOutcome(() => client.delete(key));
  }

  async get(id: number, key: string): Promise<void> {
    const { client, open } = this.#participant(id);
    const found = await this.#read(key, (open ?? client).get(key));
    this.#print(found === unreachable ? `${key}:ERR_CONN` : `${key}:${found ?? 'ERR_KEY'}`);
  }

  /** Does nothing if the follower is down. */
  async voteNo(id: number): Promise<void> {
    if (this.#cluster.isUp(id)) await this.#cluster.voteNo(id);
  }

  async delayVote(id: number, ms: number): Promise<void> {
    if (this.#cluster.isUp(id)) await this.#cluster.delayVote(id, ms);
  }

  allClear(): Promise<void> {
    this.faults.assertReachable();
    return this.#cluster.settled();
  }

  async printStore(id: number): Promise<void> {
    await this.allClear();
    for (const [key, value] of (await this.#cluster.store(id)) ?? []) this.#print(`${key}:${textOf(value)}`);
  }

  async printJournal(id: number): Promise<void> {
    await this.allClear();
    for (const line of (await this.#cluster.journal(id)) ?? []) this.#print(journalLine(line));
  }

  async describe(): Promise<string> {
    if (this.#system === undefined) return 'nothing started';
    const { nodes, cut } = await this.#system.status();
    const up = nodes.filter((node) => node.up).map(({ node, pending }) => `${node}:${pending ?? '?'}`);
    const links = cut.map(([a, b]) => `${a}-${b}`);
    return [`up, pending ${up.join(' ')}`, ...(links.length > 0 ? [`cut ${links.join(' ')}`] : [])].join(
      ', ',
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#system?.[Symbol.asyncDispose]();
  }

  get #cluster(): TransactionCluster {
    if (this.#system === undefined) throw new Error('the script has not started any servers');
    return this.#system;
  }

  #print(line: string): void {
    this.#environment.print(line);
  }

  #participant(id: number): Participant {
    const participant = this.#clients[id];
    if (participant === undefined) throw new Error(`the script has no client ${id}`);
    return participant;
  }

  #takeOpen(id: number): Transaction {
    const participant = this.#participant(id);
    const { open } = participant;
    if (open === undefined) throw new Error(`client ${id} has no open transaction`);
    participant.open = undefined;
    return open;
  }

  async #printOutcome(decide: () => Promise<'committed'>): Promise<void> {
    this.faults.assertReachable();
    // Do not wait for nodes that the script may restart only much later.
    if (!this.#cluster.canDecide()) {
      this.#print('UNKNOWN');
      return;
    }
    try {
      await decide();
      this.#print('COMMIT');
    } catch (error) {
      if (error instanceof AbortedError) this.#print('ABORT');
      else if (hasCode(error, UNKNOWN)) this.#print('UNKNOWN');
      else throw error;
    }
  }

  /** Awaits a read, but gives up once no progress is possible and no follower can serve it. */
  async #read(key: string, reading: Promise<Value | undefined>): Promise<string | undefined | Unreachable> {
    let isWaiting = true;
    const read = reading
      .then((value) => (value === undefined ? undefined : textOf(value)))
      .catch((error: unknown): Unreachable => {
        if (hasCode(error, UNREACHABLE)) return unreachable;
        throw error;
      })
      .finally(() => {
        isWaiting = false;
      });
    // Ignore a late rejection of an abandoned read, which may occur when the cluster closes.
    read.catch(() => undefined);
    for (;;) {
      await waitAtMost(this.#environment, UNANSWERED_MS, read);
      if (!isWaiting) return read;
      await Promise.race([read, this.allClear()]);
      if (isWaiting && !(await this.#cluster.canRead(key)) && isWaiting) return unreachable;
    }
  }
}

function textOf(value: Value): string {
  return typeof value === 'string' ? value : Buffer.from(value).toString();
}

/** Formats a journal record for scripts and the shell: `<transaction> <RECORD> [key value ...]`. */
export function journalLine({ transaction, record, writes }: RecordLine): string {
  const parts = writes.map(([key, value]) => `${key} ${shownValue(value)}`);
  return [formatId(transaction), record, ...parts].join(' ');
}

function shownValue(value: Value | null): string {
  if (value === null) return 'None';
  if (value === 'None') return '"None"';
  return typeof value === 'string' ? value : `<${value.byteLength} bytes>`;
}
