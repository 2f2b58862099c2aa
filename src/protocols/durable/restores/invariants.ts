import type { ActorInvariant } from '../invariants/invariant.ts';
import type { Invocation } from './wallet-machine.ts';

/** One run of a promise, as the outside world has seen it. */
export interface PromiseRun {
  readonly invocation: Invocation;
  readonly key: string;
  readonly timeline: number;
}

/** What the invariants of the restore workload are checked against. */
export interface Timelines {
  /** The runs of all timelines. */
  readonly runs: readonly PromiseRun[];
  /** The purchases that were in progress in the backup while their wallet had entries in its mailbox. */
  readonly queuedBehind: ReadonlySet<string>;
  /** The purchases that were acknowledged before the backup began, or in the last timeline. */
  readonly kept: ReadonlySet<string>;
  /** The purchases that were made after the backup had ended, and before a restore. */
  readonly lost: ReadonlySet<string>;
  /** The purchases in the final logs of the wallets. */
  readonly logged: readonly string[];
  /** The wallets that have not become idle. */
  readonly busy: readonly string[];
  /** Whether the actors and their client have kept running during the restores. */
  readonly isLive: boolean;
}

function nameOf({ purchase, cause, timeline }: Invocation): string {
  return `the promise after the ${cause} of ${purchase.id}${timeline === undefined ? '' : ` in timeline ${timeline}`}`;
}

const aRestoreIssuesNoKeyTwice: ActorInvariant<Timelines> = {
  name: 'A restore issues no key twice',
  *violations({ runs, queuedBehind }) {
    // A timer that is in the backup's mailbox, or due before an entry in it, is the same transition in every timeline.
    const identityOf = ({ invocation: { purchase, cause }, invocation }: PromiseRun): string =>
      nameOf(cause === 'timer' && queuedBehind.has(purchase.id) ? { purchase, cause } : invocation);
    for (const [key, ofKey] of Map.groupBy(runs, ({ key }) => key)) {
      const names = new Set(ofKey.map(identityOf));
      if (names.size > 1) yield `${[...names].join(' and ')} share the key ${key}`;
    }
  },
};

const aRestoreKeepsKeysInFlight: ActorInvariant<Timelines> = {
  name: 'A restore keeps the keys in flight',
  *violations({ runs, isLive }) {
    // A running client may repeat an event that is not in the backup, which then starts a new invocation.
    if (isLive) return;
    for (const [name, ofName] of Map.groupBy(runs, ({ invocation }) => nameOf(invocation))) {
      const keys = new Set(ofName.map(({ key }) => key));
      if (keys.size > 1) yield `${name} ran with the keys ${[...keys].join(' and ')}`;
    }
  },
};

const aRestoreResumesTheBackup: ActorInvariant<Timelines> = {
  name: 'A restore resumes the backup',
  *violations({ kept, lost, logged, busy }) {
    for (const wallet of busy) yield `${wallet} has not finished its purchase`;
    for (const id of kept) if (!logged.includes(id)) yield `${id} was acknowledged, but is in no log`;
    for (const [id, { length }] of Map.groupBy(logged, String)) {
      if (length > 1) yield `${id} is in the log ${length} times`;
      if (lost.has(id)) yield `${id} was made after the backup, but has survived a restore`;
    }
  },
};

export const RESTORE_INVARIANTS: readonly ActorInvariant<Timelines>[] = [
  aRestoreIssuesNoKeyTwice,
  aRestoreKeepsKeysInFlight,
  aRestoreResumesTheBackup,
];
