import type { Address } from '../../../actors/core/address.ts';
import type { HistoryRecord } from './messages.ts';

type Of<Event extends HistoryRecord['event']> = Extract<HistoryRecord, { readonly event: Event }>;

/**
 * The state of a system after a sequence of records: its running nodes, its links and the states of its
 * actors.
 */
export class Situation {
  readonly #nodes = new Map<string, Of<'start' | 'crash'>>();
  readonly #actors = new Map<Address, Of<'state'>>();
  readonly #links = new Map<string, Of<'link' | 'degrade'>>();

  take(record: HistoryRecord): void {
    switch (record.event) {
      case 'start':
        this.#nodes.set(record.node, record);
        return;
      case 'crash':
        this.#nodes.set(record.node, record);
        for (const [actor, { node, outlivesNode }] of this.#actors)
          if (node === record.node && !outlivesNode) this.#actors.delete(actor);
        return;
      case 'member':
        if (!record.present) this.#nodes.delete(record.node);
        return;
      case 'state':
        if (record.after === null) this.#actors.delete(record.actor);
        else this.#actors.set(record.actor, record);
        return;
      case 'link':
      case 'degrade':
        this.#links.set(`${record.event} ${record.from} ${record.to}`, record);
    }
  }

  /** Returns records that reproduce this state, all with the time `atMs`. */
  toRecords(atMs: number): HistoryRecord[] {
    const actors = [...this.#actors.values()].map((record) => ({
      ...record,
      on: 'xstate.init',
      before: null,
    }));
    const all = [...this.#nodes.values(), ...actors, ...this.#links.values()];
    return all.map((record) => ({ ...record, atMs }));
  }
}
