import { getHeapStatistics } from 'node:v8';
import type { ProgramCluster } from '../../../cluster/programs/program-cluster.ts';
import { withinTime } from '../../../support/time-limit.ts';
import type { History } from '../../checks/history.ts';
import type { ProtocolDefinition } from '../../simulation/user-protocol/definition.ts';
import { ClosedLoop, type Measurement } from '../closed-loop.ts';
import { median, mediansOf, rounded } from '../figures.ts';
import type { RateRow } from '../rates.ts';
import type { ReportPart } from '../turns.ts';
import { type TurnOptions, wait } from '../turns.ts';
import type { Costs } from './cost-meter.ts';
import { CostMeter } from './cost-meter.ts';
import type { FaultScript } from './fault-script.ts';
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
  /** Runs after the warm-up of each number of clients. Rounds are added until it has ended. */
  readonly faults?: FaultScript | undefined;
}

export interface ProgramRow extends Omit<RateRow, 'operation'> {
  readonly operation: 'workload';
}

/** The load during one command of the script of faults. */
export interface FaultRow {
  readonly operation: 'fault';
  readonly inFlight: number;
  readonly command: string;
  /** The start of the command, from that of the script. */
  readonly atMs: number;
  readonly tookMs: number;
  readonly completed: number;
}

export interface ProgramResults {
  /** The number of operations that have completed, including those of the warm-up. */
  readonly completed: number;
  readonly rows: readonly ProgramRow[];
  readonly faultRows: readonly FaultRow[];
  /** All calls, including those of the warm-up. */
  readonly history: History;
  readonly notes: readonly string[];
}

/** Measures the workload of a user's protocol. */
export class ProgramBench {
  readonly #cluster: ProgramCluster;
  readonly #plan: ProgramPlan;
  readonly #clients: WorkloadClients;
  readonly #faultRows: FaultRow[] = [];
  #faults: 'none' | 'running' | 'cut' = 'none';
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
    try {
      for (const inFlight of this.#plan.inFlight)
        if (!this.#isFull) rows.push(await this.#measure(inFlight, meter));
    } finally {
      this.#clients.stop();
    }
    return {
      completed: this.#clients.completed,
      rows,
      faultRows: this.#faultRows,
      history: this.#clients.calls.history,
      notes: this.#notes(meter),
    };
  }

  get #isFull(): boolean {
    const { calls, recordedBytes } = this.#clients;
    return calls.count * CALL_BYTES + recordedBytes >= (this.#plan.historyBytesMax ?? HISTORY_BYTES_MAX);
  }

  async #measure(inFlight: number, meter: CostMeter): Promise<ProgramRow> {
    await this.#plan.faults?.undo();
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
    const stopping = new AbortController();
    const injecting = this.#injectFaults(loop, inFlight, stopping.signal);
    try {
      do {
        const isPlanned = measured.length < rounds;
        const activity = `${inFlight} in flight: round ${measured.length + 1} ${isPlanned ? `of ${rounds}` : 'for the remaining faults'}`;
        const earlier = isPlanned ? this.#startedRounds++ : this.#startedRounds;
        const round = this.#measureFor(loop, seconds * 1000, (part) =>
          progress(activity, (earlier + (isPlanned ? part : 0)) / total),
        );
        // Only a failure of the script ends the wait for a round.
        measured.push(await Promise.race([round, injecting.then(() => round)]));
      } while ((measured.length < rounds || this.#faults === 'running') && !this.#isFull);
    } finally {
      if (this.#faults === 'running') this.#faults = 'cut';
      stopping.abort();
    }
    return measured;
  }

  async #injectFaults(loop: ClosedLoop, inFlight: number, signal: AbortSignal): Promise<void> {
    const { faults } = this.#plan;
    if (faults === undefined) return;
    const startedMs = performance.now();
    let before = { atMs: 0, completed: loop.completed };
    this.#faults = 'running';
    await faults.run(this.#cluster, signal, ({ source }) => {
      const after = { atMs: Math.round(performance.now() - startedMs), completed: loop.completed };
      this.#faultRows.push({
        operation: 'fault',
        inFlight,
        command: source,
        atMs: before.atMs,
        tookMs: after.atMs - before.atMs,
        completed: after.completed - before.completed,
      });
      before = after;
    });
    if (!signal.aborted) this.#faults = 'none';
  }

  #measureFor(loop: ClosedLoop, ms: number, report: ReportPart): Promise<Measurement> {
    return loop.measure(() =>
      wait(ms, this.#plan.signal, report, () => loop.hasFailed || this.#isFull || this.#faults === 'cut'),
    );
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
    if (this.#isFull)
      notes.push(`the run ended early, after ${calls.count} calls, so that its whole history can be checked`);
    if (this.#faults === 'cut')
      notes.push('the rest of the script of faults did not run. Shorten it, or lower --in-flight');
    return notes;
  }
}
