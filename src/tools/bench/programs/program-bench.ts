import { getHeapStatistics } from 'node:v8';
import type { ProgramCluster } from '../../../cluster/programs/program-cluster.ts';
import { TimeoutError } from '../../../errors.ts';
import { withinTime } from '../../../support/time-limit.ts';
import type { History } from '../../checks/history.ts';
import type { ProtocolDefinition } from '../../simulation/own-protocol/definition.ts';
import { ClosedLoop, type Measurement } from '../closed-loop.ts';
import { median, mediansOf, rounded } from '../figures.ts';
import type { RateRow } from '../rates.ts';
import type { ReportPart } from '../turns.ts';
import { type TurnOptions, wait } from '../turns.ts';
import type { Costs } from './cost-meter.ts';
import { CostMeter } from './cost-meter.ts';
import { WorkloadClients } from './workload-clients.ts';

const WARM_UP_MS = 1000;
/** How long the last operations may take. Without a limit, a node that is down would keep the benchmark waiting. */
const FINISH_MS = 2000;
/** What the history needs for each call, besides the key and the values. */
const CALL_BYTES = 256;
/** The check makes several copies. */
const HISTORY_BYTES_MAX = getHeapStatistics().heap_size_limit / 16;

export interface ProgramPlan extends TurnOptions {
  /** The numbers of concurrent clients. */
  readonly inFlight: readonly number[];
  readonly historyBytesMax?: number;
}

export interface ProgramRow extends Omit<RateRow, 'operation'> {
  readonly operation: 'workload';
}

export interface ProgramResults {
  readonly rows: readonly ProgramRow[];
  /** All calls, including those of the warm-up. */
  readonly history: History;
  readonly notes: readonly string[];
}

/** Measures the workload of a user's protocol. */
export class ProgramBench {
  readonly #cluster: ProgramCluster;
  readonly #plan: ProgramPlan;
  readonly #clients: WorkloadClients;
  #startedRounds = 0;

  constructor(definition: ProtocolDefinition, cluster: ProgramCluster, plan: ProgramPlan) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#clients = new WorkloadClients(definition, cluster);
  }

  /** @throws The first error of the workload, except for the timeout of a request. */
  async run(): Promise<ProgramResults> {
    using meter = new CostMeter(this.#cluster);
    const rows: ProgramRow[] = [];
    const startedMs = performance.now();
    try {
      for (const inFlight of this.#plan.inFlight)
        if (!this.#isFull) rows.push(await this.#measure(inFlight, meter));
    } finally {
      this.#clients.stop();
    }
    if (this.#clients.completed === 0 && meter.missed.size === 0) {
      const remedy =
        'no operation has completed, although all nodes are up. Check it with `synod simulate`, or increase --seconds';
      throw new TimeoutError('the workload', Math.round(performance.now() - startedMs), remedy);
    }
    return { rows, history: this.#clients.calls.history, notes: this.#notes(meter) };
  }

  get #isFull(): boolean {
    const { calls, recordedBytes } = this.#clients;
    return calls.count * CALL_BYTES + recordedBytes >= (this.#plan.historyBytesMax ?? HISTORY_BYTES_MAX);
  }

  async #measure(inFlight: number, meter: CostMeter): Promise<ProgramRow> {
    const before = await meter.read();
    const loop = new ClosedLoop(this.#clients.starterOf(inFlight));
    loop.start(inFlight);
    const rounds = await this.#measureRounds(loop, inFlight);
    // This throws if one of the last operations does.
    await loop.measure(() => withinTime(FINISH_MS, loop.stop()));
    const after = await meter.read();
    const costOf = (what: keyof Costs): number => rounded((after[what] - before[what]) / loop.completed);
    const active = rounds.filter(({ perSecond }) => perSecond > 0);
    return {
      protocol: this.#cluster.protocol,
      operation: 'workload',
      inFlight,
      // A round without a response has a rate, but no latencies.
      p50Ms: rounded(median(active.map(({ p50Ms }) => p50Ms))),
      p99Ms: rounded(median(active.map(({ p99Ms }) => p99Ms))),
      perSecond: mediansOf(rounds).perSecond,
      ...(loop.completed > 0 && { messages: costOf('messages'), flushes: costOf('flushes') }),
    };
  }

  async #measureRounds(loop: ClosedLoop, inFlight: number): Promise<Measurement[]> {
    const { rounds, seconds, progress } = this.#plan;
    const total = rounds * this.#plan.inFlight.length;
    await this.#measureFor(loop, WARM_UP_MS, () =>
      progress(`${inFlight} in flight: warming up`, this.#startedRounds / total),
    );
    const measured: Measurement[] = [];
    do {
      const activity = `${inFlight} in flight: round ${measured.length + 1} of ${rounds}`;
      const earlier = this.#startedRounds++;
      measured.push(
        await this.#measureFor(loop, seconds * 1000, (part) => progress(activity, (earlier + part) / total)),
      );
    } while (measured.length < rounds && !this.#isFull);
    return measured;
  }

  #measureFor(loop: ClosedLoop, ms: number, report: ReportPart): Promise<Measurement> {
    return loop.measure(() => wait(ms, this.#plan.signal, report, () => loop.hasFailed || this.#isFull));
  }

  #notes({ missed }: CostMeter): string[] {
    const { completed, unfinished, calls } = this.#clients;
    const notes = [...missed].map(
      (node) => `node ${node} was down or unresponsive during the run, so its counts may be incomplete`,
    );
    if (unfinished > 0)
      notes.push(
        `${unfinished} of ${completed + unfinished} operations did not finish, and may still take effect`,
      );
    if (unfinished === 0) notes.push(...calls.notes);
    notes.push(...calls.doubts);
    if (completed === 0)
      notes.push('no operation has completed, so the run shows nothing about the protocol');
    if (this.#isFull)
      notes.push(`the run ended early, after ${calls.count} calls, so that its whole history can be checked`);
    return notes;
  }
}
