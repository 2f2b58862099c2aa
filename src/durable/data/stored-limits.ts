import type { JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { withDefaults } from '../../../actors/support/options.ts';
import type { ResolvedSettings } from '../settings.ts';
import { put, readValue, TABLES } from './records.ts';

/**
 * The options that decide when a shard deletes data, and whose defaults are finite. The shard stores them, so that a
 * process that omits one deletes nothing early. `emitted` has its own record, because older data needs a special value.
 */
export interface StoredLimits {
  /** The option `retention.keysMs`. */
  readonly keysMs: number;
  /** The option `history.eventsMax`. */
  readonly historyMax: number;
}

type Settings = Pick<ResolvedSettings, 'history' | 'retention'>;

const DAY_MS = 86_400_000;
/** Providers redeliver a webhook for about three days. */
const DEFAULTS: StoredLimits = { keysMs: 7 * DAY_MS, historyMax: 50 };
/** A shard without storage rejects new keys beyond 1 GiB, which seven keys a second would reach in a week. */
const DEFAULTS_IN_MEMORY: StoredLimits = { ...DEFAULTS, keysMs: DAY_MS };
const NAMES = Object.keys(DEFAULTS) as readonly (keyof StoredLimits)[];

/** Returns the limits that are in effect: the given ones, or else the stored ones, or else the defaults. */
export function limitsOf(
  journal: JournalView,
  { history, retention }: Settings,
  isDurable: boolean,
): StoredLimits {
  const historyMax = history === false ? undefined : history.eventsMax;
  const given = { keysMs: retention.keysMs, historyMax } as Partial<StoredLimits>;
  return withDefaults(isDurable ? readLimits(journal) : DEFAULTS_IN_MEMORY, given);
}

/** Returns the writes with which a starting shard stores its limits. */
export function openLimits(journal: JournalView, settings: Settings): JournalWrite[] {
  return changeOf(readLimits(journal), limitsOf(journal, settings, true));
}

/** Returns the writes that give a restored shard the highest limits of the shards in its backup. */
export function restoreLimits(sources: readonly JournalView[]): JournalWrite[] {
  const stored = sources.map(readLimits);
  const highest = { ...DEFAULTS };
  for (const name of NAMES) highest[name] = Math.max(...stored.map((limits) => limits[name]));
  return changeOf(DEFAULTS, highest);
}

function readLimits(journal: JournalView): StoredLimits {
  return withDefaults(DEFAULTS, readValue<Partial<StoredLimits>>(journal.get([TABLES.limits])));
}

function changeOf(before: StoredLimits, after: StoredLimits): JournalWrite[] {
  return NAMES.every((name) => before[name] === after[name]) ? [] : [put([TABLES.limits], after)];
}
