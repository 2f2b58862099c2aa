import { SynodError } from '../../../../actors/support/errors.ts';
import { OLDEST_PEER } from '../../messages/features.ts';

/** PostgreSQL cannot be reached, or has rejected a request. The code says which, and the message has the remedy. */
export class PostgresError extends SynodError {}

/** The code of a statement that the server has cancelled, usually because it took too long. */
export const STATEMENT_TIMEOUT = 'SYNOD_POSTGRES_TIMEOUT';

export const OLD_RELEASE_CAUSE: string = `a release of Synod before ${OLDEST_PEER.release} still uses the schema`;
export const OLD_RELEASE_REMEDY =
  'Nothing was changed. Stop all workers and clients of that release, and try again (docs/upgrading.md)';

/** Processes of a release that is too old are running on the schema. */
export class OldProcessError extends PostgresError {
  constructor(names: readonly string[]) {
    super('SYNOD_OLD_RELEASE', `${OLD_RELEASE_CAUSE}: ${names.join(', ')}. ${OLD_RELEASE_REMEDY}`);
  }
}

/** Warns that a start waits for the leases of old processes, which may have been killed. */
export class UpgradePendingError extends SynodError {
  constructor(names: readonly string[], remainingMs: number) {
    super(
      'SYNOD_UPGRADE_PENDING',
      `waiting up to ${Math.ceil(remainingMs / 1000)} s, because a release of Synod before ${OLDEST_PEER.release} still has a lease: ` +
        `${names.join(', ')}. The start continues when that lease expires, and fails if it is renewed`,
    );
  }
}

/** Warns that the clock of this process differs from that of the database. */
export class ClockSkewError extends SynodError {
  constructor(aheadMs: number) {
    super(
      'SYNOD_POSTGRES_CLOCK',
      `the clock of this process is ${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'} ` +
        "that of the database. Timers, schedules and retention follow the database's clock, but Date.now() in your " +
        'code does not. Synchronize the clocks, as with NTP',
    );
  }
}

/** Warns that the database has lost commits, as after a restore or a failover to an asynchronous standby. */
export class RewoundError extends SynodError {
  constructor() {
    super(
      'SYNOD_POSTGRES_REWOUND',
      'the database has gone back in time, so the actors continue from their earlier states, and calls that were ' +
        'acknowledged since then are lost. Unless it was restored on purpose, check that its standbys are synchronous',
    );
  }
}

/** A smaller backlog does not explain a lost lease. */
const BACKLOG_MIN = 1000;

/** Warns that this process has stopped its actors, because another may be taking them over. */
export class LeaseLostError extends SynodError {
  /**
   * @param busyMs For how long the shards have run since the last renewal.
   * @param backlog The number of calls and events that were waiting for them.
   */
  constructor(leaseMs: number, busyMs = 0, backlog = 0) {
    // A process that was suspended in the middle of a turn has also been busy.
    const advice =
      busyMs > leaseMs / 2 && backlog >= BACKLOG_MIN
        ? `It was busy for ${Math.round(busyMs)} ms with a backlog of ${backlog} calls and events: add processes or processor time, or increase leaseMs`
        : 'If the database was available, look for a stalled process or increase leaseMs';
    super(
      'SYNOD_LEASE_LOST',
      `this process has not renewed its lease within leaseMs (${leaseMs}), and has stopped its actors. They continue ` +
        `here or in another process. ${advice}`,
    );
  }
}

/** Warns that a shard has stopped because of a damaged record or a bug. The other shards continue. */
export class ShardFailedError extends SynodError {
  constructor(shard: number, cause: unknown) {
    super(
      'SYNOD_SHARD_FAILED',
      `shard ${shard} has stopped and will be loaded again: ${(cause as Error | undefined)?.message ?? cause}. ` +
        "If this repeats and nothing else writes to Synod's tables, report it as a bug",
      { cause },
    );
  }
}

/** Warns that several runs of a shard in a row have ended at their start, or that none can begin. */
export class ShardDownError extends SynodError {
  constructor(shard: number, cause: unknown) {
    super(
      'SYNOD_SHARD_DOWN',
      `shard ${shard} keeps failing to start in this process, so its actors and the queues that need it are waiting: ` +
        `${(cause as Error | undefined)?.message ?? cause}. Check that nothing else changes or locks ` +
        "Synod's tables, and restore any damaged record. The process keeps trying",
      { cause },
    );
  }
}
