/**
 * Synod runs XState machines on worker threads as durable actors, whose state survives a crash of the
 * process and, with `replicate`, the loss of a node. Start with {@link createActorSystem}.
 *
 * The replication protocols are also available directly: {@link createCluster} runs an application on Raft or
 * Multi-Paxos, a transactional store on two-phase commit or Paxos Commit, or an eventually consistent store.
 *
 * @example A durable actor
 * ```ts
 * import { createActorSystem } from 'synod';
 *
 * await using system = await createActorSystem<typeof import('./machines.ts')>({
 *   machines: new URL('./machines.ts', import.meta.url),
 *   dataDir: './data',
 * });
 * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
 * await order.send({ type: 'pay', card: '4242' }); // resolves once the event is on disk
 * ```
 *
 * @example A replicated key-value store
 * ```ts
 * import { createCluster, kv, openKeyValueStore } from 'synod';
 *
 * await using cluster = await createCluster({ protocol: 'raft', nodes: 3, application: kv, dataDir: './kv' });
 * const store = openKeyValueStore(await cluster.client());
 * await store.put('greeting', 'hello');
 * ```
 *
 * @module
 */

export type { InspectionEvent } from '../actors/core/inspection/inspection.ts';
export type { MeasuredTimes } from '../actors/core/response-times.ts';
export { SynodError, type Warning } from '../actors/support/errors.ts';
export type {
  Application,
  ApplicationState,
  ReadableState,
} from '../machines/replication/application/application.ts';
export type { Rejection } from '../machines/shared/refusal.ts';
export { chatService } from './applications/chat-service/application.ts';
export { ChatStatus } from './applications/chat-service/chat-status.ts';
export {
  type ChatMessage,
  type ChatService,
  type ChatServiceOptions,
  openChatService,
} from './applications/chat-service/client.ts';
export { chatroom } from './applications/chatroom/application.ts';
export { type Chatroom, openChatroom } from './applications/chatroom/client.ts';
export {
  type ApplicationDefinition,
  type DefinedApplication,
  defineApplication,
} from './applications/define-application.ts';
export {
  type ApplicationWorkload,
  defineWorkload,
  type Sample,
  type StateInvariant,
  type WorkloadDefinition,
} from './applications/define-workload.ts';
export { kv } from './applications/key-value-store/application.ts';
export { type KeyValueStore, openKeyValueStore } from './applications/key-value-store/client.ts';
export { type LockHolder, lockService } from './applications/locks/application.ts';
export {
  type HeldLock,
  type Lock,
  type LockOptions,
  type Locks,
  openLocks,
} from './applications/locks/client.ts';
export type { ReadableTypedState, TypedState } from './applications/typed-state.ts';
export type { Client } from './client/client.ts';
export type { ClientOptions, ExecuteOptions, QueryOptions } from './client/client-options.ts';
export type { EventualClient } from './client/eventual/eventual-client.ts';
export type { StoreValue } from './client/eventual/steps.ts';
export { AbortedError } from './client/transactions/aborted-error.ts';
export type {
  AbortReason,
  Transaction,
  TransactionOptions,
} from './client/transactions/transaction.ts';
export type { TransactionClient } from './client/transactions/transaction-client.ts';
export type { Watch, WatchEvent, WatchOptions } from './client/watches/watch-events.ts';
export type { BackupDescription } from './cluster/backup/backup-file.ts';
export type { RestoredBackup, RestoreOptions } from './cluster/backup/restore-backup.ts';
export type { Cluster } from './cluster/cluster.ts';
export type {
  ApplicationVersionStatus,
  ChangeStatus,
  ClusterStatus,
  NodeStatus,
} from './cluster/cluster-status.ts';
export type { ConnectClusterOptions } from './cluster/connect-cluster.ts';
export type { CreateClusterOptions, CreateEventualClusterOptions } from './cluster/create-cluster.ts';
export type {
  EventualClientOptions,
  EventualCluster,
  EventualClusterStatus,
  EventualNodeStatus,
} from './cluster/eventual/eventual-cluster.ts';
export type { JoinClusterOptions } from './cluster/join-cluster.ts';
export type { LinkEndpoint, LinkOptions } from './cluster/link-controls.ts';
export { type NatsOptions, nats } from './cluster/network/nats.ts';
export type { NetworkOptions } from './cluster/network/network-options.ts';
export type {
  ClusterEvents,
  NodeGroupOptions,
} from './cluster/node-group.ts';
export type { ConnectProgramOptions } from './cluster/programs/connect-program.ts';
export type { JoinProgramOptions } from './cluster/programs/join-program.ts';
export type {
  ProgramCluster,
  ProgramNodeStatus,
  ProgramStatus,
  RequestOptions,
} from './cluster/programs/program-cluster.ts';
export { type StartProgramOptions, startProgram } from './cluster/programs/start-program.ts';
export type { ProtocolName } from './cluster/protocols.ts';
export type {
  TransactionCluster,
  TransactionMessageType,
} from './cluster/transactions/transaction-cluster.ts';
export type { CreateTransactionClusterOptions } from './cluster/transactions/transaction-options.ts';
export type {
  TransactionClusterStatus,
  TransactionNodeStatus,
} from './cluster/transactions/transaction-status.ts';
export { PostgresError } from './durable/backends/postgres/errors.ts';
export type { PostgresOptions } from './durable/backends/postgres/options.ts';
export type {
  PostgresActorSystem,
  PostgresActorSystemStatus,
  ProcessStatus,
} from './durable/backends/postgres/postgres-actor-system.ts';
export type {
  RestoredPostgresBackup,
  RestorePostgresOptions,
} from './durable/backends/postgres/stored/restore.ts';
export type {
  ReplicatedActorSystem,
  ReplicatedActorSystemStatus,
} from './durable/backends/replicated/replicated-backend.ts';
export type {
  ReplicateMemberOptions,
  ReplicateOptions,
} from './durable/backends/replicated/start-replicated.ts';
export {
  ActorEndedError,
  ActorFailedError,
  CancelledError,
  CannotRetryError,
  type DataIssue,
  DeadLetterError,
  EventDroppedError,
  EventsGoneError,
  IdempotencyConflictError,
  InvalidDataError,
  MailboxFullError,
  NoSuchActorError,
  StateUnknownError,
} from './durable/client/errors.ts';
export type {
  ActorRequestOptions,
  ApplicationTransaction,
  SendOptions,
  SnapshotObserver,
  SnapshotOptions,
  SqlTransaction,
  StartOptions,
  WaitOptions,
} from './durable/client/types.ts';
export type {
  ConnectActorSystemOptions,
  ConnectPostgresActorSystemOptions,
} from './durable/connect-actor-system.ts';
export {
  type CreateActorSystemOptions,
  type CreatePostgresActorSystemOptions,
  type CreateReplicatedActorSystemOptions,
  createActorSystem,
} from './durable/create-actor-system.ts';
export type { Codec, Codecs } from './durable/data/codec/data-codec.ts';
export { GuardUnavailableError } from './durable/executor/module/errors.ts';
export type { Inspect, InspectionObserver } from './durable/inspection/observer.ts';
export type {
  ConfigOf,
  Implementations,
  Provide,
  ProvideContext,
  Provided,
} from './durable/logic/provide.ts';
export type { ExecutorStatus } from './durable/messages/client-messages.ts';
export type { DeadLetterReason } from './durable/messages/dead-letters.ts';
export type { QueueWorker } from './durable/messages/queues.ts';
export type {
  ActorMetrics,
  ListenMetricsOptions,
  MetricsRegistry,
  RegisterMetricsOptions,
} from './durable/monitoring/types.ts';
export { type MachineActors, type OpenActorsOptions, openActors } from './durable/open-actors.ts';
export type { DeleteOptions } from './durable/operating/remove.ts';
export { IndexNotReadyError } from './durable/operating/searches.ts';
export type {
  ActorCounts,
  ActorDescription,
  ActorFilter,
  ActorOperations,
  ActorSummary,
  AttributeFilter,
  AwaitedActor,
  CancelCounts,
  DeadLetter,
  DeadLetterFilter,
  FilterOf,
  HistoryEntry,
  InvocationDescription,
  PauseAllOptions,
  PauseCounts,
  RecordedEvent,
  ResumeCounts,
  RetryActorOptions,
  RetryAllOptions,
  RetryCounts,
  StepDescription,
  TimelineStep,
  TimerDescription,
} from './durable/operating/types.ts';
export {
  type FromMachineOptions,
  fromMachine,
  type MachineApplication,
} from './durable/programs/from-machine.ts';
export type { QueueOperations, QueueReference } from './durable/queues/queue-reference.ts';
export type {
  EnqueueOptions,
  Job,
  JobFilter,
  QueueDescription,
  QueuedJob,
} from './durable/queues/types.ts';
export type { ActorReference } from './durable/references/actor-reference.ts';
export type { EventsOptions, StreamedEvent, StreamedFrom } from './durable/references/event-types.ts';
export { fromReference } from './durable/references/from-reference.ts';
export type { ScheduleReference } from './durable/references/schedule-reference.ts';
export type {
  ScheduleChanges,
  ScheduleDefinition,
  ScheduleDescription,
  ScheduledRun,
  ScheduleTimes,
} from './durable/schedules/types.ts';
export type { ProcessLimits } from './durable/settings.ts';
export type { ActorSystem } from './durable/system/actor-system.ts';
export type { ActorBackup, BackUpOptions, Backups } from './durable/system/back-up.ts';
export type { CloseOptions } from './durable/system/closing.ts';
export {
  BadBackupError,
  BadOptionError,
  ClosedError,
  DeferredBackupError,
  DependencyError,
  GivenUpError,
  NoBackupSourceError,
  NodeDownError,
  NoFollowerError,
  NoLeaderError,
  NoNewNodeError,
  NoQuorumError,
  OverloadedError,
  RefusedError,
  ResultForgottenError,
  SessionExpiredError,
  SilentApplicationError,
  StaysDownError,
  TextTooLargeError,
  TimeoutError,
  TransactionOpenError,
  TransferFailedError,
  type Unanswered,
  UnknownOutcomeError,
  UnknownTransactionError,
  UnreachableError,
  UnreadableTextError,
  UnsupportedError,
} from './errors.ts';
export {
  connectActorSystem,
  connectCluster,
  connectProgram,
  createCluster,
  joinCluster,
  joinProgram,
  restoreBackup,
} from './on-demand.ts';
export { EncryptionError, type EncryptionOptions } from './support/keyring.ts';
