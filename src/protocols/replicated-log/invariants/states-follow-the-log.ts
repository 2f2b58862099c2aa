import { pack } from '../../../../actors/encoding/codec.ts';
import { checksumOf } from '../../../../actors/hosts/simulated/seed.ts';
import { type MemoryDisk, MemoryJournal, viewOfRecords } from '../../../../actors/storage/memory-journal.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import type { Batch } from '../../../../machines/replication/sessions/batch.ts';
import { decodeHeader, HEADER_KEY } from '../../../../machines/replication/state-records.ts';
import { difference, Violation } from '../../../tools/simulation/violation.ts';
import { recordsOf } from './equal-states.ts';

/**
 * A state that a replica has loaded from its store, in memory and on disk, equals the result of applying the log up to
 * its index. The comparison is with a model that never crashes and never installs a snapshot.
 */
export class StatesFollowTheLog {
  readonly #applications: readonly Application[];
  /** The batch last applied in each slot. A crash may undo it, but not once a store includes the slot. */
  readonly #batches = new Map<number, Batch>();
  #model: { readonly state: ReplicatedState; readonly journal: MemoryJournal } | undefined;

  constructor(applications: readonly Application[]) {
    this.#applications = applications;
  }

  applied(slot: number, batch: Batch): void {
    this.#batches.set(slot, batch);
  }

  /** Call this after a restore, because the slots after the copy get other batches. */
  discardModel(): void {
    this.#model = undefined;
  }

  /** @param occasion When the state was loaded, such as `after a restart`. */
  check(node: string, occasion: string, state: ReplicatedState, disk: MemoryDisk): void {
    const model = this.#modelAt(state.applied);
    const compare = (where: string, actual: string, expected: string) => {
      if (actual === expected) return;
      throw new Violation(
        'states follow the log',
        `${occasion}, the state of ${node} ${where} is not that of the first ${state.applied} slots:\n${difference(actual, expected)}`,
      );
    };
    compare('on disk', storedOn(disk), storedOn(model.journal.disk));
    compare('in memory', this.#readFrom(state), this.#readFrom(model.state));
  }

  #modelAt(slot: number): { readonly state: ReplicatedState; readonly journal: MemoryJournal } {
    if (this.#model === undefined || this.#model.state.applied > slot) {
      const journal = new MemoryJournal();
      this.#model = { journal, state: new ReplicatedState(journal, this.#applications) };
    }
    const { state, journal } = this.#model;
    while (state.applied < slot) state.apply(state.applied + 1, this.#batches.get(state.applied + 1)!);
    const writes = state.takeDirty();
    if (writes !== undefined) journal.commit(writes, () => state.persisted());
    return this.#model;
  }

  #readFrom(state: ReplicatedState): string {
    return JSON.stringify(
      this.#applications.map(({ name }) => [
        name,
        state.version(name),
        Array.from(state.reader(name).scan(''), ([key, value]) => [key, checksumOf(pack(value))]),
      ]),
    );
  }
}

function storedOn(disk: MemoryDisk): string {
  const header = viewOfRecords(disk.records).get(HEADER_KEY);
  return JSON.stringify(header === undefined ? {} : recordsOf(disk, decodeHeader(header).generation));
}
