import type { ReplicatedCoordinatorStatus } from '../../../machines/paxos-commit/coordinator-clients.ts';
import {
  COORDINATOR,
  type CoordinatorStatus,
  type DelayVoteNext,
  type JournalPage,
  type Noted,
  PARTICIPANT,
  type Page,
  type ParticipantStatus,
  type RecordLine,
  type Values,
  type VoteNoNext,
} from '../../../machines/two-phase-commit/client-messages.ts';
import type { Value } from '../../../machines/two-phase-commit/transaction.ts';
import type { Gateway } from '../../client/gateway.ts';
import { Requests, STATUS_MS_MAX } from '../../client/requests.ts';

/** The reports of all nodes. Nodes that are down or do not respond are omitted. */
export interface TransactionReports {
  readonly coordinator: CoordinatorStatus | undefined;
  /** The leader, if known. */
  readonly leader: string | undefined;
  /** Keyed by node name. */
  readonly participants: ReadonlyMap<string, ParticipantStatus>;
}

/** One node's view of the leadership. */
export interface TransactionNodeReport {
  readonly leader: string | undefined;
  /** Present only if this node is the leader. */
  readonly coordinator: CoordinatorStatus | undefined;
}

const NAME = 'observer';
/** Timeout for reading one page of a store or journal. */
const PAGE_MS_MAX = 10_000;

/**
 * Reads the state and data of two-phase commit nodes, and sends them the fault injection requests of tests
 * and scripts.
 */
export class TransactionObserver {
  /** The initial leader, which has no store. */
  readonly #leader: string;
  /** Whether any node can become the leader. */
  readonly #isReplicated: boolean;
  readonly #requests: Requests<CoordinatorStatus | ParticipantStatus | JournalPage | Page | Noted | Values>;

  constructor(gateway: Gateway, leader: string, isReplicated = false) {
    this.#leader = leader;
    this.#isReplicated = isReplicated;
    this.#requests = new Requests(gateway, NAME);
    gateway.join(NAME, this.#requests);
  }

  async observe(nodes: readonly string[]): Promise<TransactionReports> {
    const followers = nodes.filter((node) => node !== this.#leader);
    const [leading, ...statuses] = await Promise.all([
      this.leading(nodes),
      ...followers.map((node) => this.#participantStatus(node)),
    ]);
    const participants = new Map<string, ParticipantStatus>();
    followers.forEach((node, index) => {
      const status = statuses[index];
      if (status !== undefined) participants.set(node, status);
    });
    return { ...leading, participants };
  }

  /** Requests the report of a single node. Returns undefined if it does not respond. */
  async report(node: string): Promise<TransactionNodeReport | undefined> {
    if (!this.#isReplicated && node !== this.#leader)
      return (await this.#participantStatus(node)) && { leader: this.#leader, coordinator: undefined };
    const status: (CoordinatorStatus & { readonly leads?: boolean; readonly leader?: string }) | undefined =
      await this.#statusOf(node);
    if (status === undefined) return undefined;
    if (status.leads !== false) return { leader: node, coordinator: status };
    return { leader: status.leader === node ? undefined : status.leader, coordinator: undefined };
  }

  /** Returns the round of the highest ballot that a node of Paxos Commit has seen. */
  async round(node: string): Promise<number | undefined> {
    return ((await this.#statusOf(node)) as ReplicatedCoordinatorStatus | undefined)?.round;
  }

  /** Returns the leader and its coordinator status. */
  async leading(nodes: readonly string[]): Promise<Pick<TransactionReports, 'leader' | 'coordinator'>> {
    if (!this.#isReplicated) return { leader: this.#leader, coordinator: await this.coordinator() };
    const statuses = await Promise.all(nodes.map((node) => this.#statusOf(node)));
    // A deposed leader may be unaware of its successor, so choose the most recent leader.
    const index = statuses.reduce((best, status, node) => {
      if (!(status !== undefined && 'leads' in status && status.leads === true)) return best;
      return status.incarnation > (statuses[best]?.incarnation ?? 0) ? node : best;
    }, -1);
    return { leader: nodes[index], coordinator: statuses[index] };
  }

  coordinator(): Promise<CoordinatorStatus | undefined> {
    return this.#statusOf(this.#leader);
  }

  #statusOf(node: string): Promise<CoordinatorStatus | undefined> {
    return this.#requests.status(node, 'coordinatorStatus', COORDINATOR);
  }

  #participantStatus(node: string): Promise<ParticipantStatus | undefined> {
    return this.#requests.status(node, 'participantStatus');
  }

  /** Returns a follower's committed entries in key order, or undefined if it does not respond. */
  async store(node: string): Promise<(readonly [key: string, value: Value])[] | undefined> {
    const entries: (readonly [string, Value])[] = [];
    for (let start: string | null = ''; start !== null;) {
      const request = scanFrom(start);
      const page: Page | undefined = await this.#requests.ask(node, request, 'page', PAGE_MS_MAX);
      if (page === undefined) return undefined;
      for (const entry of page.entries) entries.push(entry);
      start = page.next;
    }
    return entries;
  }

  /**
   * Returns whether any of these followers can serve a read of the key immediately, without waiting for a
   * decision.
   */
  async canRead(key: string, nodes: readonly string[]): Promise<boolean> {
    const answers = nodes.map(async (node) => {
      let hasAnswered = false;
      const request = (id: number) => ({ type: 'read', id, keys: [key] }) as const;
      void this.#requests.ask(node, request, 'values', STATUS_MS_MAX).then((values) => {
        hasAnswered = values !== undefined;
      });
      // Links preserve order and a status request never blocks, so an unblocked read gets its response first.
      await this.#participantStatus(node);
      return hasAnswered;
    });
    return (await Promise.all(answers)).includes(true);
  }

  /** Returns the records in a node's journal, or undefined if it does not respond. */
  async journal(node: string): Promise<RecordLine[] | undefined> {
    const role = node === this.#leader ? COORDINATOR : PARTICIPANT;
    const records: RecordLine[] = [];
    for (let start: number | null = 0; start !== null;) {
      const page: JournalPage | undefined = await this.#requests.ask(
        node,
        journalFrom(start),
        'journalPage',
        PAGE_MS_MAX,
        role,
      );
      if (page === undefined) return undefined;
      for (const record of page.records) records.push(record);
      start = page.next;
    }
    return records;
  }

  /** Instructs a follower how to cast its next vote. Returns false if it does not acknowledge. */
  async injectFault(
    node: string,
    fault: Omit<VoteNoNext, 'id'> | Omit<DelayVoteNext, 'id'>,
  ): Promise<boolean> {
    const noted = await this.#requests.ask(node, (id) => ({ ...fault, id }), 'noted', STATUS_MS_MAX);
    return noted !== undefined;
  }
}

function scanFrom(start: string) {
  return (id: number) => ({ type: 'scan', id, start }) as const;
}

function journalFrom(start: number) {
  return (id: number) => ({ type: 'journal', id, start }) as const;
}
