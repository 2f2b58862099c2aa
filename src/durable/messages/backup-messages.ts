import type { JournalKey } from '../../../actors/storage/journal.ts';
import { type Encoded, type Format, PLAIN, variantsOf } from './format.ts';

/** A pause ends after this long, even if the client does not end it. */
export const PAUSE_MS_MAX = 3000;

/** The operation numbers that a shard has stored for its exchange with one other shard. */
export interface Exchange {
  /** The shard's outbox has the operations after `acknowledged`, up to `sent`. */
  readonly acknowledged: number;
  readonly sent: number;
  /** The last operation of the other shard that this shard has applied. */
  readonly applied: number;
}

/** A part of a shard's journal. */
export interface Page {
  /** An encoded array of keys and values. */
  readonly records: Uint8Array;
  /** The key at which the next page starts. Undefined if this is the last page. */
  readonly next: JournalKey | undefined;
}

/** The steps of a backup, in order. Each is idempotent. */
export type BackupStep =
  /** Stops applying the operations of other shards. */
  | { readonly kind: 'pause' }
  | { readonly kind: 'snapshot' }
  | { readonly kind: 'resume' }
  | { readonly kind: 'read'; readonly snapshot: string; readonly from: JournalKey | undefined }
  /** Ends the pause, if any, and frees the snapshot. */
  | { readonly kind: 'release' };

export const BACKUP_STEP: Format<BackupStep> = variantsOf<BackupStep>({
  pause: {},
  snapshot: {},
  resume: {},
  read: { snapshot: PLAIN, from: PLAIN },
  release: {},
});

export interface BackupResults {
  /** False if the shard has no journal of its own. */
  readonly pause: boolean;
  /** `snapshot` is unique across all runs of the shard. */
  readonly snapshot: { readonly snapshot: string; readonly exchanges: readonly Exchange[] };
  readonly resume: undefined;
  /** Undefined if the snapshot has expired, or the shard has restarted. */
  readonly read: Page | undefined;
  readonly release: undefined;
}

export type BackupRequest = {
  readonly type: 'backupRequest';
  readonly id: number;
  /** Identifies one attempt of one backup. */
  readonly ticket: string;
  readonly step: Encoded<BackupStep>;
};

export type BackupResponse = {
  readonly type: 'backupResponse';
  readonly id: number;
  readonly result: BackupResults[keyof BackupResults];
};
