import type { Random } from '../../../actors/core/world.ts';
import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import {
  countMax,
  flag,
  milliseconds,
  oneOf,
  optionsOf,
  type Rule,
  whole,
} from '../../../actors/support/options.ts';
import { PARTITIONS_RULE, type RetentionSettings } from '../../durable/settings.ts';
import { BadOptionError } from '../../errors.ts';
import { pick } from '../../tools/simulation/pick.ts';
import type { Limits } from './recorder/history.ts';

const MODES = ['durable', 'raft', 'paxos', 'postgres'] as const;
const NO_WORKLOADS = {
  addressing: false,
  retries: false,
  deploys: false,
  operator: false,
  retention: false,
  chains: false,
  restores: false,
};
/** With these settings, every call takes effect exactly once, so a workload can predict each snapshot. */
const PREDICTABLE = { mailboxMax: 10_000, restartsMax: 1000, backOffMs: 0, liveRestores: false };
/** Processing is slow in such a run, so a lease must be longer, and an actor must not be loaded for each call. */
const OVERLOAD = { growth: false, partitioned: false, leaseMs: 1500, idleMs: 10_000, inMemoryMax: 20_000 };
const LAGS_MS = [0, 2, 5, 15];
/** Short enough for idempotency keys to expire during a run. */
export const KEYS_MS = 6000;

/** The settings of an actor system experiment. */
export interface ActorExperimentSettings extends Limits {
  /**
   * With `durable`, each node is a shard. With `postgres`, which no seed draws, the nodes share the shards of a
   * simulated database. Otherwise, the nodes are replicas that use the named protocol.
   */
  readonly mode: (typeof MODES)[number];
  /** The number of executor threads per replica, or per node with `postgres`. */
  readonly threads: number;
  readonly idleMs: number;
  readonly inMemoryMax: number;
  /** Whether actors also start each other and send requests. */
  readonly addressing: boolean;
  /** Whether further actors call an unreliable service through `withRetry`. */
  readonly retries: boolean;
  /** Whether the nodes restart with later versions of a further machine. */
  readonly deploys: boolean;
  /** Whether further actors fail, and are listed and retried. */
  readonly operator: boolean;
  /**
   * Whether actors expire. The operator workload then runs alone, because the others read their actors at the end.
   */
  readonly retention: boolean;
  readonly doneMs: number;
  readonly failedMs: number;
  /** The length of each actor's history. */
  readonly eventsMax: number;
  /** Whether the executors of all replicas share the actors. Setting it, or `partitions`, rules out `durable`. */
  readonly partitioned: boolean;
  readonly partitions: number;
  /** Whether further actors wait for each other, fail one after the other, and are repaired. */
  readonly chains: boolean;
  /** Whether a backup is restored. That workload runs alone, because a restore would undo the calls of the others. */
  readonly restores: boolean;
  /**
   * Whether large actors are edited, receive requests and start many actors. No seed draws this workload. It runs alone,
   * and with `restores` it replaces the usual workload of that setting.
   */
  readonly growth: boolean;
  /** Whether further actors follow a cron schedule. No seed draws this workload, and it replaces the drawn ones. */
  readonly schedules: boolean;
  /** Whether functions wait in queues with a total and priorities. No seed draws this workload, and it runs alone. */
  readonly queues: boolean;
  /** Whether actors are paused and resumed. No seed draws this workload, and it runs alone. */
  readonly pauses: boolean;
  /** Whether actors are erased. No seed draws this workload, and it replaces the drawn ones. */
  readonly erasures: boolean;
  /** Whether actors stream events to readers. No seed draws this workload, and it runs alone. */
  readonly streams: boolean;
  /** Whether calls are repeated with idempotency keys. Like `growth`, it runs alone, and works with `restores`. */
  readonly keys: boolean;
  /** Whether actors are searched by attribute during deploys. No seed draws this workload, and it implies `deploys`. */
  readonly search: boolean;
  /**
   * Whether a process cannot commit, keeps dying or has a wrong clock, or an actor kills its process. No seed draws this
   * workload. It runs alone, and implies the mode `postgres`.
   */
  readonly fleet: boolean;
  /** Whether processing takes time, and far too many calls arrive. No seed draws this workload, and it runs alone. */
  readonly overload: boolean;
  /** The longest delay before an executor receives a frame. Only `growth` draws one, and partitions ignore it. */
  readonly lagMs: number;
  /** The number of shards. This and the following settings apply only to `postgres`. */
  readonly shards: number;
  readonly leaseMs: number;
  /** Whether the database notifies the members of parcels. If not, they poll. */
  readonly notifications: boolean;
  /** Whether the members and their clients keep running during a restore. */
  readonly liveRestores: boolean;
  /** Whether an operator turns the table of actors on and off during the faults. */
  readonly actorTable: boolean;
}

export function isReplicated(mode: ActorExperimentSettings['mode']): boolean {
  return mode === 'raft' || mode === 'paxos';
}

export const ACTOR_EXPERIMENT_RULE: Rule = optionsOf<ActorExperimentSettings>({
  mode: oneOf(MODES),
  threads: countMax(1),
  idleMs: milliseconds(0),
  inMemoryMax: countMax(1),
  mailboxMax: countMax(1),
  restartsMax: whole(0),
  backOffMs: milliseconds(0),
  addressing: flag,
  retries: flag,
  deploys: flag,
  operator: flag,
  retention: flag,
  doneMs: milliseconds(0),
  failedMs: milliseconds(0),
  eventsMax: whole(1, 10_000),
  partitioned: flag,
  partitions: PARTITIONS_RULE,
  chains: flag,
  restores: flag,
  growth: flag,
  keys: flag,
  schedules: flag,
  queues: flag,
  pauses: flag,
  erasures: flag,
  streams: flag,
  search: flag,
  fleet: flag,
  overload: flag,
  lagMs: milliseconds(0, 15),
  shards: whole(1, 64),
  leaseMs: milliseconds(100, 5000),
  notifications: flag,
  liveRestores: flag,
  actorTable: flag,
});

/**
 * Draws random settings. The limits are often small enough for a short run to reach them.
 * @param later The source for new settings, so that a seed keeps its earlier ones.
 */
function drawSettings(random: Random, later: Random): ActorExperimentSettings {
  const sometimes = (probability: number, small: number, large: number): number =>
    random.next() < probability ? small : large;
  return {
    mode: random.next() < 0.5 ? 'durable' : random.next() < 0.5 ? 'raft' : 'paxos',
    threads: random.integer(1, 3),
    idleMs: sometimes(0.7, random.integer(1, 60), 10_000),
    inMemoryMax: sometimes(0.5, random.integer(1, 2), 20_000),
    mailboxMax: sometimes(0.4, random.integer(1, 5), 10_000),
    restartsMax: sometimes(0.65, random.integer(1, 4), 0),
    backOffMs: random.integer(1, 80),
    addressing: random.next() < 0.5,
    retries: random.next() < 0.5,
    deploys: random.next() < 1 / 3,
    operator: random.next() < 1 / 3,
    retention: random.next() < 0.1,
    doneMs: random.integer(0, 1000),
    failedMs: random.integer(100, 1000),
    eventsMax: sometimes(0.7, random.integer(1, 20), 50),
    partitioned: random.next() < 0.25,
    partitions: sometimes(0.3, random.integer(1, 4), random.integer(5, 32)),
    chains: later.next() < 0.4,
    restores: later.next() < 0.15,
    growth: false,
    keys: false,
    schedules: false,
    queues: false,
    pauses: false,
    erasures: false,
    streams: false,
    search: false,
    fleet: false,
    overload: false,
    lagMs: 0,
    shards: later.integer(1, 4),
    leaseMs: later.integer(300, 700),
    notifications: later.next() < 0.8,
    liveRestores: false,
    actorTable: false,
  };
}

/** A run on PostgreSQL has more nodes and a workload of its own, so it has at most one of the optional workloads. */
function postgresFrom(drawn: ActorExperimentSettings, random: Random): ActorExperimentSettings {
  const workload = random.integer(0, 11);
  return {
    ...drawn,
    threads: random.next() < 0.8 ? 1 : 2,
    addressing: workload === 0,
    retries: workload === 1,
    deploys: workload === 2 || workload === 3,
    operator: workload === 4,
    retention: workload === 4 && random.next() < 0.3,
    chains: workload === 5,
    liveRestores: random.next() < 0.6,
  };
}

/** A partitioned run has more nodes and lasts longer, so it has at most one of the optional workloads. */
function partitionedFrom(drawn: ActorExperimentSettings, random: Random): ActorExperimentSettings {
  const workload = random.integer(0, 39);
  return {
    ...drawn,
    mode: random.next() < 0.6 ? 'raft' : 'paxos',
    threads: random.next() < 0.6 ? 1 : drawn.threads,
    addressing: workload === 0,
    retries: workload === 1,
    deploys: workload === 2 || workload === 4,
    operator: workload === 3,
    retention: workload === 3 && drawn.retention,
    chains: workload === 5,
    restores: false,
  };
}

/** Draws the settings that are not given. A drawn `retention` or `restores` does not override a given workload. */
export function settingsOf(seed: number, given: Partial<ActorExperimentSettings>): ActorExperimentSettings {
  const random = derivedRandom(seed, 'settings');
  const drawn = drawSettings(random, derivedRandom(seed, 'later settings'));
  if (given.fleet)
    return { ...drawn, ...given, ...NO_WORKLOADS, ...PREDICTABLE, mode: 'postgres', partitioned: false };
  const partitioned = isPartitioned(drawn, given);
  const adapt = partitioned ? partitionedFrom : given.mode === 'postgres' ? postgresFrom : undefined;
  const settings = { ...(adapt?.(drawn, random) ?? drawn), ...given, partitioned };
  return withExclusiveWorkload(settings, given, random) ?? withCompatibleWorkloads(settings, given);
}

/** @throws BadOptionError if partitions are requested with a setting that rules them out. */
function isPartitioned(drawn: ActorExperimentSettings, given: Partial<ActorExperimentSettings>): boolean {
  const isRequested = given.partitioned ?? (given.partitions === undefined ? undefined : true);
  if (isRequested && !isReplicated(given.mode ?? 'raft'))
    throw new BadOptionError('settings.mode', given.mode, "'raft' or 'paxos' for a run with partitions");
  // A restored log repeats the epochs by which the checks of partitions identify leases.
  if (isRequested && given.restores)
    throw new BadOptionError('settings.restores', given.restores, 'false for a run with partitions');
  return isRequested ?? (drawn.partitioned && !given.restores && isReplicated(given.mode ?? drawn.mode));
}

/** Returns the settings for a workload that runs only on request and replaces the drawn ones, if one is requested. */
function withExclusiveWorkload(
  settings: ActorExperimentSettings,
  given: Partial<ActorExperimentSettings>,
  random: Random,
): ActorExperimentSettings | undefined {
  if (settings.overload) return { ...settings, ...NO_WORKLOADS, ...PREDICTABLE, ...OVERLOAD };
  if (settings.streams || settings.schedules || settings.queues || settings.erasures)
    return { ...settings, ...NO_WORKLOADS, growth: false };
  if (settings.pauses)
    return { ...settings, ...NO_WORKLOADS, ...PREDICTABLE, backOffMs: settings.backOffMs, growth: false };
  if (settings.keys)
    return { ...settings, ...NO_WORKLOADS, ...PREDICTABLE, growth: false, restores: settings.restores };
  if (settings.search) return { ...settings, ...NO_WORKLOADS, growth: false, deploys: true };
  if (settings.growth) {
    const { lagMs = pick(random, LAGS_MS), restores = settings.restores } = given;
    return { ...settings, ...NO_WORKLOADS, ...PREDICTABLE, lagMs, restores };
  }
  return undefined;
}

/** Turns off the workloads that conflict with others. A given workload takes precedence over a drawn one. */
function withCompatibleWorkloads(
  settings: ActorExperimentSettings,
  given: Partial<ActorExperimentSettings>,
): ActorExperimentSettings {
  const hasChosen = given.addressing || given.retries || given.deploys || given.chains;
  if (given.restores ?? (settings.restores && !(hasChosen || given.operator || given.retention)))
    return { ...settings, ...NO_WORKLOADS, restores: true };
  if (given.retention ?? (settings.retention && !hasChosen && given.operator !== false))
    return { ...settings, ...NO_WORKLOADS, operator: true, retention: true };
  // The releases of a deploy do not have the machine of the chains.
  if (given.chains && given.deploys)
    throw new BadOptionError('settings.chains', given.chains, 'false for a run with deploys');
  const deploys = settings.deploys && !given.chains;
  return { ...settings, deploys, chains: settings.chains && !deploys, retention: false, restores: false };
}

export function retentionOf({ retention, doneMs, failedMs }: ActorExperimentSettings): RetentionSettings {
  return retention
    ? { doneMs, failedMs, keysMs: KEYS_MS }
    : { doneMs: Number.POSITIVE_INFINITY, failedMs: Number.POSITIVE_INFINITY, keysMs: KEYS_MS };
}
