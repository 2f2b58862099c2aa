/* The options that shards, executors and callers share. CONTRIBUTING.md links to the steps for adding one. */

import { BadOptionError } from '../../actors/support/errors.ts';
import {
  checkOption,
  countMax,
  flag,
  milliseconds,
  oneOf,
  optionsOf,
  type Rule,
  type Rules,
  recordOf,
  required,
  whole,
  withDefaults,
} from '../../actors/support/options.ts';
import { isObjectLiteral } from '../../actors/support/realms.ts';

/** The restart policy for an actor whose machine throws. */
export interface Supervision {
  /**
   * The maximum number of consecutive restarts from the last snapshot before the actor fails permanently.
   * Defaults to 0.
   *
   * The count of restarts returns to zero at a time that depends on the cause of the failure:
   *
   * - The actor's initialization, a delay or an invocation: when the failed work has succeeded or was
   *   cancelled.
   * - An event from a caller or another actor: 10 s after the last restart.
   * - An event from a callback, or an uncaught error: 10 s after the last restart, if a macrostep has
   *   succeeded since that restart.
   */
  readonly restartsMax: number;
  /** The delay before the first restart. It doubles with each consecutive restart. Defaults to 100 ms. */
  readonly backOffMs: number;
}

/** What the history of each actor keeps. */
export interface HistorySettings {
  /**
   * The number of most recent events, up to 10,000. The value is stored with the actors, and stays in effect if you omit
   * it later. A new system keeps 50.
   */
  readonly eventsMax: number;
  /** Whether to keep whole events instead of only their types. Defaults to false, because events may hold secrets. */
  readonly payloads: boolean;
}

/** What each actor keeps of the events that it and its children emit. */
interface EmittedSettings {
  /** The number of most recent events, up to 100,000. */
  readonly eventsMax: number;
}

/**
 * How long actors are kept after they have ended, by default forever, and how long idempotency keys are kept.
 *
 * However short `doneMs` or `failedMs` is, Synod keeps an ended actor for at least 250 ms, so that `output()`
 * still finds a short job. In a test system, this minimum is 1 ms. The minimum does not block the actor's id:
 * once `doneMs` or `failedMs` has passed, a start with that id replaces the old actor.
 */
export interface RetentionSettings {
  /**
   * Removes an actor this long after it has reached a final state.
   *
   * The removal can be 500 ms late, or more under overload. A callee that has finished after a retry stays until each caller
   * that saw its failure has stored the result, has finished, or was deleted.
   */
  readonly doneMs: number;
  /** Removes an actor this long after it has failed permanently. */
  readonly failedMs: number;
  /**
   * Forgets the `idempotencyKey` of a call this long after its event was accepted. The value is stored with the
   * actors, and stays in effect if you omit it later. The default is 7 days, or 24 hours in a system without storage.
   *
   * The clock of the host that stores the actor measures this period. The period starts again if, at its end, a
   * request has no reply yet, or the event waits in the mailbox, in a durable function or for a retry. It also starts
   * again when the reply arrives, or the event leaves the mailbox, after more than a tenth of the period.
   */
  readonly keysMs: number;
  /** Replaces `doneMs` or `failedMs` for the machines with these export names. */
  readonly machines?: Readonly<Record<string, Partial<Pick<RetentionSettings, 'doneMs' | 'failedMs'>>>>;
}

/** The settings that also apply to a process that only calls actors. */
export interface CallerSettings {
  /**
   * Whether a value that cannot be stored unchanged is the error `SYNOD_DATA_LOSS`. Defaults to true. With false,
   * Synod silently stores a plain copy, which lacks functions and private fields.
   */
  readonly strictData?: boolean;
}

/** The option `perProcess`: the limits that one process has chosen for itself, by the name of their queue. */
export type ProcessLimits = Readonly<Record<string, { readonly concurrencyMax: number } | undefined>>;

/** Settings that apply to actors in both local and replicated systems. */
export interface ActorSettings extends CallerSettings {
  /**
   * The restart policy for an actor whose machine throws. By default, the actor fails permanently without a
   * restart.
   */
  readonly supervision?: Partial<Supervision>;
  /**
   * Evicts a durable actor from memory after it has been idle for this long. Synod looks for idle actors at this
   * interval, so an eviction can take up to twice as long. Defaults to 10,000 ms.
   */
  readonly idleMs?: number;
  /**
   * Evicts idle durable actors early when a thread has more than this many in memory. On PostgreSQL, the number
   * applies to the whole process. Defaults to 20,000. See docs/actors/storage.md#memory.
   *
   * When a thread has more than 1% of this number in memory, Synod evicts the following actors within about a
   * second, without waiting for `idleMs`:
   *
   * - Actors that have ended or failed.
   * - Actors that were loaded only to fire a timer, or to deliver an event that was waiting in storage. Such an
   *   actor stays in memory if its next timer is due within `idleMs`.
   * - Actors that wait in a queue, beyond the first 5% of this number. Each evicted actor keeps a small entry
   *   in its queue.
   *
   * If the recipients of an actor's events do not all fit, the rest wait on disk until there is room. A call from the
   * application never waits for room. After every 10 s without room for a waiting actor, Synod doubles the limit.
   */
  readonly inMemoryMax?: number;
  /**
   * Rejects events from callers with `SYNOD_MAILBOX_FULL` while an actor has this many unprocessed events. Defaults
   * to 10,000.
   *
   * Events from other actors may exceed the limit. For a durable function, the limit also counts the events that it has
   * not yet received.
   */
  readonly mailboxMax?: number;
  /**
   * Fails an actor whose code blocks its thread for this long, and replaces the thread. Defaults to 30,000 ms.
   */
  readonly hungMs?: number;
  /**
   * How long closing waits for queued events, running promises and cleanups, after the drain of `drainMs`. Promises
   * are aborted after half of this time. Defaults to 2,000 ms.
   *
   * On PostgreSQL, ending the process's lease may take longer: up to a sixth of `leaseMs` or 1 s, whichever is more.
   */
  readonly closeGraceMs?: number;
  /**
   * What `actor.history()` keeps, or false to keep nothing. Each actor keeps its last `eventsMax` events, at first
   * 50 and at most 10,000. Without `payloads`, it keeps only their types and errors.
   */
  readonly history?: Partial<HistorySettings> | boolean;
  /**
   * Keeps each actor's last `eventsMax` emitted events, at most 100,000, for `actor.events()`. The value is stored
   * with the actors, and stays in effect if you omit the option later. `false` turns it off, and deletes an actor's stored
   * events when that actor next runs. A new system keeps none.
   */
  readonly emitted?: EmittedSettings | false;
  /** Removes finished and failed actors, and idempotency keys, after some time. By default, all actors are kept. */
  readonly retention?: Partial<RetentionSettings>;
  /**
   * This process's own limits, by the name of their queue. Each replaces the `perProcess` of the queue's declaration. If
   * `queue.set` also gives a number, the lower one applies. On PostgreSQL, 0 leaves the queue's jobs to other workers.
   *
   * Naming an unknown queue causes `SYNOD_BAD_OPTION`. So does a limit of 0, except on PostgreSQL. Workers that differ
   * only in this option count as running the same version of the code.
   */
  readonly perProcess?: ProcessLimits;
}

export interface ResolvedSettings extends Required<Omit<ActorSettings, 'emitted'>> {
  /** Undefined leaves the stored value in effect. */
  readonly emitted?: EmittedSettings | false;
  readonly supervision: Supervision;
  readonly history: WithStored<HistorySettings, 'eventsMax'> | false;
  readonly retention: WithStored<RetentionSettings, 'keysMs'>;
}

/** Makes a setting optional whose stored value applies if it is omitted. See `StoredLimits`. */
type WithStored<Settings, Name extends keyof Settings> = Omit<Settings, Name> & Partial<Pick<Settings, Name>>;

export const EMITTED_EVENTS_MAX = 100_000;

const HISTORY_OPTIONS = optionsOf<HistorySettings>({ eventsMax: whole(1, 10_000), payloads: flag });
const EMITTED_OPTIONS = optionsOf<EmittedSettings>({ eventsMax: required(whole(1, EMITTED_EVENTS_MAX)) });
const RETENTION_MS = milliseconds(0, Number.POSITIVE_INFINITY);

export const CALLER_RULES: Rules<CallerSettings> = { strictData: flag };

export const ACTOR_RULES: Rules<ActorSettings> = {
  ...CALLER_RULES,
  supervision: optionsOf<Supervision>({ restartsMax: whole(0), backOffMs: milliseconds(0) }),
  idleMs: milliseconds(0),
  inMemoryMax: countMax(1),
  mailboxMax: countMax(1),
  hungMs: milliseconds(1),
  closeGraceMs: milliseconds(0),
  history: {
    expected: `false, or ${HISTORY_OPTIONS.expected}`,
    accepts: (value) => flag.accepts(value) || HISTORY_OPTIONS.accepts(value),
    checkInside: (value, name) => flag.accepts(value) || HISTORY_OPTIONS.checkInside!(value, name),
  },
  emitted: {
    expected: `false, or ${EMITTED_OPTIONS.expected}`,
    accepts: (value) => value === false || EMITTED_OPTIONS.accepts(value),
    checkInside: (value, name) => flag.accepts(value) || EMITTED_OPTIONS.checkInside!(value, name),
  },
  perProcess: {
    ...recordOf(optionsOf({ concurrencyMax: required(countMax(0)) })),
    expected: 'a plain object',
    accepts: (value) => Object(value) === value && isObjectLiteral(value as object),
  },
  retention: optionsOf<RetentionSettings>({
    doneMs: RETENTION_MS,
    failedMs: RETENTION_MS,
    machines: recordOf(optionsOf({ doneMs: RETENTION_MS, failedMs: RETENTION_MS })),
    keysMs: milliseconds(1, Number.POSITIVE_INFINITY),
  }),
};

export const PARTITIONS_RULE: Rule = whole(1, 1024);

const SUPERVISION: Supervision = { restartsMax: 0, backOffMs: 100 };
const HISTORY: WithStored<HistorySettings, 'eventsMax'> = { payloads: false };
const RETENTION: ResolvedSettings['retention'] = {
  doneMs: Number.POSITIVE_INFINITY,
  failedMs: Number.POSITIVE_INFINITY,
};

/** @throws BadOptionError if `retention` names an unknown machine. The intended one might lose its actors too early. */
export function checkRetention({ retention }: ActorSettings, machines: readonly string[]): void {
  for (const name of Object.keys(retention?.machines ?? {}))
    checkOption(oneOf(machines), name, 'retention.machines');
}

/** Returns a retention that removes only the actors of these machines. */
export function retentionFor(
  machines: readonly string[],
  { doneMs, failedMs, machines: own, ...others }: Partial<RetentionSettings>,
): Partial<RetentionSettings> {
  const timesOf = (name: string): Partial<RetentionSettings> => ({
    doneMs: own?.[name]?.doneMs ?? doneMs ?? RETENTION.doneMs,
    failedMs: own?.[name]?.failedMs ?? failedMs ?? RETENTION.failedMs,
  });
  return { ...others, machines: Object.fromEntries(machines.map((name) => [name, timesOf(name)])) };
}

/**
 * @param hasBorrowers Whether other processes can run the jobs of this one.
 * @throws BadOptionError if `perProcess` names an unknown queue, or has a 0 under which jobs would never run.
 */
export function checkPerProcess(
  { perProcess = {} }: ActorSettings,
  queues: readonly (readonly [name: string, limits: unknown])[],
  hasBorrowers = false,
): void {
  const names = queues.map(([name]) => name);
  for (const [name, limits] of Object.entries(perProcess)) {
    if (!names.includes(name)) {
      const known = names.map((other) => `'${other}'`).join(', ') || 'it has none';
      throw new BadOptionError(
        'perProcess',
        name,
        `the name of a valid entry in the export \`queues\` (${known})`,
      );
    }
    if (limits?.concurrencyMax === 0 && !hasBorrowers)
      throw new BadOptionError(
        `perProcess.${name}.concurrencyMax`,
        0,
        "at least 1, because only workers on PostgreSQL run each other's jobs. To hold the jobs back, pause the queue",
      );
  }
}

/** Returns the settings of a caller with defaults applied. Unrelated options are dropped. */
export function callerSettings({ strictData = true }: CallerSettings): Required<CallerSettings> {
  return { strictData };
}

/** Returns the actor settings with defaults applied. Unrelated options are dropped. */
export function actorSettings({
  supervision,
  idleMs = 10_000,
  inMemoryMax = 20_000,
  mailboxMax = 10_000,
  hungMs = 30_000,
  closeGraceMs = 2000,
  history = true,
  emitted,
  retention,
  perProcess = {},
  ...others
}: ActorSettings): ResolvedSettings {
  return {
    ...callerSettings(others),
    supervision: withDefaults(SUPERVISION, supervision),
    idleMs,
    inMemoryMax,
    mailboxMax,
    hungMs,
    closeGraceMs,
    history: history !== false && withDefaults(HISTORY, history === true ? undefined : history),
    ...(emitted !== undefined && { emitted }),
    retention: withDefaults(RETENTION, retention),
    perProcess,
  };
}
