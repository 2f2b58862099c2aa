import type { TraceContext } from '../../../support/tracing/span-context.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { packReports } from '../../messages/executor-frames.ts';
import type { Report, SentReport } from '../../messages/executor-messages.ts';
import { withTrace } from '../../messages/operations.ts';

const UNPACKED_MAX = 1024;

/**
 * Buffers what one macrostep sends. A macrostep may send more events than the heap could hold as objects, so
 * it packs them.
 */
export class SentReports {
  readonly sender: {
    readonly key: ActorKey;
    readonly macrostepTrace: TraceContext | undefined;
    failMacrostep(error: Error): void;
  };
  readonly #packed: Report[] = [];
  #unpacked: SentReport[] = [];

  constructor(sender: SentReports['sender']) {
    this.sender = sender;
  }

  add(report: SentReport): void {
    if (this.#unpacked.push(report) < UNPACKED_MAX) return;
    this.#packed.push({ kind: 'sentMany', frame: packReports({ epoch: 0, reports: this.#takeUnpacked() }) });
  }

  /** Returns the reports in order, as part of the macrostep's trace. */
  take(): readonly Report[] {
    return this.#unpacked.length === 0 ? this.#packed : [...this.#packed, ...this.#takeUnpacked()];
  }

  #takeUnpacked(): SentReport[] {
    const reports = this.#unpacked.map((report) => traced(report, this.sender.macrostepTrace));
    this.#unpacked = [];
    return reports;
  }
}

export function traced(report: SentReport, trace: TraceContext | undefined): SentReport {
  return trace !== undefined && report.kind === 'sent'
    ? { kind: 'sent', operation: withTrace(report.operation, trace) }
    : report;
}
