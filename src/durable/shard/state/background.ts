import type { ShardClock } from '../clock.ts';
import type { Pace } from '../pace.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { Directory } from './directory.ts';

/** Background work that yields to wait for the shard's next turn. */
export type Work<Result = void> = Generator<void, Result, void>;

interface BackgroundOptions {
  readonly directory: Directory;
  readonly records: ActorRecords;
  readonly reads: Reads;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  readonly pace: Pace;
}

/** The steps with which background work goes through the stored actors. */
export class Background {
  readonly #options: BackgroundOptions;

  constructor(options: BackgroundOptions) {
    this.#options = options;
  }

  /** If the records of an actor must be loaded, those of the following actors share that load. */
  canFind(machine: string, ids: readonly string[], position: number): boolean {
    const { directory, reads, pace } = this.#options;
    if (directory.canFind([machine, ids[position]!])) return true;
    if (!reads.isLoading)
      for (const id of ids.slice(position + 1, position + pace())) directory.canFind([machine, id]);
    return false;
  }

  ids(table: string, machine: string, after: string | undefined, countMax: number): Work<string[]> {
    return this.read(() => this.#options.records.ids(table, machine, after, countMax), countMax + 1);
  }

  *read<Value>(read: () => Value, countMax: number): Work<Value> {
    while (!this.#options.reads.isReady(read, countMax)) yield;
    return read();
  }

  /** Keeps the work from outrunning the disk, which the writes of all other actors would then wait for. */
  *untilDurable(): Work {
    let isDurable = false;
    this.#options.transaction.afterDurable(() => {
      isDurable = true;
    });
    while (!isDurable) yield;
  }

  *nextTurn(): Work {
    this.#options.clock.requestTurn();
    yield;
  }
}
