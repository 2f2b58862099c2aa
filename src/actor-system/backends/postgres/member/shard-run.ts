import type { Program, ProgramContext } from '../../../../../actors/core/program.ts';
import { HostedNode, type HostedNodeOptions } from '../../../../../actors/hosts/hosted/hosted-node.ts';
import type { WorkerChannel } from '../../../../../actors/hosts/hosted/worker-channels.ts';
import { shardProgram } from '../../../../../machines/actor-system/backends/shard-program.ts';
import { fitsJournal } from '../../../../../machines/actor-system/data/records.ts';
import type { StoredOperation } from '../../../../../machines/actor-system/shard/backend.ts';
import type { ShardSettings } from '../../../../../machines/actor-system/shard/settings.ts';
import type { InboxRow } from '../database.ts';
import type { InboxReader } from './exchange.ts';
import { storedOperationOf } from './inbox.ts';
import type { ShardJournal } from './shard-journal.ts';

export interface ShardRunOptions
  extends Pick<HostedNodeOptions, 'nodes' | 'on' | 'run' | 'services' | 'send' | 'warn' | 'failed' | 'wake'> {
  readonly journal: ShardJournal;
  readonly channel: WorkerChannel;
  readonly settings: ShardSettings;
  /** Called when the shard is ready for more rows of its inbox. */
  readonly readInbox: () => void;
}

/** One ownership of a shard, from its acquisition until it stops. */
export class ShardRun implements InboxReader {
  readonly shard: number;
  readonly run: number;
  readonly journal: ShardJournal;
  readonly channel: WorkerChannel;
  readonly node: HostedNode;
  isHandingOver = false;
  readonly #readInbox: () => void;
  #accept: ((operations: readonly StoredOperation[], deleted: () => void) => void) | undefined;
  #isDelivering = false;

  constructor({ channel, settings, readInbox, ...options }: ShardRunOptions) {
    const { journal, run } = options;
    this.shard = journal.fence.shard;
    this.run = run;
    this.journal = journal;
    this.channel = channel;
    this.#readInbox = readInbox;
    const program = (context: ProgramContext): Program =>
      shardProgram(context, settings, {
        isDurable: true,
        hasSuccessor: true,
        mayHaveUnindexedRuns: false,
        fitsKey: (key) => fitsJournal(key, false),
        startMs: run,
        noun: 'shard',
        listenToInbox: (accept) => {
          this.#accept = accept;
          readInbox();
        },
      });
    this.node = new HostedNode({ ...options, name: String(this.shard), program, workers: channel.workers });
  }

  /** Rows are read only after the earlier ones are durably deleted, so none is delivered twice. */
  get isReadyForInbox(): boolean {
    return this.#accept !== undefined && !this.#isDelivering;
  }

  deliver(rows: readonly InboxRow[]): void {
    this.#isDelivering = true;
    this.#accept!(rows.map(storedOperationOf), () => {
      this.#isDelivering = false;
      this.#readInbox();
    });
  }
}
