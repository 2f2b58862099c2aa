import type { Journal, JournalKey, JournalView, JournalWrite } from './journal.ts';

/** The base class of journals that wrap another one to change its commits. Forwards all reads. */
export abstract class ForwardingJournal implements Journal {
  protected readonly inner: Journal;

  constructor(inner: Journal) {
    this.inner = inner;
  }

  abstract commit(writes: readonly JournalWrite[], durable: () => void): void;

  get flushes(): number {
    return this.inner.flushes;
  }

  get settled(): JournalView {
    return this.inner.settled ?? this.inner;
  }

  get(key: JournalKey): Uint8Array | undefined {
    return this.inner.get(key);
  }

  range(prefix: JournalKey, from?: JournalKey, withDeletes?: boolean): ReturnType<Journal['range']> {
    return this.inner.range(prefix, from, withDeletes);
  }

  roomBytes(): number {
    return this.inner.roomBytes?.() ?? Number.POSITIVE_INFINITY;
  }

  snapshot(): JournalView & Disposable {
    return this.inner.snapshot();
  }
}
