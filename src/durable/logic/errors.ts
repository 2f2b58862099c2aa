import type { WorkerEnd } from '../../../actors/core/worker.ts';
import { isSynodError, SynodError } from '../../../actors/support/errors.ts';
import { describeValue } from '../../../actors/support/wording.ts';
import { NewerVersionError } from '../messages/versions.ts';
import { describeFailure, describeThrown, redact } from './thrown.ts';

interface Saved {
  readonly snapshot: unknown;
  readonly version: string | undefined;
}

/**
 * An actor's stored snapshot is incompatible with the current version of its machine. The stored snapshot is
 * left unchanged.
 */
export class UnreadableActorError extends SynodError {
  constructor(actor: string, { snapshot, version }: Saved, now: string | undefined, cause: unknown) {
    const state = JSON.stringify((snapshot as { readonly value?: unknown } | undefined)?.value);
    const saved = `was saved in state ${state} by ${version === undefined ? 'a machine without a version' : `version ${version} of its machine`}`;
    let problem: string;
    if (isIndependentOfState(cause, snapshot)) {
      problem = `cannot be loaded: ${cause.message}`;
    } else if (cause instanceof NewerVersionError || cause instanceof NotExportedError) {
      problem = `${saved}, but ${cause.message} (docs/actors/versioning.md)`;
    } else {
      const code = now === undefined ? 'the current code' : `version ${now}`;
      problem = `${saved}, and ${code} cannot continue from there${explain(cause)}`;
    }
    super('SYNOD_ACTOR_UNREADABLE', `${actor} ${problem}; the stored data is unchanged`, { cause });
  }
}

function explain(cause: unknown): string {
  if (isSynodError(cause) && cause.code === 'SYNOD_STEPS_CHANGED') return `: ${cause.message}`;
  return cause instanceof UnsafeEditError
    ? `: ${cause.message} (docs/actors/versioning.md)`
    : ` (${describeThrown(cause)}). Export a migration for it (docs/actors/versioning.md), or restore the previous machine`;
}

/** The reason why an actor is unreadable if an edit to its machine has a specific remedy, which the message names. */
export class UnsafeEditError extends Error {}

/** The reason why an actor is unreadable if the records of its snapshot do not fit together. */
export class IncompleteSnapshotError extends Error {
  constructor() {
    super('a record of its snapshot is missing or corrupt. Restore a backup, or delete the actor');
  }
}

/** The reason why an actor is unreadable if its machine is missing. */
export class NotExportedError extends Error {
  constructor(machine: string) {
    super(`the module exports no machine '${machine}'. Export a machine under that name`);
  }
}

/** Warns that more actors of a machine are unreadable than have been reported one by one. */
export class ManyUnreadableError extends SynodError {
  constructor(machine: string, count: number, place: string | undefined) {
    super(
      'SYNOD_ACTOR_UNREADABLE',
      `${describeActors(machine, count, place)} could not be loaded so far; their data is unchanged. ` +
        '`synod actors check` lists the causes (docs/actors/versioning.md)',
    );
  }
}

/** Warns that a data folder has actors of a machine that the machines module does not export. */
export class MachineMissingError extends SynodError {
  constructor(machine: string, count: number, place: string | undefined) {
    super(
      'SYNOD_MACHINE_MISSING',
      `${describeActors(machine, count, place)} cannot run, because the machines module no longer exports that name. ` +
        `No data is lost. Export the machine again, or after a rename add \`export { newName as ${machine} }\` (docs/actors/versioning.md)`,
    );
  }
}

/** Warns that an executor gets no partitions, because its machines are not those of the leader. */
export class MachinesDifferError extends SynodError {
  constructor(node: string, machines: readonly string[]) {
    super(
      'SYNOD_MACHINES_DIFFER',
      `node ${node} runs no actors, because these machines differ from those of the leader: ${machines.join(', ')}. ` +
        'This is expected during a rolling deploy. Otherwise, give all nodes the same build, and the same delays from `provide` (docs/actors/versioning.md)',
    );
  }
}

function describeActors(machine: string, count: number, place: string | undefined): string {
  const where = place === undefined ? '' : ` on ${place}`;
  return `${count} ${count === 1 ? 'actor' : 'actors'} of the machine '${machine}'${where}`;
}

/** How code has ended its thread, or with `killed`, its whole process. */
export type Symptom = WorkerEnd['reason'] | 'killed';

const SYMPTOMS: Readonly<Record<Symptom, { readonly what: string; readonly remedy: string }>> = {
  hung: {
    what: 'blocked its thread for longer than hungMs',
    remedy: 'Look for an endless loop, or raise hungMs',
  },
  exited: { what: 'terminated its thread', remedy: 'Look for a call to process.exit' },
  outOfMemory: {
    what: 'ran out of memory',
    remedy: 'Look for data that grows without bound, raise memoryMbMax, or lower inMemoryMax',
  },
  killed: {
    what: 'killed its process repeatedly',
    remedy: 'Look for a crash in a native addon or for excessive memory use, and then retry the actor',
  },
};

/** The reason why an actor is unreadable if loading it would probably end its thread. */
export class RefusedLoadError extends Error {
  constructor({ reason, isCulprit }: { readonly reason: WorkerEnd['reason']; readonly isCulprit: boolean }) {
    const { what, remedy } = SYMPTOMS[reason];
    const whose = isCulprit ? 'this actor' : 'several other actors of its machine';
    super(`a migration, a codec or other code ${what} while loading ${whose}. ${remedy}, and deploy again`);
  }
}

/** An actor's code hung its thread or crashed it repeatedly. The actor fails permanently with this error. */
export class PoisonousEventError extends SynodError {
  /**
   * @param event Describes the event that the actor was processing. Undefined for asynchronous code, such as
   * a promise.
   */
  constructor(actor: string, event: string | undefined, reason: Symptom) {
    const { what, remedy } = SYMPTOMS[reason];
    const elsewhere = `in ${reason === 'killed' ? 'its migration, a codec, its attributes, ' : ''}a promise or a callback`;
    const when = event === undefined ? elsewhere : `while processing ${event}`;
    super('SYNOD_POISONOUS_EVENT', `${actor} ${what} ${when}. ${remedy}`);
  }
}

/**
 * Warns that an executor thread hung or crashed and was replaced. Its actors resume from their last
 * snapshots.
 */
export class ExecutorEndedError extends SynodError {
  constructor(actor: string | undefined, reason: WorkerEnd['reason']) {
    const { what, remedy } = SYMPTOMS[reason];
    super(
      'SYNOD_EXECUTOR_ENDED',
      `${actor ?? 'code that belongs to no running actor'} ${what}. The thread was replaced, and its other actors ` +
        `continue from their last snapshots. ${remedy}`,
    );
  }
}

/** Warns that the shards of a process have begun to look for code that kills it. */
export class ProbationError extends SynodError {
  constructor() {
    super(
      'SYNOD_PROBATION',
      'processes have ended repeatedly without closing the system, so pending work is marked before it runs, to find ' +
        'an actor that may be the cause. It takes a little longer. Close the system on SIGTERM, and look for other ' +
        'causes, such as the OOM killer or a supervisor',
    );
  }
}

/** Warns that actors start with a delay, because their code was running when a process died repeatedly. */
export class SuspectedActorError extends SynodError {
  constructor(actor: string) {
    super(
      'SYNOD_ACTOR_SUSPECTED',
      `processes have died repeatedly, most recently while the code of ${actor} was running, and possibly that of other ` +
        'actors. These start one at a time, so calls to them may wait, and one that keeps killing its process fails. ' +
        'Look for the cause of the deaths, such as the OOM killer or a supervisor',
    );
  }
}

/** Warns of an uncaught exception or unhandled rejection that cannot be attributed to a running actor. */
export class UncaughtError extends SynodError {
  /** @param config The values to remove from the message. */
  constructor(thrown: unknown, config?: unknown) {
    super(
      'SYNOD_UNCAUGHT',
      `uncaught error in code that belongs to no running actor: ${redact(describeFailure(thrown), config)}. Await or catch it`,
    );
  }
}

/** Fails an actor whose durable function has left a promise without a rejection handler. */
export class UnhandledRejectionError extends SynodError {
  constructor(cause: unknown) {
    super(
      'SYNOD_UNCAUGHT',
      `unhandled rejection: ${describeFailure(cause)}. A promise rejected before anything awaited it, so no \`catch\` could run. ` +
        'Await concurrent helpers together, as with Promise.all, or give each a handler when it starts',
      { cause },
    );
  }
}

/** A value cannot be stored unchanged. */
export class DataLossError extends SynodError {
  constructor(
    owner: string,
    path: string,
    problem: string,
    remedy = 'Use plain data, or export a codec for the class (docs/actors/machines.md#codecs)',
  ) {
    super('SYNOD_DATA_LOSS', `${owner}: ${path} ${problem}. ${remedy}`);
  }
}

/** Compares the code, because a TypeScript loader can give the user's machines a separate copy of the class. */
export function isDataLoss(error: unknown): error is DataLossError {
  return isSynodError(error) && error.code === 'SYNOD_DATA_LOSS';
}

/** Stored data cannot be decoded, because a required codec is missing or threw. */
export class UndecodableError extends SynodError {
  constructor(cause: unknown) {
    super(
      'SYNOD_UNDECODABLE',
      `a value cannot be decoded: ${describeFailure(cause)}. Check the \`codecs\` of the machines module`,
      { cause },
    );
  }
}

/** An attempt of `withRetry` ran for longer than `timeoutMs`. The attempt counts as failed. */
export class AttemptTimeoutError extends SynodError {
  constructor(child: string, attempt: number, timeoutMs: number) {
    super(
      'SYNOD_ATTEMPT_TIMEOUT',
      `attempt ${attempt} of '${child}' was aborted after ${timeoutMs} ms, and may still take effect. ` +
        'Check the service that it calls, or raise timeoutMs',
    );
  }
}

/** Fails an actor whose step or `withRetry` has exceeded its `interruptionsMax`. */
export class TooManyInterruptionsError extends SynodError {
  constructor(actor: string, step: string, count: number, max: number) {
    const advice =
      max === 0
        ? 'Check whether it has'
        : 'Look for code that kills its process, as by using too much memory. That may also be another job of the process';
    super(
      'SYNOD_TOO_MANY_INTERRUPTIONS',
      `'${step}' of ${actor} was interrupted ${count === 1 ? 'once' : `${count} times`} with an interruptionsMax of ${max}, and may have taken effect. ` +
        `${advice}. Then retry the actor to run it again with the same idempotency key, or skip it (docs/actors/shutdown.md)`,
    );
  }
}

/** Fails a job without `interruptionsMax` that keeps being lost in other processes, where no probation watches it. */
export class TooManyLostLoansError extends SynodError {
  constructor(actor: string, step: string, count: number) {
    super(
      'SYNOD_TOO_MANY_INTERRUPTIONS',
      `'${step}' of ${actor} was interrupted ${count} times on other workers, and may have taken effect. Look in their logs for code that ` +
        'kills or blocks its process, or throws outside of its promise. Then retry the actor to run it again with the same idempotency key, ' +
        'or skip it. The option `interruptionsMax` changes this bound (docs/actors/workers.md)',
    );
  }
}

/** Warns of a step or `withRetry` that keeps being interrupted, and has no bound. */
export class RepeatedInterruptionsError extends SynodError {
  constructor(actor: string, step: string, count: number) {
    super(
      'SYNOD_REPEATED_INTERRUPTIONS',
      `'${step}' of ${actor} starts again after ${count} unplanned interruptions. Its code, or another job, may be killing ` +
        'the process. Set the option `interruptionsMax` to fail such a job instead of repeating it forever (docs/actors/shutdown.md)',
    );
  }
}

/** A delay is not a number. The actor fails with this error. */
export class BadDelayError extends SynodError {
  constructor(event: string, delay: unknown) {
    super(
      'SYNOD_BAD_DELAY',
      `the delay of ${event} is ${describeValue(delay)}: a delay must be a number of milliseconds`,
    );
  }
}

/** Warns that a pending delay cannot be matched to any delay in the current version of the machine. */
export class DelayLostError extends SynodError {
  constructor(actor: string, type: string) {
    super(
      'SYNOD_DELAY_LOST',
      `${actor} is waiting for the delay '${type}', which its machine no longer defines, so that delay will have no effect. ` +
        'Keep the delay in the machine, or handle its event in `on`, until no actor is waiting for it',
    );
  }
}

/** Warns that a skip has ended a repeating delay, because its next duration is unknown. */
export class RepetitionEndedError extends SynodError {
  constructor(actor: string, type: string) {
    super(
      'SYNOD_DELAY_LOST',
      `${actor} does not repeat the skipped delay '${type}', because its function needs the event or returns no ` +
        'positive number. Send the actor an event that starts the delay again',
    );
  }
}

/**
 * Warns that dead letters and failures were discarded before any connected system received them. Up to 1,000,000 of them,
 * or 256 MiB, can wait in a shard.
 */
export class NoticesDroppedError extends SynodError {
  constructor() {
    super(
      'SYNOD_NOTICES_DROPPED',
      'too many dead letters and failures are waiting to be reported, so the oldest are being discarded. Connect a system to receive them',
    );
  }
}

const CHILD_LOSSES = {
  unnamedLogic:
    'cannot continue after a restart: its logic has no name. Name it in `setup({ actors })`, or export it from the ' +
    'machines module',
  hiddenActors:
    'may lose its own children and references in a restart: its logic persists them in a form of its own. Let the ' +
    "logic pass on the machine's snapshot with unchanged `value`, `context` and `children`",
};

/**
 * A child cannot be restored as it is, which fails the actor that has created it. If the logic of a stored child is
 * not found, that child fails with this error instead.
 */
export class ChildLostError extends SynodError {
  constructor(child: string, reason: keyof typeof CHILD_LOSSES = 'unnamedLogic') {
    super('SYNOD_CHILD_LOST', `the child '${child}' ${CHILD_LOSSES[reason]}`);
  }
}

/** A machine has added a listener to one of its XState actors, which a restart will not restore. */
export class ListenerLostError extends SynodError {
  constructor(actor: string) {
    super(
      'SYNOD_LISTENER_LOST',
      `a listener on '${actor}' cannot be saved, so a restart would lose it. ` +
        'Add it in an invoked `fromCallback`, which starts again, or use `onSnapshot` or `sendParent`',
    );
  }
}

/** The reason why an actor is unreadable if it names a queue that the code lacks. */
export class QueueMissingError extends Error {
  constructor(queue: string, problem: string) {
    super(
      `it waits in the queue '${queue}', but ${problem}. It continues once a deploy declares the queue, or no longer names it`,
    );
  }
}

/** Warns of a missing queue while the other steps of the actor are still running, which may take long. */
export class StrandingAheadError extends SynodError {
  constructor(actor: string, cause: QueueMissingError) {
    super(
      'SYNOD_ACTOR_UNREADABLE',
      `${actor} will be stranded once its running steps and promises have finished: ${cause.message}`,
    );
  }
}

/** Warns that queues continue without the waiting steps of some actors. */
export class OrderUnknownError extends SynodError {
  constructor(actor: string, count: number, waitedMs: number) {
    const others = count > 1 ? ` and ${count - 1} more` : '';
    super(
      'SYNOD_ORDER_UNKNOWN',
      `later jobs may overtake the waiting steps of ${actor}${others}, which could not be loaded within ${waitedMs} ms. ` +
        'Look for a blocked thread, or for the warning SYNOD_ACTOR_SUSPECTED',
    );
  }
}

/** A warning that attempts share the name of an inline limit, but not its numbers. */
export class LimitsDifferError extends SynodError {
  constructor(name: string, one: string, other: string) {
    super(
      'SYNOD_LIMITS_DIFFER',
      `the limit '${name}' has ${one}, but ${other}. Each attempt obeys only its own numbers. Declare the limit in the export \`queues\`, and use the option \`queue\` (docs/actors/jobs.md)`,
    );
  }
}

/**
 * A warning that a deploy has moved waiting attempts from an inline limit to another limit. Each shard warns
 * of up to 20 limits.
 */
export class LimitReplacedError extends SynodError {
  constructor(name: string) {
    super(
      'SYNOD_LIMIT_REPLACED',
      `a deploy has replaced the inline limit '${name}', by changing its name, \`key\`, \`total\` or \`queue\`. The new limit counts neither the attempts that still run under the old one nor their rate. If that matters, let the work finish before such a deploy (docs/actors/retries.md)`,
    );
  }
}

/** A warning that the new jobs of a queue get no permits. */
export class QueueDelayedError extends SynodError {
  /** @param silent The shards that have not responded. If there are none, earlier starts are the cause. */
  constructor(queue: string, waitedMs: number, silent: readonly string[]) {
    const cause =
      silent.length > 0
        ? `the queue has no response from ${silent.length === 1 ? 'shard' : 'the shards'} ${silent.join(', ')}. A thread or a process is down, stalled or overloaded. On PostgreSQL, the shards of a dead process move after \`leaseMs\``
        : 'its limit of 1 keeps their order, and earlier jobs have not reached it yet. Those can wait for code that blocks its thread (for up to `hungMs`), for a large `enqueue`, or for room within `inMemoryMax`';
    super(
      'SYNOD_QUEUE_DELAYED',
      `new jobs of the queue '${queue}' have not advanced for ${waitedMs / 1000} s, because ${cause}`,
    );
  }
}

/** A warning that jobs or events have stayed in the inbox for long. */
export class UnreadBacklogError extends SynodError {
  /** @param machine Null if the inbox has to be read in order, whatever the machines of its rows. */
  constructor(machine: string | null, queue: string | undefined, waitedMs: number) {
    const ofMachine = machine === null ? 'jobs or events' : `starts or events of the machine '${machine}'`;
    const others =
      machine === null
        ? 'All others wait behind them, because an earlier release has written some, they name too many machines, or the schema lacks a revision'
        : 'Other machines do not wait for them';
    super(
      'SYNOD_QUEUE_DELAYED',
      `${queue === undefined ? ofMachine : `jobs of the queue '${queue}'`} have waited unread in the inbox for ${waitedMs / 1000} s, ` +
        `so no description counts them yet. ${others}. After a large \`enqueue\`, this ends by itself. Otherwise, add workers`,
    );
  }
}

/** A warning that a close or a move could not wait for the attempts of a thread that does not respond. */
export class AttemptsGivenUpError extends SynodError {
  constructor(count: number) {
    super(
      'SYNOD_ATTEMPTS_ABORTED',
      `a close or a move has given up ${count} running ${count === 1 ? 'attempt' : 'attempts'} on a thread that was blocked or has ` +
        'ended. A durable system repeats such an attempt with its idempotency key. Move long synchronous work to a child ' +
        'process, or raise `drainMs` and `hungMs` (docs/actors/shutdown.md)',
    );
  }
}

/** Returns whether a load has failed for a reason that the saved state and version would not explain. */
function isIndependentOfState(cause: unknown, snapshot: unknown): cause is Error {
  if (cause instanceof NotExportedError) return snapshot === undefined;
  const classes = [UndecodableError, IncompleteSnapshotError, RefusedLoadError, QueueMissingError];
  return classes.some((errorClass) => cause instanceof errorClass);
}
