import type { Address, Message } from '../../../actors/core/address.ts';
import type { Effect } from '../../../actors/core/effects.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import {
  type Configuration,
  initialConfiguration,
  type Member,
} from '../../../machines/raft/configuration.ts';
import {
  append,
  configurationAt,
  type Entry,
  type Log,
  logAfter,
  type Position,
  termAt,
} from '../../../machines/raft/log.ts';
import type { RequestId, ServerMessage } from '../../../machines/raft/messages.ts';
import {
  type Anchor,
  baseRecords,
  entryRecord,
  loadServerRecords,
  readEntry,
  type ServerRecords,
  voteRecord,
} from '../../../machines/raft/records.ts';
import type { Conflict } from '../../../machines/raft/rules/log-matching.ts';
import { server } from '../../../machines/raft/server.ts';
import type { ServerInput } from '../../../machines/raft/server-context.ts';
import { RAFT_DEFAULTS, type RaftSettings } from '../../../machines/raft/settings.ts';
import { NO_OP } from '../../../machines/replication/sessions/batch.ts';
import type { LeaderStatus } from '../../../machines/replication/sessions/client-messages.ts';
import { persisted, RoleDriver, sent } from '../role-driver.ts';

export const CLIENT = 'clients/one';

interface DrivenServer {
  readonly voters?: readonly string[];
  readonly term?: number;
  readonly votedFor?: string;
  readonly log?: Log;
  readonly applied?: number;
  /** The anchor of the applied state. Needed if that state is ahead of the log. */
  readonly anchor?: unknown;
  readonly settings?: Partial<RaftSettings>;
  /** The value that the random source always returns. Defaults to 0.5. */
  readonly chance?: number;
  readonly isFirstLeader?: boolean;
  readonly isNew?: boolean;
  /** A journal written by a previous incarnation. Replaces `term`, `votedFor` and `log`. */
  readonly journal?: MemoryJournal;
  /** True if the server has run before and lost its journal. */
  readonly hasLostJournal?: boolean;
}

/**
 * Runs server 0 of a cluster in isolation, one macrostep at a time, with a clock that the test controls.
 * Everything that the server persists is on disk at the end of the macrostep.
 */
export class ServerDriver {
  /** The effects of the first macrostep. */
  readonly started: readonly Effect[];
  readonly journal: MemoryJournal;
  readonly #options: DrivenServer;
  readonly #driver: RoleDriver;
  #nowMs = 0;
  #requests = 0;

  constructor(options: DrivenServer = {}) {
    const { applied = 0, settings, chance = 0.5 } = options;
    this.#options = options;
    this.journal = options.journal ?? diskOf(options, initialConfiguration(votersOf(options)));
    const anchor = options.anchor ?? anchorAt(this.onDisk().log, applied);
    const records = loadServerRecords(this.journal, { applied, anchor }, votersOf(options));
    this.#driver = new RoleDriver(server, '0/server', {
      node: '0',
      settings: { ...RAFT_DEFAULTS, ...settings },
      random: { next: () => chance, integer: (from: number) => from },
      clock: { now: () => this.#nowMs },
      records,
      readEntry: (position) => readEntry(this.journal, position),
      applied,
      isFirstLeader: options.isFirstLeader ?? false,
      isNew: options.isNew ?? false,
      hasLostJournal: options.hasLostJournal === true || records.hasLostJournal,
    } satisfies ServerInput);
    this.started = this.#written(this.#driver.started);
  }

  /** Returns a new incarnation of the server that starts from the same journal. */
  restart(overrides: Pick<DrivenServer, 'applied' | 'anchor'> = {}): ServerDriver {
    const { hasLostJournal: _, ...options } = this.#options;
    return new ServerDriver({ ...options, isNew: false, ...overrides, journal: this.journal });
  }

  is(state: string): boolean {
    return this.#driver.is(state);
  }

  receive<M extends ServerMessage>(message: M, from: Address): readonly Effect[] {
    return this.#written(this.#driver.receive(message, from));
  }

  pass(ms: number): readonly Effect[] {
    const effects: Effect[] = [];
    for (let passed = 0; passed < ms; passed++) {
      this.#nowMs += 1;
      effects.push(...this.#written(this.#driver.pass(1)));
    }
    return effects;
  }

  /**
   * Lets the election timeout expire and grants the pre-vote, so that the server requests votes in the next
   * term.
   */
  stand(...supporters: readonly string[]): readonly Effect[] {
    for (let waited = 0; waited < 1000; waited++) {
      const [, asked] = sent(this.pass(1), 'preVote')[0] ?? [];
      if (asked === undefined) continue;
      const { term } = asked as Message & { readonly term: number };
      return orFirst(supporters).flatMap((node) => [...this.preVoteReply(node, term, true)]);
    }
    throw new Error('the server never started a pre-vote');
  }

  /** Runs {@link stand}, then grants the votes that make the server the leader. */
  lead(...supporters: readonly string[]): readonly Effect[] {
    this.stand(...supporters);
    const { term } = this.status();
    return orFirst(supporters).flatMap((node) => [...this.voteReply(node, term, true)]);
  }

  // Messages to the server. The sender defaults to server 1.

  heartbeat(term: number, round = 1, from = '1'): readonly Effect[] {
    return this.receive({ type: 'heartbeat', term, round }, `${from}/server`);
  }

  append(term: number, previous: Position, entries: readonly Entry[], from = '1'): readonly Effect[] {
    return this.receive({ type: 'appendEntries', term, previous, entries }, `${from}/server`);
  }

  probe(term: number, previous: Position, from = '1'): readonly Effect[] {
    return this.receive({ type: 'probe', term, previous, entries: [] }, `${from}/server`);
  }

  commit(term: number, index: number, match: Position, from = '1'): readonly Effect[] {
    return this.receive({ type: 'commit', term, index, match }, `${from}/server`);
  }

  requestVote(from: string, term: number, last: Position, isTransfer = false): readonly Effect[] {
    return this.receive({ type: 'requestVote', term, last, isTransfer }, `${from}/server`);
  }

  preVote(from: string, term: number, last: Position): readonly Effect[] {
    return this.receive({ type: 'preVote', term, last }, `${from}/server`);
  }

  preVoteReply(
    from: string,
    asked: number,
    granted: boolean,
    { term = asked - 1, commit = 0, isMember = true } = {},
  ): readonly Effect[] {
    const message = { type: 'preVoteReply', asked, term, granted, commit, isMember } as const;
    return this.receive(message, `${from}/server`);
  }

  voteReply(from: string, term: number, granted: boolean): readonly Effect[] {
    return this.receive({ type: 'voteReply', term, granted }, `${from}/server`);
  }

  outdated(from: string, term: number): readonly Effect[] {
    return this.receive({ type: 'outdated', term }, `${from}/server`);
  }

  appended(from: string, term: number, match: number): readonly Effect[] {
    return this.receive({ type: 'appended', term, match }, `${from}/server`);
  }

  mismatched(from: string, term: number, previous: number, conflict: Conflict): readonly Effect[] {
    return this.receive({ type: 'mismatched', term, previous, conflict }, `${from}/server`);
  }

  beatReply(
    from: string,
    term: number,
    round: number,
    { commit = 0, leaderCommit = 0 } = {},
  ): readonly Effect[] {
    return this.receive({ type: 'heartbeatReply', term, round, commit, leaderCommit }, `${from}/server`);
  }

  /** Proposes commands of one byte each, all in one turn. */
  propose(...bytes: number[]): readonly Effect[] {
    return this.proposeChunks(...bytes.map((byte) => new Uint8Array([byte])));
  }

  proposeChunks(...chunks: Uint8Array[]): readonly Effect[] {
    const effects = chunks.flatMap((chunk) => [
      ...this.receive({ type: 'propose', chunk, client: CLIENT }, '0/replica'),
    ]);
    if (sent(effects, 'appendPending').length === 0) return effects;
    return [...effects, ...this.receive({ type: 'appendPending' }, '0/server')];
  }

  confirmRead(ticket: string, from: Address = '0/replica'): readonly Effect[] {
    return this.receive({ type: 'confirmRead', ticket }, from);
  }

  /** Sends a new membership request for the current term. Use `requestMembers` to choose the term and number. */
  setMembers(...voters: string[]): readonly Effect[] {
    this.#requests += 1;
    return this.requestMembers({ term: this.status().term, number: this.#requests }, ...voters);
  }

  requestMembers(request: RequestId | undefined, ...voters: string[]): readonly Effect[] {
    const message = { type: 'setMembers', voters, ...(request && { request }) } as const;
    return this.receive(message, 'clients/observer');
  }

  transfer(to?: string): readonly Effect[] {
    this.#requests += 1;
    return this.requestTransfer({ term: this.status().term, number: this.#requests }, to);
  }

  requestTransfer(request: RequestId, to?: string): readonly Effect[] {
    const message = { type: 'transferLeadership', to, request } as const;
    return this.receive(message, 'clients/observer');
  }

  /** Reports that node `from` has lost its journal or is not the member that the leader addressed. */
  forgot(from: string, nonce: number, { term = this.status().term, round = 1 } = {}): readonly Effect[] {
    return this.receive({ type: 'forgot', nonce, term, round }, `${from}/server`);
  }

  welcome(term: number, member: Member, nonce: number): readonly Effect[] {
    return this.receive({ type: 'welcome', term, member, nonce }, '1/server');
  }

  peerDown(peer: string): readonly Effect[] {
    return this.receive({ type: 'peerDown', peer }, '0/server');
  }

  /** Reports that the local replica has durably applied the entries up to `index`. */
  durable(index: number): readonly Effect[] {
    return this.receive({ type: 'durable', index }, '0/replica');
  }

  // Inspection.

  status(): LeaderStatus {
    const [[, status]] = sent(this.receive({ type: 'status', id: 1 }, CLIENT)) as unknown as [
      [Address, LeaderStatus],
    ];
    return status;
  }

  /** Returns the records on disk, as a restarted server would load them. */
  onDisk(): ServerRecords {
    return loadServerRecords(this.journal, { applied: 0, anchor: null }, votersOf(this.#options));
  }

  /** Returns the terms of the entries on disk. */
  termsOnDisk(): number[] {
    return this.onDisk().log.entries.map(({ term }) => term);
  }

  #written(effects: readonly Effect[]): readonly Effect[] {
    const writes = persisted(effects);
    if (writes.length > 0) this.journal.commit(writes, () => {});
    return effects;
  }
}

/** Returns a log with one no-op for each of the given terms. */
export function logOf(terms: readonly number[], base: Position = { index: 0, term: 0 }): Log {
  return logWith(entriesOf(terms), base);
}

/** Returns a log with the given entries. By default, the initial configuration has three servers. */
export function logWith(
  entries: readonly Entry[],
  base: Position = { index: 0, term: 0 },
  initial: Configuration = initialConfiguration(['0', '1', '2']),
): Log {
  const log = logAfter(base, initial);
  for (const entry of entries) append(log, entry);
  return log;
}

export function entriesOf(terms: readonly number[]): Entry[] {
  return terms.map((term) => ({ term, batch: NO_OP }));
}

function orFirst(supporters: readonly string[]): readonly string[] {
  return supporters.length === 0 ? ['1'] : supporters;
}

function votersOf({ voters = ['0', '1', '2'] }: DrivenServer): readonly string[] {
  return voters;
}

/**
 * Returns the anchor that the replicated state would store for `index`, or null if the index is not in the
 * log.
 */
function anchorAt(log: Log, index: number): Anchor | null {
  const term = termAt(log, index);
  return term === undefined ? null : { term, configuration: configurationAt(log, index) };
}

function diskOf({ term = 0, votedFor, log }: DrivenServer, initial: Configuration): MemoryJournal {
  const journal = new MemoryJournal();
  const { base, entries, configurations } = log ?? logAfter({ index: 0, term: 0 }, initial);
  journal.commit(
    [
      ...(term === 0 ? [] : [voteRecord(term, votedFor)]),
      ...(log === undefined ? [] : baseRecords(base, configurations[0]!.configuration)),
      ...entries.map((entry, offset) => entryRecord(base.index + 1 + offset, entry)),
    ],
    () => {},
  );
  return journal;
}
