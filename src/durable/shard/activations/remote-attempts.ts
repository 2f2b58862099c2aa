import { type Address, nodeOf, type Received, roleOf } from '../../../../actors/core/address.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import { eventOfOperation } from '../../data/event-type.ts';
import { putOrRemove, readValue, TABLES, type Writes } from '../../data/records.ts';
import { PoisonousEventError } from '../../logic/errors.ts';
import { isLastResult } from '../../logic/retry/attempt.ts';
import { ATTEMPT_LOST } from '../../logic/retry/attempt-host.ts';
import { type ActorKey, machineOf, namesOf, uniqueName } from '../../messages/addresses.ts';
import type { LossCause } from '../../messages/attempts/loans.ts';
import { LOAN_NUMBER, LOAN_START_PART, loanHolderOf } from '../../messages/attempts/loans.ts';
import {
  ATTEMPT_OUTPUTS,
  type AttemptOutput,
  type AttemptStatus,
  type AttemptVerdict,
  type ClosingAttempt,
  holderOf,
  remoteIdOf,
  runOfHolder,
  type SentEvent,
} from '../../messages/attempts/remote-attempts.ts';
import {
  attemptIdOf,
  childOfAttempt,
  type DetachedReport,
  type Load,
  numberOfAttempt,
  type State,
} from '../../messages/executor-messages.ts';
import { mapOf, PLAIN, tupleOf } from '../../messages/format.ts';
import type { Totals } from '../../messages/measurements.ts';
import type { Handover } from '../backend.ts';
import type { ShardClock } from '../clock.ts';
import type { Executors } from '../executors/executors.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { HeldPermit, RemotePermit } from '../limiter/remote-permits.ts';
import type { Mailboxes } from '../mailboxes/mailboxes.ts';
import type { Directory } from '../state/directory.ts';
import type { EventLogs } from '../state/event-logs.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { LoanOffers } from './loan-offers.ts';
import type { StartRecords } from './start-records.ts';

interface AttemptRecord extends Pick<DetachedReport, 'path' | 'child' | 'attempt'> {
  readonly key: ActorKey;
  readonly incarnation: string;
  readonly permit: HeldPermit | undefined;
  /** The last status whose output for this attempt is stored. */
  sequence: number;
}

const RECORD = tupleOf<AttemptRecord>({
  key: PLAIN,
  incarnation: PLAIN,
  path: PLAIN,
  child: PLAIN,
  attempt: PLAIN,
  permit: mapOf(),
  sequence: PLAIN,
});

interface RemoteAttempt extends AttemptRecord {
  readonly id: string;
  readonly holder: Holder;
  readonly number: number;
  readonly remotePermit: RemotePermit | undefined;
  /** Set for a loan until its borrower has accepted it. Nothing is stored before. */
  isOffered?: boolean;
  /**
   * - `interrupted`: its function is being cancelled. This is not stored, because the function reports it again after each load.
   * - `lost`: it has no record. `update` releases its permit with the actor's next state, which has queued the repetition, so
   *   that no later job overtakes that.
   */
  state: 'running' | 'interrupted' | 'lost';
}

/** An executor of an earlier run that still runs attempts, or the borrower of one loan. */
interface Holder {
  readonly name: string;
  /** The attempts that have a record, by their number. */
  readonly attempts: Map<number, RemoteAttempt>;
  /** Releases the permit of each unwanted attempt that the holder may not have aborted yet, by its number. */
  readonly aborting: Map<number, Cancel>;
  /** From the last status that this run has applied. */
  address?: Address;
  sequence: number;
  message: number;
  cancelExpiry?: Cancel;
}

interface RemoteAttemptsOptions {
  readonly handover: Handover;
  readonly directory: Directory;
  readonly mailboxes: Mailboxes;
  /** Undefined unless the shard keeps emitted events. */
  readonly logs: EventLogs | undefined;
  readonly starts: StartRecords;
  readonly offers: LoanOffers | undefined;
  readonly limiter: Limiter;
  readonly executors: Executors;
  readonly totals: Totals;
  readonly reads: Reads;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  advance(actor: ManagedActor): void;
  sent(event: SentEvent): void;
  isServing(): boolean;
}

/**
 * Tracks remote attempts: the attempts of steps that keep running on their old executor, the holder, after the shard has
 * moved. The old run of the shard stores a record for each. The holder sends its status to the new run, which responds with
 * a verdict: the attempts that are still wanted, and those among them that are interrupted.
 *
 * - An actor does not start an attempt that has a record. It waits for the result.
 * - If its function is cancelled, the attempt is interrupted: the holder aborts its signal, but still reports its result.
 *   The attempt keeps its permit until then, and the function's cleanup waits too.
 * - If the actor no longer waits for the attempt, the attempt is dropped: the holder aborts it, and discards its result.
 * - If the holder is silent for a lease, or no longer lists the attempt, the attempt is lost. The step then runs again with
 *   the same idempotency key, unless it was interrupted. Losing a record is therefore always safe.
 *
 * A loan is a remote attempt that has never run here. See `LoanOffer` for its beginning.
 *
 * The commit that deletes a record also queues the attempt's result or its loss, so exactly one of them counts.
 */
export class RemoteAttempts {
  readonly #options: RemoteAttemptsOptions;
  readonly #holders = new Map<string, Holder>();
  readonly #byActor = new Map<string, Set<RemoteAttempt>>();
  /** The holders that need a verdict. */
  readonly #due = new Set<Holder>();
  readonly #writes: JournalWrite[] = [];
  #lastLoan = 0;

  constructor(options: RemoteAttemptsOptions) {
    this.#options = options;
    for (const [key, bytes] of options.reads.journal.range([TABLES.remoteAttempt])) {
      const name = String(key[1]);
      const number = Number(key[2]);
      if (runOfHolder(name) <= options.handover.rewoundRun) this.#write(name, number, undefined);
      else this.#restore(this.#holderNamed(name), number, readValue(bytes, RECORD)!);
    }
    for (const holder of this.#holders.values()) this.#noteAlive(holder);
  }

  /** The actors that have remote attempts. Only a load shows whether their code still wants those. */
  get actors(): ActorKey[] {
    return Array.from(this.#byActor.values(), ([first]) => first!.key);
  }

  /** Undefined until each holder has reported its address to this run. */
  get running(): ClosingAttempt[] | undefined {
    const holders = [...this.#holders.values()].filter(
      ({ attempts }) => attempts.size > 0 && !attempts.get(LOAN_NUMBER)?.isOffered,
    );
    if (holders.some(({ address }) => address === undefined)) return undefined;
    return holders.flatMap(({ address, attempts }) =>
      Array.from(attempts.values(), ({ key, path }) => [key, path, nodeOf(address!)] as const),
    );
  }

  /** Stores the record of an attempt that its executor has detached, so that the next run of the shard waits for it. */
  add(actor: ManagedActor, { number, path, child, attempt }: DetachedReport): void {
    const { executors, limiter, handover } = this.#options;
    const { key } = actor;
    const { incarnation } = actor.record!;
    const thread = executors.partitionOf(key).number;
    const permit = limiter.permitOf(actor, attemptIdOf(child, attempt));
    const record = { key, incarnation, path, child, attempt, permit, sequence: 0 };
    this.#write(holderOf(executors.run, thread), number, record);
    this.#options.starts.noteRemote(actor, child, 'started');
    handover.noteDetached(thread, number);
  }

  /** Offers the attempt of a job that is about to be loaded, if its permit names a borrower. Returns whether it has. */
  lendIfGranted(actor: ManagedActor): boolean {
    const { limiter, starts, executors, offers, handover } = this.#options;
    const { key, name, mailbox } = actor;
    const { incarnation } = actor.record!;
    // Mail may cancel the attempt, and an earlier start may exceed its bound.
    const needsLoad =
      mailbox.length > 0 || mailbox.parked !== undefined || starts.recordsOf(name, incarnation) !== undefined;
    const permit = limiter.lend(actor, needsLoad);
    if (permit === undefined) return false;
    const holder = this.#holderNamed(loanHolderOf(executors.run, ++this.#lastLoan));
    const child = childOfAttempt(permit.attemptId);
    const attempt = numberOfAttempt(permit.attemptId);
    const record = {
      key,
      incarnation,
      path: [permit.held.label.step],
      child,
      attempt,
      permit: permit.held,
      sequence: 0,
    };
    this.#track(holder, LOAN_NUMBER, record, permit).isOffered = true;
    starts.noteOffered(actor, child, attempt);
    offers!.send(actor, holder.name, permit);
    this.#noteAlive(holder, LOAN_START_PART * handover.leaseMs);
    return true;
  }

  /** Returns the attempts that a new activation must not start. */
  forLoad({ name, record }: ManagedActor): Load['remote'] {
    const attempts = this.#byActor.get(name);
    if (attempts === undefined) return undefined;
    return [...attempts]
      .filter(({ state, incarnation }) => state !== 'lost' && incarnation === record!.incarnation)
      .map(({ id, child, attempt }) => ({ id, child, attempt }));
  }

  /** Drops the attempts for which an actor no longer waits, and notes those that a cancellation has interrupted. */
  update({ name }: ManagedActor, awaited: State['remote'] = []): void {
    const attempts = this.#byActor.get(name);
    if (attempts === undefined) return;
    const interruptions = new Map(awaited.map(({ id, isInterrupted }) => [id, isInterrupted]));
    for (const attempt of attempts) {
      if (!interruptions.has(attempt.id)) {
        this.#drop(attempt);
      } else if (interruptions.get(attempt.id) && attempt.state === 'running') {
        attempt.state = 'interrupted';
        this.#due.add(attempt.holder);
      }
    }
  }

  /** Ends the attempts that an actor would have aborted on entering its lifecycle state. */
  noteState({ name, state }: ManagedActor): void {
    if (state === 'evicted' || state === 'loading' || state === 'running') return;
    const keepsResults = state === 'paused' || state === 'unreadable';
    for (const attempt of this.#byActor.get(name) ?? [])
      if (!keepsResults || attempt.state === 'lost') this.#drop(attempt);
  }

  /** Handles the status of a holder: stores its outputs, and treats each attempt that has ended without a result as lost. */
  receive({ from, sequence, message, running, outputs }: Received<AttemptStatus>): void {
    const holder = this.#holderNamed(roleOf(from));
    this.#noteAlive(holder);
    const byNumber = new Map(ATTEMPT_OUTPUTS.decode(outputs).map((output) => [output.number, output]));
    const live = new Set(running);
    const changed = [...holder.attempts.values()].filter(
      ({ number, isOffered }) => byNumber.has(number) || !live.has(number) || isOffered,
    );
    const change = (attempt: RemoteAttempt, actor: ManagedActor): void => {
      const output = byNumber.get(attempt.number);
      const hasRun = output !== undefined && output.declined === undefined;
      if (hasRun && sequence > attempt.sequence) this.#store(attempt, actor, output, sequence);
      if (!holder.attempts.has(attempt.number)) return;
      if (!live.has(attempt.number)) this.#lose(attempt, actor, output);
      else if (attempt.isOffered) this.#noteAccepted(attempt, actor);
    };
    this.#change(changed, change, () => {
      this.#releaseAborted(holder, live);
      holder.address = from;
      holder.sequence = Math.max(holder.sequence, sequence);
      holder.message = message;
      this.#due.add(holder);
    });
  }

  /** Sends the verdicts with the next commit, which stores what they acknowledge. */
  send(): void {
    if (this.#due.size === 0) return;
    for (const { name, address, sequence, message, attempts, aborting, cancelExpiry } of this.#due) {
      if (attempts.size + aborting.size === 0) {
        this.#holders.delete(name);
        cancelExpiry?.();
      }
      if (address === undefined) continue;
      const wanted = [...attempts.keys()];
      const interrupted = wanted.filter((number) => attempts.get(number)!.state === 'interrupted');
      this.#options.transaction.send<AttemptVerdict>(address, {
        type: 'attemptVerdict',
        sequence,
        message,
        wanted,
        interrupted,
      });
    }
    this.#due.clear();
  }

  collect(writes: Writes): void {
    for (const write of this.#writes.splice(0)) writes?.push(write);
  }

  #restore(holder: Holder, number: number, record: AttemptRecord): void {
    const { key, permit, child } = record;
    const adopted = permit && this.#options.limiter.adopt(key, attemptIdOf(child, record.attempt), permit);
    this.#track(holder, number, record, adopted);
  }

  #track(
    holder: Holder,
    number: number,
    record: AttemptRecord,
    remotePermit: RemotePermit | undefined,
  ): RemoteAttempt {
    const id = remoteIdOf(holder.name, number);
    const attempt: RemoteAttempt = { ...record, id, holder, number, remotePermit, state: 'running' };
    holder.attempts.set(number, attempt);
    const name = uniqueName(record.key);
    const attempts = this.#byActor.get(name) ?? new Set();
    attempts.add(attempt);
    this.#byActor.set(name, attempts);
    return attempt;
  }

  /** Stores a loan as started, unless its job has been halted since the offer. The verdict follows that commit. */
  #noteAccepted(loan: RemoteAttempt, actor: ManagedActor): void {
    const isCancelled = loan.state === 'interrupted' || actor.isCancelQueued;
    if (isCancelled || actor.isBlocked || actor.execution.pause !== undefined) {
      this.#lose(loan, actor, { declined: 'withdrawn' });
      return;
    }
    loan.isOffered = false;
    this.#write(loan.holder.name, loan.number, loan);
    this.#options.starts.noteRemote(actor, loan.child, 'started');
  }

  #holderNamed(name: string): Holder {
    if (!this.#holders.has(name))
      this.#holders.set(name, { name, attempts: new Map(), aborting: new Map(), sequence: 0, message: 0 });
    return this.#holders.get(name)!;
  }

  /** Renews the lease of a holder. When the lease expires, all attempts of the holder are lost. */
  #noteAlive(holder: Holder, leaseMs = this.#options.handover.leaseMs): void {
    holder.cancelExpiry?.();
    holder.cancelExpiry = this.#options.clock.after(leaseMs, () =>
      this.#change(
        [...holder.attempts.values()],
        (attempt, actor) => this.#lose(attempt, actor),
        () => this.#releaseAborted(holder, new Set()),
      ),
    );
  }

  #releaseAborted(holder: Holder, running: ReadonlySet<number>): void {
    for (const [number, releasePermit] of holder.aborting) {
      if (running.has(number)) continue;
      holder.aborting.delete(number);
      releasePermit();
      this.#due.add(holder);
    }
  }

  /** Waits until the actors of some attempts can be read, and then calls `change` for each attempt that still has a record. */
  #change(
    attempts: readonly RemoteAttempt[],
    change: (attempt: RemoteAttempt, actor: ManagedActor) => void,
    done?: () => void,
  ): void {
    const { reads, directory, logs, advance, isServing } = this.#options;
    const probe = (): void => {
      for (const { key } of attempts) {
        directory.probe(key);
        logs?.probe(key, directory.inMemory(key));
      }
    };
    reads.when(this, probe, () => {
      // The holder repeats its status to the next run.
      if (!isServing()) return;
      for (const attempt of attempts) {
        if (!attempt.holder.attempts.has(attempt.number)) continue;
        const actor = directory.find(attempt.key);
        // In older data, the record may have outlived its actor, which another one has replaced.
        if (actor?.record?.incarnation === attempt.incarnation && actor.mailbox.stops === 0)
          change(attempt, actor);
        else this.#drop(attempt);
        if (actor !== undefined) advance(actor);
      }
      done?.();
    });
  }

  #store(
    attempt: RemoteAttempt,
    actor: ManagedActor,
    { sent, emitted, result }: AttemptOutput,
    sequence: number,
  ): void {
    const { directory, mailboxes, logs, totals } = this.#options;
    attempt.remotePermit?.noteStarted();
    for (const event of sent) this.#options.sent(event);
    if (emitted !== undefined && logs !== undefined) directory.addEmitted(actor, emitted);
    if (result === undefined) {
      attempt.sequence = sequence;
      this.#write(attempt.holder.name, attempt.number, attempt);
      return;
    }
    const event = eventOfOperation(result);
    if (event !== undefined && !isLastResult(event)) totals.increment('attempt', machineOf(actor.key));
    mailboxes.store(actor, result);
    this.#deleteRecord(attempt);
    this.#forget(attempt);
    attempt.remotePermit?.release();
  }

  /** Notifies the step that its attempt is not going to have a result. */
  #lose(attempt: RemoteAttempt, actor: ManagedActor, cause: LossCause = {}): void {
    const { id, key, path, child: receiver } = attempt;
    const { starts } = this.#options;
    const { isStopped, failure = this.#failureAfterCrash(actor, cause) } = cause;
    const declined = cause.declined ?? (attempt.isOffered ? 'unavailable' : undefined);
    const data = new DataCodec().pack({
      type: ATTEMPT_LOST,
      id,
      ...(isStopped && { isStopped }),
      ...(failure && { failure }),
      ...(declined && { isDeclined: true }),
    });
    if (isStopped) starts.noteRemote(actor, receiver, 'stopped');
    if (declined !== undefined) {
      starts.noteRemote(actor, receiver, 'unstarted');
      attempt.remotePermit?.noteDeclined(declined);
    }
    this.#options.mailboxes.store(actor, {
      kind: 'outcome',
      ...namesOf(key),
      data,
      path,
      parties: { receiver },
    });
    this.#deleteRecord(attempt);
    attempt.state = 'lost';
    if (actor.isBlocked) this.#drop(attempt);
  }

  #failureAfterCrash(actor: ManagedActor, { crash }: LossCause): Uint8Array | undefined {
    if (crash === undefined || !actor.execution.countCrash(crash, this.#options.clock.timeMs()))
      return undefined;
    return new DataCodec().pack(new PoisonousEventError(actor.key.join('/'), undefined, crash));
  }

  /** Gives up an attempt whose result is not wanted. The next verdict omits it, which tells the holder to abort it. */
  #drop(attempt: RemoteAttempt): void {
    const { holder, number, remotePermit, isOffered } = attempt;
    this.#forget(attempt);
    const isOpen = holder.attempts.has(number);
    const mayBeRunning = isOpen && !isOffered;
    if (isOpen && !mayBeRunning) remotePermit?.noteDeclined('withdrawn');
    // The next job must wait until the holder has received that verdict, or has gone silent.
    if (remotePermit !== undefined && mayBeRunning) holder.aborting.set(number, remotePermit.release);
    else remotePermit?.release();
    this.#deleteRecord(attempt);
  }

  #forget(attempt: RemoteAttempt): void {
    const name = uniqueName(attempt.key);
    const attempts = this.#byActor.get(name)!;
    attempts.delete(attempt);
    if (attempts.size === 0) this.#byActor.delete(name);
  }

  #deleteRecord({ holder, number, isOffered }: RemoteAttempt): void {
    if (!holder.attempts.delete(number)) return;
    if (!isOffered) this.#write(holder.name, number, undefined);
    this.#due.add(holder);
  }

  #write(holder: string, number: number, record: AttemptRecord | undefined): void {
    const key = [TABLES.remoteAttempt, holder, number];
    this.#writes.push(putOrRemove(key, record, RECORD));
    this.#options.transaction.require();
  }
}
