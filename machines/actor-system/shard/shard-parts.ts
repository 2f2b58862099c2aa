import type { Alarm, Clock } from '../../../actors/core/world.ts';
import type { Queue } from '../../shared/queue.ts';
import type { InspectionChannel } from '../messages/inspection-channel.ts';
import type { Operation } from '../messages/operations.ts';
import type { Executors } from './executors/executors.ts';
import type { Permits } from './executors/permits.ts';
import type { InspectedEnds } from './lifecycle/inspected-ends.ts';
import type { ShardMetrics } from './lifecycle/shard-metrics.ts';
import type { Notices } from './responses/notices.ts';
import type { Replies } from './responses/replies.ts';
import type { Streams } from './responses/streams.ts';
import type { ResolvedSettings } from './settings.ts';
import type { ActorIndex } from './state/actor-index.ts';
import type { Directory } from './state/directory.ts';
import type { Histories } from './state/histories.ts';
import type { MailboxEntries } from './state/mailbox-entries.ts';
import type { Transaction } from './storage/transaction.ts';

export interface ShardSettings extends ResolvedSettings {
  /** False for an in-memory shard, which neither writes to the journal nor evicts actors. */
  readonly isDurable: boolean;
  /** How long a commit waits for the results of its operations. A test system, whose calls take no time, sets 0. */
  readonly resultsWaitMs?: number | undefined;
  /** The number of partitions to spread over the executors of all members. By default, the leader runs all actors. */
  readonly partitions?: number | undefined;
  /** The channel to the observers of the system, if it runs on threads. */
  readonly inspection?: InspectionChannel | undefined;
}

/** The state and services shared by the components of a shard. */
export interface ShardParts {
  readonly settings: ShardSettings;
  readonly transaction: Transaction;
  readonly directory: Directory;
  readonly index: ActorIndex;
  readonly histories: Histories;
  readonly metrics: ShardMetrics;
  readonly entries: MailboxEntries;
  readonly executors: Executors;
  readonly replies: Replies;
  readonly streams: Streams;
  readonly notices: Notices;
  readonly permits: Permits;
  readonly inspectedEnds: InspectedEnds;
  /** Operations that actors have sent. The shard routes them before it commits. */
  readonly outgoing: Queue<Operation>;
  /** The callbacks of `clock` and `alarm` run in a turn of the shard. */
  readonly clock: Pick<Clock, 'now' | 'after'>;
  readonly alarm: Alarm;
  readonly timeMs: () => number;
  warn(warning: Error): void;
}
