import type { JournalView } from '../../../../actors/storage/journal.ts';
import { type ActorRecord, calleesOf } from '../../data/actor-record.ts';
import { eventTypeOf, isCancel } from '../../data/event-type.ts';
import { withStepEvent } from '../../data/step-event.ts';
import { summaryOfStored } from '../../data/stored-snapshot.ts';
import { requesterOf } from '../../logic/responses.ts';
import {
  type ActorKey,
  isInvocationPath,
  keyOf,
  machineOf,
  type Revision,
  uniqueName,
} from '../../messages/addresses.ts';
import type { StartRecord } from '../../messages/attempts/attempt-starts.ts';
import { attemptIdOf } from '../../messages/executor-messages.ts';
import { detailsOf } from '../../messages/history.ts';
import type {
  ActorPage,
  DeadLetterPage,
  FailedRelations,
  HistoryPage,
  Inquiries,
  InquiryResult,
  ListCursor,
  PackedDescription,
} from '../../messages/inquiries.ts';
import { SCHEDULE_MACHINE } from '../../messages/schedules.ts';
import type { GroupCount, Summary, SummaryFilter } from '../../messages/summary.ts';
import type { HistorySettings } from '../../settings.ts';
import type { StartRecords } from '../activations/start-records.ts';
import type { ShardBackend } from '../backend.ts';
import type { Census } from '../limiter/census.ts';
import type { Limiter } from '../limiter/limiter.ts';
import { isKeptLink, notifiedWaitersOf } from '../mailboxes/kept-callees.ts';
import type { Notices } from '../responses/notices.ts';
import type { ActorIndex } from '../state/actor-index.ts';
import type { Directory } from '../state/directory.ts';
import { readHistory } from '../state/histories.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { MachineRecords } from '../storage/machine-records.ts';
import type { Lists } from './lists.ts';
import type { UnstartedActors } from './unstarted-actors.ts';

interface AnswersOptions {
  readonly directory: Directory;
  readonly index: ActorIndex;
  readonly lists: Lists;
  readonly unstarted: UnstartedActors;
  readonly notices: Notices;
  readonly machines: MachineRecords;
  readonly starts: StartRecords;
  readonly limiter: Limiter;
  /** Undefined for an in-memory shard. */
  readonly records: ActorRecords | undefined;
  readonly journal: JournalView;
  readonly history: HistorySettings | false;
  readonly timeMs: () => number;
  readonly fitsKey: ShardBackend['fitsKey'];
}

/** Computes the results of inquiries from the memory and the journal of a running shard. */
export class Answers implements Inquiries {
  readonly #options: AnswersOptions;

  constructor(options: AnswersOptions) {
    this.#options = options;
  }

  get census(): Census {
    return this.#options.limiter.census;
  }

  list(filter: SummaryFilter, from: ListCursor | undefined, countMax: number): ActorPage {
    return this.#options.lists.page(filter, from, countMax);
  }

  groups(filter: SummaryFilter): GroupCount[] {
    return [...this.indexedGroups(filter), ...this.#options.unstarted.groups(filter)];
  }

  /** Unlike {@link groups}, it reads no record. */
  indexedGroups(filter: SummaryFilter): GroupCount[] {
    return this.#options.index
      .groups(filter)
      .filter(({ count }) => count > 0)
      .map(({ machine, status, state, count }) => ({ machine, status, state, count }));
  }

  describe(key: ActorKey, bytesMax: number = Number.POSITIVE_INFINITY): InquiryResult<'describe'> {
    const { directory, records, fitsKey, timeMs } = this.#options;
    const actor = directory.inMemory(key);
    const isStored = actor === undefined && fitsKey(key);
    const record = isStored ? records?.actor(key)?.record : actor?.record;
    if (record === undefined) return null;
    const summary = actor === undefined ? records?.summary(key) : actor.summary;
    const described = describeRecord(record, {
      isBrief: (record.snapshot?.byteLength ?? 0) > bytesMax,
      summary,
      isStranded: this.#options.lists.isStranded(key),
      mailboxDepth: directory.mailboxDepthOf(key),
      ...this.#options.limiter.attemptsOf(key),
      starts: this.#options.starts.recordsOf(uniqueName(key), record.incarnation),
      nowMs: timeMs(),
    });
    if (machineOf(key) !== SCHEDULE_MACHINE) return described;
    return { ...described, removedMachines: this.#options.lists.removedMachines };
  }

  history(key: ActorKey, from: Revision | undefined): HistoryPage | null {
    const { journal, history } = this.#options;
    const record = this.#storedRecord(key);
    return record === undefined ? null : readHistory(journal, key, record, from, history);
  }

  deadLetters(from: number | undefined): DeadLetterPage {
    return this.#options.notices.deadLettersFrom(from);
  }

  machines(): string[] {
    const { machines, notices } = this.#options;
    const names = [...machines.histories, ...this.groups({})].map(({ machine }) => machine);
    return [...new Set([...names, ...notices.machines()])];
  }

  #storedRecord(key: ActorKey): ActorRecord | undefined {
    const { directory, records, fitsKey } = this.#options;
    if (records === undefined) return directory.inMemory(key)?.record;
    records.settle();
    return fitsKey(key) ? records.actor(key)?.record : undefined;
  }
}

interface DescriptionParts
  extends Pick<PackedDescription, 'isStranded' | 'mailboxDepth' | 'waiting' | 'running'> {
  /** Undefined if the actor has not been indexed yet. */
  readonly summary: Summary | undefined;
  readonly starts: readonly StartRecord[] | undefined;
  readonly nowMs: number;
  /** Omits the snapshot and the failed event. */
  readonly isBrief?: boolean;
}

export function describeRecord(
  record: ActorRecord,
  {
    nowMs,
    isBrief,
    summary = summaryOfStored(record, nowMs),
    isStranded,
    mailboxDepth,
    starts = [],
    ...attemptIds
  }: DescriptionParts,
): PackedDescription {
  const { snapshot, error, failedOperation, restartMs } = record;
  const failed = isBrief ? undefined : failedOperation && withStepEvent(failedOperation, snapshot);
  // The snapshot of an invocation names its target, but only its link says whether it awaits the output. A watcher is
  // undefined until its record has been loaded, and the inquiry is repeated then.
  const waits = record.watchers
    .filter((watcher) => typeof watcher?.isForOutput === 'boolean' && isInvocationPath(watcher.path))
    .map(({ path, isForOutput }) => [path[0]!, isForOutput!] as const);
  const waiting = new Set(attemptIds.waiting);
  // An attempt that waits for a permit again is not loaded, so its last interruption has not been counted yet.
  const isUncounted = ({ child, attempt, state }: StartRecord): boolean =>
    state !== 'unstarted' && waiting.has(attemptIdOf(child, attempt));
  const interruptions = starts
    .map((start) => [start.child, start.interruptions + Number(isUncounted(start))] as const)
    .filter(([, count]) => count > 0);
  return {
    summary,
    snapshot: isBrief ? undefined : snapshot?.bytes,
    error,
    failedStep: failed && {
      atMs: summary.enteredAt,
      type: eventTypeOf(failed),
      state: summary.state,
      details: detailsOf(failed, true) ?? {},
    },
    isStranded,
    restartAt: error === undefined && restartMs > nowMs ? restartMs : undefined,
    mailboxDepth,
    ...attemptIds,
    ...(interruptions.length > 0 && { interruptions }),
    ...(waits.length > 0 && { waits }),
    ...(record.capacity?.awaited.length && { awaitedTypes: record.capacity.awaited }),
    ...(record.caller && { caller: record.caller }),
    ...(error && { relations: relationsOf(record) }),
  };
}

function relationsOf(record: ActorRecord): FailedRelations {
  const { failedOperation } = record;
  // A watcher is undefined until its record has been loaded.
  const watchers = record.watchers.filter((watcher) => watcher !== undefined);
  const links = watchers.filter(
    (link) => link.isLink && !link.isCall && isInvocationPath(link.path) && !isKeptLink(link),
  );
  const requester = failedOperation && requesterOf(failedOperation);
  return {
    own: record.incarnation,
    owner: record.owner,
    cancellation: cancellationOf(record),
    callees: calleesOf(record).map(keyOf),
    awaited: links.map(keyOf),
    waiters: notifiedWaitersOf(watchers, watchers),
    requester: requester && isInvocationPath(requester.path) ? requester : undefined,
    isDueToAwaited: failedOperation?.kind === 'error',
    handledBy: record.handledBy,
  };
}

function cancellationOf(record: ActorRecord): FailedRelations['cancellation'] {
  if (record.wasCancelled) return 'cleansUp';
  const pending = [record.failedOperation, ...(record.heldResponses ?? [])];
  const hasCancel = pending.some((operation) => operation !== undefined && isCancel(operation));
  if (!hasCancel && !record.hasParkedCancel) return undefined;
  return record.ignoresCancel ? 'ignored' : 'cleansUp';
}
