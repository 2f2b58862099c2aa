import type { JournalKey, JournalView } from '../../../../actors/storage/journal.ts';
import { TABLES } from '../../data/records.ts';

const nameOf = (key: JournalKey): string => key.join('\0');

/**
 * Rejects each read that no probe of the same turn has announced. Otherwise, such a read would fail only on PostgreSQL,
 * and only if no earlier load happened to include the record. Tests and simulations turn this on for every backend.
 */
export class ReadCheck {
  readonly #isProbing: () => boolean;
  /** The records that probes have read, and the prefixes under which they have read some or all records. */
  readonly #keys = new Set<string>();
  readonly #begun = new Set<string>();
  readonly #whole = new Set<string>();

  constructor(isProbing: () => boolean) {
    this.#isProbing = isProbing;
  }

  watch(journal: JournalView): JournalView {
    return {
      get: (key) => {
        // `ActorRecords.settle` reads this record only to wait for the journal.
        if (key[0] !== TABLES.reported) this.#note(key, this.#keys);
        return journal.get(key);
      },
      range: (prefix, from) => this.#range(journal, prefix, from),
    };
  }

  endTurn(): void {
    for (const names of [this.#keys, this.#begun, this.#whole]) if (names.size > 0) names.clear();
  }

  *#range(
    journal: JournalView,
    prefix: JournalKey,
    from: JournalKey | undefined,
  ): ReturnType<JournalView['range']> {
    this.#note(prefix, this.#begun);
    for (const record of journal.range(prefix, from)) {
      this.#note(record[0], this.#keys);
      yield record;
    }
    if (this.#isProbing() && from === undefined) this.#whole.add(nameOf(prefix));
  }

  #note(key: JournalKey, names: Set<string>): void {
    if (this.#isProbing()) names.add(nameOf(key));
    else if (
      !names.has(nameOf(key)) &&
      !key.some((_, index) => this.#whole.has(nameOf(key.slice(0, index + 1))))
    )
      throw new Error(
        `the record ${JSON.stringify(key)} was read without a probe. See \`Reads\`, and \`needs\` in handlers`,
      );
  }
}
