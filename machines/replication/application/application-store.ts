import { firstEntries, SHOWN } from '../../../actors/core/inspection/inspection.ts';
import {
  type Packable,
  payloadBytes,
  readPayload,
  writePayload,
} from '../../../actors/storage/cache/record-payload.ts';
import { checkedWrite, RecordStore } from '../../../actors/storage/cache/record-store.ts';
import type { JournalView } from '../../../actors/storage/journal.ts';
import { dataPrefix } from '../state-records.ts';
import type { ApplicationState, ReadableState } from './application.ts';
import { OperationState } from './operation-state.ts';

/** Stores the data of one application, with write-behind to disk. */
export class ApplicationStore implements Omit<ApplicationState, 'position' | 'restoreFloor' | 'elapsedMs'> {
  /** A read-only view for queries. */
  readonly reader: ReadableState;
  readonly operations = new OperationState(this);
  readonly records: RecordStore;

  constructor(journal: JournalView, generation: number, application: string, cacheBytesMax?: number) {
    this.records = new RecordStore(journal, dataPrefix(generation, application), cacheBytesMax);
    this.reader = { get: (key) => this.get(key), scan: (prefix, from) => this.scan(prefix, from) };
  }

  get [SHOWN](): unknown {
    return firstEntries(this.scan(''));
  }

  /** The approximate size of the changes that are not part of a transaction yet. */
  get dirtyBytes(): number {
    return this.records.dirtyBytes;
  }

  /** Set after a journal read fails. This is not an application error, so the node must stop. */
  get failure(): { readonly error: unknown } | undefined {
    return this.records.failure;
  }

  get(key: string): unknown {
    const record = this.records.find(key);
    if (record === undefined) return undefined;
    return readPayload(record.bytes, record.start, record.end);
  }

  put(key: string, value: unknown): void {
    const packed = checkedWrite(key, value);
    this.write(key, packed, payloadBytes(packed));
  }

  delete(key: string): void {
    this.put(key, undefined);
  }

  /** Writes a value that {@link checkedWrite} has encoded, of size `bytes`. A null value deletes the key. */
  write(key: string, value: Packable | null, bytes: number): void {
    const record = this.records.resize(key, bytes);
    if (value !== null) writePayload(value, record.bytes, record.start);
  }

  /** The current entries. The iterator is invalid after the next write. */
  scan(prefix: string, from = prefix): IterableIterator<readonly [key: string, value: unknown]> {
    return this.records.scan(prefix, from, readPayload);
  }
}
