import type { Writes } from '../data/records.ts';
import { assembleActivations } from './assembly/activations.ts';
import { assembleDelivery } from './assembly/delivery.ts';
import { assembleExecution } from './assembly/execution.ts';
import { assembleInbox } from './assembly/inbox.ts';
import { assembleLifecycle } from './assembly/lifecycle.ts';
import { assembleQueries } from './assembly/queries.ts';
import type { LaterParts, ShardListener, ShardOptions } from './assembly/setup.ts';
import { assembleState } from './assembly/state.ts';
import { assembleStorage } from './assembly/storage.ts';
import type { Deploys } from './deploys/deploys.ts';
import type { Executors } from './executors/executors.ts';
import { ClosingAttempts } from './queries/closing-attempts.ts';
import type { StoredMail } from './state/stored-mail.ts';
import type { Reads } from './storage/reads.ts';

/** The parts that have records in the journal. Replies follow the directory, to whose snapshots they refer. */
const STORES = [
  'senders',
  'entries',
  'directory',
  'index',
  'rows',
  'histories',
  'logs',
  'erasures',
  'repair',
  'replies',
  'notices',
  'outbox',
  'limiter',
  'remote',
  'starts',
  'interruptions',
  'machines',
  'stranded',
  'suspects',
  'keyRecords',
  'stored',
  'balancer',
] as const;

/**
 * Creates the parts of a shard. Each subsystem adds its parts to those of the earlier ones. The parts recover their
 * state from the journal, so `canRecover` must list every record that they read here.
 */
export function assemble(options: ShardOptions, reads: Reads, mail: StoredMail, listener: ShardListener) {
  const later: LaterParts = {
    get activations() {
      return withActivations.activations;
    },
    get runner() {
      return withLifecycle.runner;
    },
    get supervisor() {
      return withLifecycle.supervisor;
    },
    get reports() {
      return withLifecycle.reports;
    },
    get deploys() {
      return withLifecycle.deploys;
    },
    get keys() {
      return withDelivery.keys;
    },
    get outbox() {
      return withDelivery.outbox;
    },
    get wakeUps() {
      return withDelivery.wakeUps;
    },
    get pendingStarts() {
      return withQueries.pendingStarts;
    },
  };
  const setup = { options, listener, later };
  const withStorage = assembleStorage(setup, reads, mail);
  const withState = assembleState(setup, withStorage);
  const withExecution = assembleExecution(setup, withState);
  const withActivations = assembleActivations(setup, withExecution);
  const withLifecycle = assembleLifecycle(setup, withActivations);
  const { executors, deploys, remote, clock } = withLifecycle;
  if (options.workerPool === undefined) connectWorkers(options, executors, deploys);
  const withDelivery = assembleDelivery(setup, withLifecycle);
  const withQueries = assembleQueries(setup, withDelivery);
  const parts = assembleInbox(setup, withQueries);
  const stores: readonly ({ collect(writes: Writes): void } | undefined)[] = STORES.map(
    (name) => parts[name],
  );
  return { ...parts, stores, closingAttempts: new ClosingAttempts({ executors, remote, clock }) };
}

/** Gives each of the shard's own executors one partition. */
function connectWorkers(
  { workers, run, backend }: ShardOptions,
  executors: Executors,
  deploys: Deploys,
): void {
  for (const [number, worker] of workers.entries()) {
    const link = executors.connect(worker, run, backend.process?.id ?? '');
    executors.route(number, link);
    deploys.introduce(link);
  }
}
