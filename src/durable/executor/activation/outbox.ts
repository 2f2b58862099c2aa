import type { WorkerContext } from '../../../../actors/core/worker.ts';
import type { SynodError } from '../../../../actors/support/errors.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { packReports } from '../../messages/executor-frames.ts';
import type { Report, SentReport } from '../../messages/executor-messages.ts';
import type { Totals } from '../../messages/measurements.ts';
import type { StartReporter } from '../instance/attempt-starts.ts';
import type { EmitRecorder } from '../instance/emit-recorder.ts';
import type { Interception } from '../instance/interception.ts';
import { HeldEmits } from './held-emits.ts';
import type { SentReports } from './sent-reports.ts';

interface OutboxOptions {
  readonly context: Pick<WorkerContext, 'clock' | 'post'>;
  /** The measurements, which travel with the other reports. */
  readonly totals: Totals;
  readonly interception: Interception | undefined;
  /** The loaded actors by activation number. The interception identifies them by key. */
  readonly activations: ReadonlyMap<number, { readonly key: ActorKey }>;
  /** Arranges for a call of {@link Outbox.post}. */
  schedulePost(): void;
}

/** Collects the reports of an executor in the order in which the shard must read them, and posts them as frames. */
export class Outbox implements StartReporter {
  readonly #options: OutboxOptions;
  readonly #heldEmits: HeldEmits;
  #reports: Report[] = [];
  /**
   * Buffers the events sent during a macrostep. They must reach the shard together with the macrostep's result, or they
   * could be sent twice.
   */
  #sentInMacrostep: SentReports | undefined;
  #epoch = 0;
  #isFenced = false;

  constructor(options: OutboxOptions) {
    this.#options = options;
    this.#heldEmits = new HeldEmits(options.context.clock, (report) => this.report(report));
  }

  /** The shard's epoch, which every frame carries. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Whether the shard has stopped the epoch, and no longer reads its reports. */
  get isFenced(): boolean {
    return this.#isFenced;
  }

  /** The buffer of the running macrostep. Undefined between macrosteps. */
  get sentInMacrostep(): SentReports | undefined {
    return this.#sentInMacrostep;
  }

  /** The number of reports that wait for {@link post}. */
  get length(): number {
    return this.#reports.length;
  }

  /** Discards the pending reports, because the shard no longer accepts them. */
  beginEpoch(epoch: number, isFenced: boolean): void {
    this.#heldEmits.clear();
    this.#reports = [];
    this.#epoch = epoch;
    this.#isFenced = isFenced;
  }

  report(report: Report): void {
    const { interception, activations, schedulePost } = this.#options;
    if (interception !== undefined && 'activation' in report) {
      const activation = activations.get(report.activation);
      if (activation !== undefined) interception.noteReport(activation.key, report);
    }
    this.#heldEmits.releaseBefore(report);
    this.#reports.push(report);
    schedulePost();
  }

  reportNow(report: Report): void {
    // Between macrosteps, the pending reports are complete, and must not wait for blocking code either.
    this.#postFrame(this.#sentInMacrostep === undefined ? [...this.#reports.splice(0), report] : [report]);
  }

  warn({ code, message }: SynodError): void {
    this.report({ kind: 'warning', code: code as `SYNOD_${string}`, message });
  }

  /** Reports the events that an actor has emitted between macrosteps. See {@link HeldEmits.hold}. */
  holdEmits(activation: number, recorder: EmitRecorder, intervalMs: number): void {
    this.#heldEmits.hold(activation, recorder, intervalMs);
  }

  /** Makes {@link addSent} write to a buffer, until {@link leaveMacrostep} is called. */
  enterMacrostep(sent: SentReports): void {
    this.#sentInMacrostep = sent;
  }

  leaveMacrostep(): void {
    this.#sentInMacrostep = undefined;
  }

  /** Buffers an event of the running macrostep. Has no effect between macrosteps. */
  addSent(report: SentReport): void {
    this.#sentInMacrostep?.add(report);
  }

  /**
   * Moves the events of a saved macrostep to the pending reports.
   * @param position The index at which to insert them. By default, they come last.
   */
  commitSent(sent: SentReports, position?: number): void {
    const later = position === undefined ? undefined : this.#reports.splice(position);
    for (const report of sent.take()) this.#reports.push(report);
    if (later !== undefined) for (const report of later) this.#reports.push(report);
  }

  /**
   * Posts the pending reports, if there are any.
   * @param awaited A sequence number up to which the shard should make the journal durable.
   */
  post(awaited: number | undefined): void {
    if (awaited !== undefined) this.#reports.push({ kind: 'waiting', sequence: awaited });
    if (this.#reports.length === 0) return;
    const totals = this.#options.totals.take();
    if (totals.length > 0) this.#reports.push({ kind: 'totals', totals });
    const reports = this.#reports;
    this.#reports = [];
    this.#postFrame(reports);
  }

  #postFrame(reports: Report[]): void {
    if (!this.#isFenced) this.#options.context.post(packReports({ epoch: this.#epoch, reports }));
  }
}
