import type { ProgramContext } from '../../../../actors/core/program.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import { UpgradePendingError } from '../../api/errors.ts';
import { neededLevelWrite, readNeededLevel } from '../../data/needed-level.ts';
import type { Writes } from '../../data/records.ts';
import { FEATURES, OPEN_LEVEL, STORED_FEATURES, type StoredFeature } from '../../messages/features.ts';
import type { ShardBackend } from '../backend.ts';
import type { ShardClock } from '../clock.ts';
import type { Transaction } from './transaction.ts';

/** How often a shard with waiting actors checks whether the processes of earlier releases have gone. */
const CHECK_MS = 1000;
const STORED = Object.keys(STORED_FEATURES) as StoredFeature[];

interface DataLevelOptions extends Pick<ShardBackend, 'supports'> {
  readonly journal: JournalView;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  readonly raiseFormat: ProgramContext['raiseFormat'];
  /** Loads the waiting actors again. */
  readonly resume: () => void;
}

/** Decides which {@link STORED_FEATURES} a shard's actors may use, and shuts out earlier releases once one has. */
export class DataLevel {
  readonly #options: DataLevelOptions;
  #needed: number;
  #hasRisen = false;
  readonly #awaited = new Set<StoredFeature>();

  constructor(options: DataLevelOptions) {
    this.#options = options;
    this.#needed = readNeededLevel(options.journal);
    // The data may have come from another kind of backend.
    if (this.#needed > OPEN_LEVEL) options.raiseFormat?.(this.#needed);
  }

  /** The features that must not be stored yet, because a process that would misread them may take the shard over. */
  get withheld(): StoredFeature[] {
    return STORED.filter((feature) => FEATURES[feature] > this.#needed && !this.#options.supports(feature));
  }

  /** Must be called before the commit of the first data that uses a feature. */
  noteUsed(feature: StoredFeature): void {
    if (FEATURES[feature] <= this.#needed) return;
    this.#needed = FEATURES[feature];
    this.#hasRisen = true;
    this.#options.raiseFormat?.(this.#needed);
  }

  /** Notes that an actor waits for a withheld feature. A new leader withholds it briefly, which needs no warning. */
  noteAwaited(feature: StoredFeature): void {
    if (this.#awaited.has(feature)) return;
    this.#awaited.add(feature);
    const { clock, transaction, resume } = this.#options;
    const check = (count: number): void => {
      if (this.withheld.includes(feature)) {
        if (count === 1) transaction.warn(new UpgradePendingError(STORED_FEATURES[feature]));
        clock.after(CHECK_MS, () => check(count + 1));
      } else {
        this.#awaited.delete(feature);
        // The actors are found by their marks in the journal.
        transaction.afterDurable(resume);
      }
    };
    check(0);
  }

  collect(writes: Writes): void {
    if (this.#hasRisen) writes?.push(neededLevelWrite(this.#needed));
    this.#hasRisen = false;
  }
}
