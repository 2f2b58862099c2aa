import type { ProgramContext } from '../../../../actors/core/program.ts';
import type { NodeWorker } from '../../../../actors/core/worker.ts';
import type { SentReport } from '../../messages/executor-messages.ts';
import type { Activations } from '../activations/activations.ts';
import type { ShardBackend } from '../backend.ts';
import type { CallKeys } from '../delivery/call-keys.ts';
import type { Outbox } from '../delivery/outbox.ts';
import type { Deploys } from '../deploys/deploys.ts';
import type { ExecutorLink, ExecutorsListener } from '../executors/executors.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { PendingStarts } from '../queries/pending-starts.ts';
import type { Reports } from '../reports.ts';
import type { ShardSettings } from '../settings.ts';
import type { ShardJournal } from '../storage/reads.ts';
import type { Supervisor } from '../supervision/supervisor.ts';
import type { WakeUps } from '../timers/wake-ups.ts';

export interface ShardOptions
  extends Pick<
      ProgramContext,
      'node' | 'nodes' | 'clock' | 'random' | 'tracer' | 'workerPool' | 'raiseFormat'
    >,
    Required<Pick<ProgramContext, 'timeMs' | 'alarm'>> {
  readonly journal: ShardJournal;
  readonly backend: ShardBackend;
  readonly settings: ShardSettings;
  readonly workers: readonly NodeWorker[];
  /** Increases whenever the shard starts on executors that may have served an earlier run of it. Otherwise 0. */
  readonly run: number;
  /** Requests a turn that calls `Shard.runDeferred`. */
  readonly wake: () => void;
}

/** How the parts call back into their shard. */
export interface ShardListener extends ExecutorsListener {
  /** Called when the lease of an executor has ended. */
  readonly left: (link: ExecutorLink) => void;
  readonly sent: (report: SentReport) => void;
  readonly isServing: () => boolean;
}

/** The parts that an earlier subsystem calls back. It must not read them before they are assembled. */
export interface LaterParts {
  readonly activations: Activations;
  readonly runner: Runner;
  readonly supervisor: Supervisor;
  readonly reports: Reports;
  readonly deploys: Deploys;
  readonly keys: CallKeys;
  readonly outbox: Outbox;
  readonly wakeUps: WakeUps;
  readonly pendingStarts: PendingStarts;
}

/** What every subsystem of a shard is assembled from. */
export interface Setup {
  readonly options: ShardOptions;
  readonly listener: ShardListener;
  readonly later: LaterParts;
}
