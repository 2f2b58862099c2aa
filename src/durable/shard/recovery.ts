import type { ProgramContext } from '../../../actors/core/program.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { hasEventLogs, readEmittedMax } from '../data/event-log.ts';
import { convertFormat4 } from '../data/migrations/format-4.ts';
import { neededLevelWrite, readNeededLevel } from '../data/needed-level.ts';
import { TABLES } from '../data/records.ts';
import { keyOf } from '../messages/addresses.ts';
import { STORED_LEVEL } from '../messages/features.ts';
import type { Operation } from '../messages/operations.ts';
import type { ShardBackend } from './backend.ts';
import type { Acceptor } from './delivery/intake.ts';
import { Sessions } from './delivery/sessions.ts';
import { restoredOperationsIn } from './delivery/stored-operations.ts';
import { firstRateDueMs } from './limiter/rate-records.ts';
import { HANDLERS } from './operations/handlers.ts';
import { readReplies } from './responses/stored-replies.ts';
import type { StoredMail } from './state/stored-mail.ts';
import { ActorRecords } from './storage/actor-records.ts';
import { keyTimesIn } from './storage/key-records.ts';
import type { Reads } from './storage/reads.ts';

/** The number of mailbox entries that a starting shard reads in one turn, because leases and heartbeats share its thread. */
const MAIL_PAGE = 1024;

/** The tables that a shard reads completely when it starts. None of them grows with the number of idle actors. */
const RECOVERED_TABLES = [
  TABLES.group,
  TABLES.machine,
  TABLES.session,
  TABLES.forward,
  TABLES.notice,
  TABLES.discarded,
  TABLES.suspect,
  TABLES.remoteAttempt,
  TABLES.attemptStart,
  TABLES.queue,
];
const RECOVERED_KEYS: readonly JournalKey[] = [
  [TABLES.indexed],
  [TABLES.reported],
  [TABLES.quotaEpoch],
  [TABLES.partitions],
  [TABLES.offsetFloor],
  [TABLES.restoreFloor],
  [TABLES.emittedMax],
  [TABLES.limits],
  [TABLES.runs],
  [TABLES.unmeasured],
  [TABLES.sessionCounters, 'client'],
  [TABLES.sessionCounters, 'shard'],
];

/**
 * Returns whether the records are present that {@link upgradeJournal} and the constructor of a shard read. Each call
 * also reads a page of `mail`, and returns false unless that was the last.
 */
export function canRecover(
  reads: Reads,
  mail: StoredMail,
  nodes: readonly string[],
  { fitsKey }: ShardBackend,
): boolean {
  const { journal } = reads;
  const { count } = mail;
  const hasMail = reads.isReady(() => mail.probe(journal, MAIL_PAGE), MAIL_PAGE + 1);
  // The other records are loaded only with the first page and the last.
  if (hasMail ? mail.read(journal, MAIL_PAGE).count === count + MAIL_PAGE : count > 0) return false;
  const records = new ActorRecords(journal);
  const hasFirstActor = reads.isReady(() => records.isEmpty(), 1);
  const hasOldestKey = reads.isReady(() => keyTimesIn(journal).next(), 1);
  const hasOldestRate = reads.isReady(() => firstRateDueMs(journal), 1);
  const hasFirstLog = reads.isReady(() => readEmittedMax(journal) ?? hasEventLogs(journal), 1);
  const probe = (): void => {
    convertFormat4(journal);
    for (const table of RECOVERED_TABLES) Array.from(journal.range([table]));
    readReplies(journal);
    for (const key of RECOVERED_KEYS) journal.get(key);
    for (const node of nodes) journal.get([TABLES.forwarded, node]);
    for (const { operation } of restoredOperationsIn(journal)) {
      if (fitsKey(keyOf(operation))) records.probe(keyOf(operation));
      const { needs }: Acceptor<Operation> = HANDLERS[operation.kind];
      const hash = needs.key?.(operation);
      if (hash !== undefined) journal.get([TABLES.key, hash]);
    }
  };
  const hasFirstRecords = hasFirstActor && hasOldestKey && hasOldestRate && hasFirstLog;
  return reads.isReady(probe, Number.POSITIVE_INFINITY) && hasMail && hasFirstRecords;
}

/**
 * Shuts the releases that would misread a shard's data out of its data folder. Returns the writes that do the same for its journal.
 * @throws SynodError if a later release has written the journal.
 */
export function raiseLevel(journal: JournalView, raiseFormat: ProgramContext['raiseFormat']): JournalWrite[] {
  const level = readNeededLevel(journal);
  // Even a current journal may have come from another kind of backend.
  raiseFormat?.(STORED_LEVEL);
  return level < STORED_LEVEL ? [neededLevelWrite(STORED_LEVEL)] : [];
}

/** Returns the writes that upgrade a journal or initialize an empty one, or none if the journal is current. */
export function upgradeJournal(journal: JournalView, nodes: readonly string[]): JournalWrite[] {
  const conversion = convertFormat4(journal);
  if (conversion === undefined) return [];
  const sessions = new Sessions('shard', journal);
  // The sessions are numbered in this order, as `peerSessionOf` expects.
  for (const node of nodes) sessions.open(conversion.lastFrom(node));
  sessions.collect(conversion.writes);
  return conversion.writes;
}
