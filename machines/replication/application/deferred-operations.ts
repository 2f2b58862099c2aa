import { pack } from '../../../actors/encoding/codec.ts';
import type { JournalView } from '../../../actors/storage/journal.ts';
import type { KeyClaim } from '../sessions/key-claim.ts';
import { DEFERRED, type DeferredRange } from '../state-records.ts';
import type { Version } from '../versions/application-versions.ts';
import { ApplicationStore } from './application-store.ts';
import type { SlotOrigin } from './operation-ambient.ts';

/*
 * A replica can meet an operation of an application that its node was started without. Skipping the operation would
 * lose a write, and waiting would stall the other applications. So the replica stores the operation, and replays it when
 * the node has the application. Applications share no data, so the delay does not change the outcome.
 */

/** Each record is read only once, so a large cache would not help. */
const CACHE_BYTES_MAX = 1024 * 1024;
/** Equal lengths make the order of the keys that of the numbers. */
const NUMBER_DIGITS = 16;

/**
 * The operation is encoded on its own, because it may be nested as deeply as a whole record. The version is the one that was
 * in force in the slot. It is undefined instead of null for an operation of a legacy session.
 */
type DeferredRecord = readonly [
  slot: number,
  operation: Uint8Array,
  version?: Version | undefined,
  claim?: KeyClaim | undefined,
  stamp?: SlotOrigin['stamp'],
  restoreFloor?: number,
];

/** The numbers of an application's records. `first` is always less than `end`. */
interface Queue {
  first: number;
  end: number;
}

/** The deferred operations of a replica, in one queue for each application. */
export class DeferredOperations {
  readonly #journal: JournalView;
  readonly #generation: number;
  readonly #queues: Map<string, Queue>;
  #store: ApplicationStore | undefined;

  constructor(journal: JournalView, generation: number, ranges: readonly DeferredRange[] = []) {
    this.#journal = journal;
    this.#generation = generation;
    this.#queues = new Map(ranges.map(([application, first, end]) => [application, { first, end }]));
  }

  /** The store of the records. Undefined until it is needed, which most replicas never do. */
  get store(): ApplicationStore | undefined {
    return this.#store;
  }

  /** The queues, for the header of the state. */
  get ranges(): DeferredRange[] {
    return Array.from(this.#queues, ([application, { first, end }]) => [application, first, end]);
  }

  add(
    application: string,
    { slot, stamp, restoreFloor }: SlotOrigin,
    operation: unknown,
    version: Version | undefined,
    claim?: KeyClaim,
  ): void {
    const queue = this.#queues.get(application) ?? { first: 0, end: 0 };
    this.#queues.set(application, queue);
    const record = pack([
      slot,
      pack(operation),
      version,
      claim,
      stamp,
      restoreFloor,
    ] satisfies DeferredRecord);
    this.#records.write(keyOf(application, queue.end++), record, record.byteLength);
  }

  /** Returns the slot of the application's oldest operation, if it has one. */
  firstSlot(application: string): number | undefined {
    return this.#first(application)?.[0];
  }

  /** Removes and returns the application's records of the slot that {@link firstSlot} returns. */
  take(application: string, slot: number): DeferredRecord[] {
    const queue = this.#queues.get(application)!;
    const operations: DeferredRecord[] = [];
    for (let record = this.#first(application); record?.[0] === slot; record = this.#first(application)) {
      operations.push(record);
      this.#records.delete(keyOf(application, queue.first++));
      if (queue.first === queue.end) this.#queues.delete(application);
    }
    return operations;
  }

  /** @throws TypeError if the record is missing. */
  #first(application: string): DeferredRecord | undefined {
    const queue = this.#queues.get(application);
    if (queue === undefined) return undefined;
    const record = this.#records.get(keyOf(application, queue.first));
    if (record === undefined)
      throw new TypeError(`the record of deferred operation ${queue.first} of "${application}" is missing`);
    return record as DeferredRecord;
  }

  get #records(): ApplicationStore {
    this.#store ??= new ApplicationStore(this.#journal, this.#generation, DEFERRED, CACHE_BYTES_MAX);
    return this.#store;
  }
}

function keyOf(application: string, number: number): string {
  return `${application} ${String(number).padStart(NUMBER_DIGITS, '0')}`;
}
