import type { Program, ProgramContext } from '../../../../actors/core/program.ts';
import { HostedNode, type HostedNodeOptions } from '../../../../actors/hosts/hosted/hosted-node.ts';
import type { WorkerChannel } from '../../../../actors/hosts/hosted/worker-channels.ts';
import type { Arrivals } from '../../../../machines/shared/arrivals.ts';
import { fitsJournal } from '../../data/records.ts';
import { shardProgram } from '../../programs/shard-program.ts';
import type { ActorTable, Handover, Lending, ShardBackend } from '../../shard/backend.ts';
import type { TrialLocks } from '../../shard/probation/trial-locks.ts';
import type { ShardSettings } from '../../shard/settings.ts';
import type { View } from './database.ts';
import { type ConvertRows, ShardInbox } from './exchange/inbox.ts';
import type { ShardJournal } from './journal/shard-journal.ts';

export interface ShardRunOptions
  extends Pick<
    HostedNodeOptions,
    'nodes' | 'on' | 'run' | 'services' | 'send' | 'warn' | 'failed' | 'wake' | 'turnBegan'
  > {
  readonly journal: ShardJournal;
  readonly channel: WorkerChannel;
  readonly settings: ShardSettings;
  /** Requests a read of the shard's inbox. */
  readonly readInbox: () => void;
  readonly convertRows: ConvertRows | undefined;
  readonly probation: NonNullable<ShardBackend['probation']>;
  readonly leavesToSuccessor: (machine: string) => boolean;
  readonly countShardsHere: () => number;
  readonly arrivals: Arrivals;
  readonly process: NonNullable<ShardBackend['process']>;
  readonly lending: Lending;
  readonly handover: Pick<Handover, 'leaseMs' | 'rewoundRun' | 'mayDetach' | 'patienceMs'>;
}

/** One ownership of a shard, from its acquisition until it stops. */
export class ShardRun {
  readonly shard: number;
  readonly run: number;
  readonly journal: ShardJournal;
  readonly channel: WorkerChannel;
  readonly inbox: ShardInbox;
  readonly locks: TrialLocks;
  readonly lending: Lending;
  readonly node: HostedNode;
  readonly #actorTable: ActorTable = {
    epoch: undefined,
    isFilled: false,
    findRows: (keys, done) => this.journal.findRows(keys, done),
  };
  readonly #handover: Handover;
  /** By thread, the numbers of the attempts that outlive this run. */
  readonly detached: Map<number, number[]> = new Map();
  /** `settling` and `settled`: the member is closing, and the shard has running promises, or no longer has any. */
  state: 'serving' | 'settling' | 'settled' | 'handingOver' = 'serving';

  constructor({
    channel,
    settings,
    readInbox,
    convertRows,
    probation,
    leavesToSuccessor,
    countShardsHere,
    arrivals,
    process,
    handover,
    lending,
    ...options
  }: ShardRunOptions) {
    const { journal, run } = options;
    this.shard = journal.fence.shard;
    this.run = run;
    this.journal = journal;
    this.channel = channel;
    this.lending = lending;
    this.locks = probation.locks;
    this.inbox = new ShardInbox({
      shard: this.shard,
      clock: options.services.clock,
      timeMs: options.services.timeMs,
      countShardsHere,
      requestRead: readInbox,
      leavesToSuccessor,
      convertRows,
    });
    const noteDetached = (thread: number, number: number): void => {
      if (!this.detached.has(thread)) this.detached.set(thread, []);
      this.detached.get(thread)!.push(number);
    };
    this.#handover = { ...handover, noteDetached, abortAtMs: Number.POSITIVE_INFINITY };
    const program = (context: ProgramContext): Program =>
      shardProgram(context, settings, {
        isDurable: true,
        hasSuccessor: true,
        mayHaveUnindexedRuns: false,
        fitsKey: (key) => fitsJournal(key, false),
        startMs: run,
        noun: 'shard',
        probation,
        handover: this.#handover,
        lending,
        inbox: this.inbox,
        actorTable: this.#actorTable,
        leavesToSuccessor,
        countShardsHere,
        arrivals,
        process,
      });
    this.node = new HostedNode({ ...options, name: String(this.shard), program, workers: channel.workers });
  }

  quiesce(): void {
    this.#handover.onChange?.();
    if (this.state !== 'serving') return;
    this.state = 'settling';
    this.node.quiesce(() => {
      if (this.state === 'settling') this.state = 'settled';
    });
  }

  /** Makes the handover abort the remaining promises at this time at the latest. */
  hurry(abortAtMs: number): void {
    this.#handover.abortAtMs = Math.min(this.#handover.abortAtMs, abortAtMs);
    this.#handover.onChange?.();
  }

  get isHurried(): boolean {
    return Number.isFinite(this.#handover.abortAtMs);
  }

  noteActorTable(viewed: View['actorTable']): void {
    const table = this.#actorTable;
    table.isFilled = viewed?.filled.includes(this.shard) === true;
    if (table.epoch === viewed?.epoch) return;
    table.epoch = viewed?.epoch;
    table.onChange?.();
  }
}
