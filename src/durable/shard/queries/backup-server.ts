import type { Received } from '../../../../actors/core/address.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import type { Journal, JournalView } from '../../../../actors/storage/journal.ts';
import { sizeMark } from '../../../../machines/shared/limits.ts';
import { readPage } from '../../data/backup-pages.ts';
import {
  BACKUP_STEP,
  type BackupRequest,
  type BackupResponse,
  type BackupResults,
  PAUSE_MS_MAX,
} from '../../messages/backup-messages.ts';
import type { ShardClock } from '../clock.ts';
import type { Senders } from '../delivery/senders.ts';
import { exchangesOf } from '../delivery/sessions.ts';
import type { Transaction } from '../storage/transaction.ts';

/** An unread snapshot is freed after this long, because it prevents disk pages from being reused. */
const IDLE_MS_MAX = 60_000;

interface BackupServerOptions {
  readonly nodes: readonly string[];
  /** Undefined if the backend makes no backups, or makes them without the shard. */
  readonly snapshot: Journal['snapshot'] | undefined;
  readonly senders: Pick<Senders, 'pauseForwards' | 'resumeForwards'>;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  /** Unique across all runs of the shard. */
  readonly nonce: string;
}

interface Snapshot {
  readonly view: JournalView & Disposable;
  readonly description: BackupResults['snapshot'];
  cancelExpiry?: Cancel;
}

/**
 * A shard's part in the backups of a durable system. While no shard applies the operations of another, snapshots
 * that are taken at different times form a consistent cut. The client verifies the cut, so a pause may end early.
 */
export class BackupServer {
  readonly #options: BackupServerOptions;
  /** The timers that end the pauses, by ticket. */
  readonly #pauses = new Map<string, Cancel>();
  readonly #snapshots = new Map<string, Snapshot>();
  #snapshotCount = 0;

  constructor(options: BackupServerOptions) {
    this.#options = options;
  }

  handle({ id, ticket, step: encoded, from }: Received<BackupRequest>): void {
    const step = BACKUP_STEP.decode(encoded);
    const respond = (result?: BackupResponse['result'], bytes = 0): void =>
      this.#options.transaction.send(from, {
        ...({ type: 'backupResponse', id, result } satisfies BackupResponse),
        ...sizeMark(bytes),
      });
    if (step.kind === 'pause') {
      respond(this.#pause(ticket));
    } else if (step.kind === 'snapshot') {
      respond((this.#snapshots.get(ticket) ?? this.#takeSnapshot(ticket)).description);
    } else if (step.kind === 'read') {
      const snapshot = this.#snapshots.get(ticket);
      const page =
        snapshot?.description.snapshot === step.snapshot ? readPage(snapshot.view, step.from) : undefined;
      if (page !== undefined) this.#renew(ticket, snapshot!);
      respond(page, page?.records.byteLength);
    } else {
      this.#resume(ticket);
      if (step.kind === 'release') this.#free(ticket);
      respond();
    }
  }

  /** Abandons all backups because the shard is closing. Senders repeat the operations that were held back. */
  close(): void {
    for (const cancel of this.#pauses.values()) cancel();
    for (const ticket of this.#snapshots.keys()) this.#free(ticket);
  }

  #pause(ticket: string): boolean {
    const { snapshot, senders, transaction, clock } = this.#options;
    if (snapshot === undefined) return false;
    // The response must not leave before the operations that were already applied are durable.
    transaction.require();
    if (this.#pauses.has(ticket)) return true;
    senders.pauseForwards();
    this.#pauses.set(
      ticket,
      clock.after(PAUSE_MS_MAX, () => this.#resume(ticket)),
    );
    return true;
  }

  #resume(ticket: string): void {
    this.#pauses.get(ticket)?.();
    if (this.#pauses.delete(ticket) && this.#pauses.size === 0) this.#options.senders.resumeForwards();
  }

  #takeSnapshot(ticket: string): Snapshot {
    const { nodes, nonce } = this.#options;
    const view = this.#options.snapshot!();
    const description = {
      snapshot: `${nonce}.${++this.#snapshotCount}`,
      exchanges: exchangesOf(view, nodes),
    };
    const snapshot = { view, description };
    this.#snapshots.set(ticket, snapshot);
    this.#renew(ticket, snapshot);
    return snapshot;
  }

  #renew(ticket: string, snapshot: Snapshot): void {
    snapshot.cancelExpiry?.();
    snapshot.cancelExpiry = this.#options.clock.after(IDLE_MS_MAX, () => this.#free(ticket));
  }

  #free(ticket: string): void {
    const snapshot = this.#snapshots.get(ticket);
    this.#snapshots.delete(ticket);
    snapshot?.cancelExpiry?.();
    snapshot?.view[Symbol.dispose]();
  }
}
