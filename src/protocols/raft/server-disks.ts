import { unpack } from '../../../actors/encoding/codec.ts';
import type { JournalKey } from '../../../actors/storage/journal.ts';
import type { Configuration, Member } from '../../../machines/raft/configuration.ts';
import type { Entry, Position } from '../../../machines/raft/log.ts';
import { callEach } from '../../tools/simulation/violation.ts';
import type { DiskListener } from '../../tools/simulation/watch/disk-watch.ts';

/** Receives the records that Raft servers write to disk. */
export interface ServerDiskListener {
  /** Called when a server stores its member name. */
  named?(disk: string, member: Member): void;
  /** Called when a server stores its term and its vote in that term. */
  voted?(disk: string, term: number, votedFor: string | undefined): void;
  stored?(disk: string, index: number, entry: Entry): void;
  removed?(disk: string, index: number): void;
  /**
   * Called when a server stores a log base. The log starts after `base`; earlier entries may still be on
   * disk, but are ignored.
   */
  based?(disk: string, base: Position): void;
}

type StoredEntry = [index: number, term: number, configuration: Configuration | null, ...batch: Uint8Array[]];

/** Decodes server records as they are written to or removed from the disks. */
export class ServerDisks implements DiskListener {
  readonly #listeners: readonly ServerDiskListener[];

  constructor(listeners: readonly ServerDiskListener[]) {
    this.#listeners = listeners;
  }

  put(disk: string, [table, second]: JournalKey, value: Uint8Array): void {
    if (table === 'entry') {
      const [index, term, configuration, ...batch] = unpack(value) as StoredEntry;
      const entry: Entry = { term, batch, ...(configuration === null ? {} : { configuration }) };
      callEach(this.#listeners, (listener) => listener.stored?.(disk, index, entry));
    } else if (table === 'raft' && second === 'vote') {
      const [term, votedFor] = unpack(value) as [number, string | null];
      callEach(this.#listeners, (listener) => listener.voted?.(disk, term, votedFor ?? undefined));
    } else if (table === 'raft' && second === 'member') {
      const member = unpack(value) as Member | null;
      if (member !== null) callEach(this.#listeners, (listener) => listener.named?.(disk, member));
    } else if (table === 'raft' && second === 'base') {
      const [index, term] = unpack(value) as [number, number];
      callEach(this.#listeners, (listener) => listener.based?.(disk, { index, term }));
    }
  }

  deleted(disk: string, [table]: JournalKey, value: Uint8Array): void {
    if (table !== 'entry') return;
    const [index] = unpack(value) as StoredEntry;
    callEach(this.#listeners, (listener) => listener.removed?.(disk, index));
  }
}
