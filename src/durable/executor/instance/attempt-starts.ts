import type { Cancel } from '../../../../actors/core/world.ts';
import { RepeatedInterruptionsError } from '../../logic/errors.ts';
import type { DueAttempt } from '../../logic/retry/attempt-host.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { StartChange, StartRecord } from '../../messages/attempts/attempt-starts.ts';
import { attemptIdOf, type Report } from '../../messages/executor-messages.ts';

/** An attempt without a bound causes a warning at this number of unplanned interruptions. */
const WARNED_INTERRUPTIONS = 3;

export interface StartReporter {
  report(report: Report): void;
  /** Posts a report before any further code can block the thread. Within a macrostep, it overtakes the pending reports. */
  reportNow(report: Report): void;
}

interface Starting {
  readonly attempt: number;
  readonly callbacks: (() => void)[];
  /** The number of values that functions had seen before the start. They are stored with it. */
  readonly values: number;
}

/** The executor's copy of the `StartRecord`s of one activation. Children are identified by their numbers. */
export class AttemptStarts {
  readonly #key: ActorKey;
  readonly #activation: number;
  readonly #reporter: StartReporter;
  readonly #records: Map<number, StartRecord>;
  /** The attempts that wait for their record to be stored, and those of them that have yet to be reported. */
  readonly #starting = new Map<number, Starting>();
  readonly #unreported = new Set<number>();
  /** How many times and random values the actor's functions have seen, and how many of them are known to be stored. */
  #values = 0;
  #storedValues = 0;

  constructor(
    key: ActorKey,
    activation: number,
    reporter: StartReporter,
    records: readonly StartRecord[] = [],
  ) {
    this.#key = key;
    this.#activation = activation;
    this.#reporter = reporter;
    this.#records = new Map(records.map((record) => [record.child, record]));
  }

  get hasStarting(): boolean {
    return this.#starting.size > 0;
  }

  /** See `AttemptHost.hasUnstoredValues`. */
  get hasUnstoredValues(): boolean {
    return this.#storedValues < this.#values;
  }

  noteValue(): void {
    this.#values += 1;
  }

  isStarting(child: number): boolean {
    return this.#starting.has(child);
  }

  /** Counts the interruption of an attempt if it has started before. Returns undefined if the child has had none. */
  count(child: number, due: DueAttempt): StartRecord | undefined {
    const { step, attempt, interruptionsMax, saved } = due;
    const known = this.#records.get(child);
    const before = Math.max(known?.interruptions ?? 0, saved?.interruptions ?? 0);
    const state = earlierStateOf(known, due, before);
    if (state === 'unstarted' && before === 0) return undefined;
    const isCharged = state === 'started' || (state === 'stopped' && interruptionsMax === 0);
    const interruptions = before + Number(state !== 'unstarted');
    const charged = (known?.charged ?? 0) + Number(isCharged);
    if (state === 'unstarted') {
      // The shard finds its record by the attempt that was reported last.
      this.#records.set(child, { child, attempt, state, ...known, interruptions, charged });
      return this.#records.get(child);
    }
    const lostLoans = (known?.lostLoans ?? 0) + Number(isCharged && known?.isLent === true);
    this.#reporter.reportNow(
      this.#change('interrupted', { child, attempt, state: 'unstarted', interruptions, charged, lostLoans }),
    );
    if (isCharged && charged === WARNED_INTERRUPTIONS && interruptionsMax === Number.POSITIVE_INFINITY) {
      const { code, message } = new RepeatedInterruptionsError(this.#key.join('/'), step, charged);
      this.#reporter.reportNow({ kind: 'warning', code: code as `SYNOD_${string}`, message });
    }
    return this.#records.get(child);
  }

  noteStart(child: number, attempt: number): void {
    this.#reporter.reportNow(this.#change('running', this.#started(child, attempt)));
  }

  /** See `AttemptHost.storeStart`. */
  storeStart(child: number, attempt: number, start: () => void): Cancel {
    this.#starting.set(child, { attempt, callbacks: [start], values: this.#values });
    this.#unreported.add(child);
    return () => {
      this.#starting.delete(child);
      if (!this.#unreported.delete(child)) this.#giveUp(child, 'unstarted');
    };
  }

  /** Calls `run` once the code of a child's attempt has started. */
  afterStart(child: number, run: () => void): void {
    if (this.isStarting(child)) this.#starting.get(child)!.callbacks.push(run);
    else run();
  }

  /** Call it only when all macrosteps have been reported. Other code could otherwise give a child another number. */
  reportStarting(): void {
    for (const child of this.#unreported) {
      this.#unreported.delete(child);
      this.#reporter.report(
        this.#change('starting', this.#started(child, this.#starting.get(child)!.attempt)),
      );
    }
  }

  noteStored(child: number): void {
    const starting = this.#starting.get(child);
    this.#starting.delete(child);
    this.#storedValues = Math.max(this.#storedValues, starting?.values ?? 0);
    for (const run of starting?.callbacks ?? []) run();
  }

  /** Notes that a close or a move is about to abort the running attempt of a child. */
  noteStopping(child: number): void {
    if (this.#records.get(child)?.state === 'started') this.#giveUp(child, 'stopped');
  }

  /**
   * Forgets the records that are no longer needed, and returns the ids of their attempts.
   * @param attemptOf Returns the current attempt of a child, or undefined if that has ended.
   */
  takeEnded(attemptOf: (child: number) => number | undefined): string[] {
    const ended: string[] = [];
    for (const { child, attempt, interruptions } of this.#records.values()) {
      const current = attemptOf(child);
      if (current !== undefined && (current <= attempt || interruptions > 0)) continue;
      this.#records.delete(child);
      ended.push(attemptIdOf(child, attempt));
    }
    return ended;
  }

  #started(child: number, attempt: number): StartRecord {
    const { interruptions = 0, charged = 0, lostLoans } = this.#records.get(child) ?? {};
    return { child, attempt, state: 'started', interruptions, charged, lostLoans };
  }

  #giveUp(child: number, state: StartRecord['state']): void {
    const record = this.#records.get(child);
    if (record !== undefined) this.#reporter.report(this.#change('stopped', { ...record, state }));
  }

  #change(change: StartChange, record: StartRecord): Report {
    this.#records.set(record.child, record);
    return { kind: 'attempt', activation: this.#activation, change, record };
  }
}

/** The record or the snapshot may be behind the other. A start in the one with fewer interruptions has been counted. */
function earlierStateOf(
  known: StartRecord | undefined,
  { attempt, saved, lost }: DueAttempt,
  interruptions: number,
): StartRecord['state'] {
  if (lost !== undefined) return lost;
  const isCurrent = known?.attempt === attempt && known.interruptions === interruptions;
  if (isCurrent && known.state !== 'unstarted') return known.state;
  return saved?.hasStarted && saved.interruptions === interruptions ? 'started' : 'unstarted';
}
