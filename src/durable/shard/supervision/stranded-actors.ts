import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { SynodError } from '../../../../actors/support/errors.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import { put, remove, TABLES, type Writes } from '../../data/records.ts';
import { ManyUnreadableError } from '../../logic/errors.ts';
import { describeThrown } from '../../logic/thrown.ts';
import { type ActorKey, idOf, machineOf } from '../../messages/addresses.ts';
import type { ShardClock } from '../clock.ts';
import type { Transaction } from '../storage/transaction.ts';

/** This many actors of each machine get a warning of their own. The others are only counted. */
const NAMED_MAX = 10;
/** The delay before the first warning with a count. It doubles with each such warning. */
const SUMMARY_MS = 1000;
const SUMMARY_MS_MAX = 3_600_000;

interface Tally {
  count: number;
  summaryMs: number;
  isSummaryScheduled: boolean;
}

interface StrandedActorsOptions {
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  /** Unique across all runs of the shard. */
  readonly nonce: string;
  /** Names the shard in warnings. Undefined if the system has only one. */
  readonly place: string | undefined;
}

/**
 * Reports the actors that cannot be loaded, and marks them in the journal. A mark keeps this run of the shard
 * from reporting the actor again after an eviction, and makes the next run try the actor again.
 */
export class StrandedActors {
  readonly #options: StrandedActorsOptions;
  readonly #tallies = new Map<string, Tally>();
  /** The ids that this run has marked, by machine. */
  readonly #marked = new Map<string, Set<string>>();
  readonly #codec = new DataCodec(undefined, { isLenient: true });
  #writes: JournalWrite[] = [];

  constructor(options: StrandedActorsOptions) {
    this.#options = options;
  }

  countOf(machine: string): number {
    return this.#marked.get(machine)?.size ?? 0;
  }

  /** Handles an actor that has just turned out to be unreadable. */
  add(key: ActorKey, error: Uint8Array): void {
    const { transaction } = this.#options;
    if (this.#isMarked(key)) return;
    this.mark(key);
    const [machine] = key;
    const tally = this.#tallies.get(machine) ?? {
      count: 0,
      summaryMs: SUMMARY_MS,
      isSummaryScheduled: false,
    };
    this.#tallies.set(machine, tally);
    if (++tally.count > NAMED_MAX) this.#scheduleSummary(machine, tally);
    else
      transaction.warn(new SynodError('SYNOD_ACTOR_UNREADABLE', describeThrown(this.#codec.unpack(error))));
  }

  /** Marks an actor without a warning. This suits a failed actor, which processes no events in any case. */
  mark(key: ActorKey): void {
    const [machine, id] = key;
    this.#marked.set(machine, (this.#marked.get(machine) ?? new Set()).add(id));
    this.#write(put([TABLES.stranded, ...key], this.#options.nonce));
  }

  noteLoaded(key: ActorKey): void {
    if (this.#isMarked(key)) this.remove(key);
  }

  /** Removes the mark of an actor that has been loaded or no longer exists. */
  remove(key: ActorKey): void {
    this.#marked.get(machineOf(key))?.delete(idOf(key));
    this.#write(remove([TABLES.stranded, ...key]));
  }

  /** Keeps a later actor with the same id from inheriting a mark. Marks of earlier runs are checked at the start. */
  noteRemoved(key: ActorKey): void {
    if (this.#marked.has(machineOf(key))) this.remove(key);
  }

  collect(writes: Writes): void {
    if (this.#writes.length === 0) return;
    for (const write of this.#writes) writes?.push(write);
    this.#writes = [];
  }

  #isMarked(key: ActorKey): boolean {
    return this.#marked.get(machineOf(key))?.has(idOf(key)) === true;
  }

  #write(write: JournalWrite): void {
    this.#writes.push(write);
    this.#options.transaction.require();
  }

  #scheduleSummary(machine: string, tally: Tally): void {
    if (tally.isSummaryScheduled) return;
    tally.isSummaryScheduled = true;
    this.#options.clock.after(tally.summaryMs, () => {
      tally.isSummaryScheduled = false;
      tally.summaryMs = Math.min(2 * tally.summaryMs, SUMMARY_MS_MAX);
      this.#options.transaction.warn(new ManyUnreadableError(machine, tally.count, this.#options.place));
    });
  }
}
