import type { TraceRecord } from '../../../../actors/core/inspection/trace.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import { NodeGroup } from '../../../cluster/node-group.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { withinTime } from '../../../support/time-limit.ts';
import type { Prompt } from '../../shell/page-prompt.ts';
import { isShown } from '../events.ts';
import { History } from '../history.ts';
import type {
  Answer,
  ClockStatus,
  DataRequest,
  HistoryRecord,
  Introduction,
  LookAnswer,
  LookRequest,
  OrderEvent,
  PageOrder,
} from '../messages.ts';
import { answerWithoutSystem, orderText, perform } from '../orders.ts';
import { compareData, type PartReader } from '../samples/compare-data.ts';
import { DATA_PROBE } from '../samples/data-probe.ts';
import type { Sampler } from '../samples/sample-node.ts';
import type { ClusterSample, DataComparison, NodeSample } from '../samples/samples.ts';
import { lookAtActor } from './look-at-actor.ts';
import { type PolledSource, pollStates } from './polled-states.ts';
import type { Session } from './session.ts';

/**
 * Records are buffered for this long before they are sorted, so that earlier records from other threads can
 * arrive.
 */
const REORDER_WINDOW_MS = 60;
const INTERVAL_MS = 30;
/** Tracing continues for this long after the last page disconnects, so that a reload loses no records. */
const LINGER_MS = 5000;
/** A node whose thread is blocked must not hide the others. */
const PROBE_MS_MAX = 2000;

export interface LiveSessionOptions {
  readonly introduction: Omit<Introduction, 'world' | 'charts' | 'prompt'>;
  readonly cluster: NodeGroup;
  readonly sampler?: Sampler | undefined;
  readonly prompt?: Prompt;
  /** Set if the nodes cannot be traced, because they run in other processes. Their states are then sampled from this source. */
  readonly polled?: PolledSource | undefined;
  /** Set for an actor system. */
  readonly actors?: Actors | undefined;
}

/**
 * A session for a system that runs on threads and cannot be paused. The system is traced only while a page is
 * connected.
 */
export class LiveSession implements Session {
  readonly history = new History();
  readonly #options: LiveSessionOptions;
  #stop: Cancel | undefined;
  #timer: NodeJS.Timeout | undefined;
  #lingerTimer: NodeJS.Timeout | undefined;
  /** Buffered records, which may still be preceded by records that have not arrived. */
  #buffered: HistoryRecord[] = [];
  /** A reading of the system's clock, and of this process's clock at the same moment. */
  #clockReading = { atMs: 0, nowMs: 0 };
  #orders = 0;
  readonly #lastSamples = new Map<string, NodeSample>();
  /** The nodes whose state at the start of tracing has not been reported yet, and the one whose actors are being reported. */
  #unreported = new Set<string>();
  #reporting: string | undefined;
  /** The time of the last record in the history. */
  #lastMs = 0;

  constructor(options: LiveSessionOptions) {
    this.#options = options;
  }

  get clock(): ClockStatus {
    // Round the time, so that pages receive clock updates only every 100 ms.
    return { nowMs: Math.floor(this.#nowMs / 100) * 100, speed: 1 };
  }

  async introduce(): Promise<Introduction> {
    const { introduction, cluster, polled, prompt } = this.#options;
    return {
      ...introduction,
      world: 'threads',
      charts: await (polled ?? cluster).charts(),
      prompt: prompt?.commands ?? [],
    };
  }

  async look({ at, ...selection }: LookRequest): Promise<LookAnswer | undefined> {
    if (at !== undefined) return undefined;
    const { actors, cluster, polled } = this.#options;
    return (actors && (await lookAtActor(actors, selection))) ?? (polled ?? cluster).actors(selection);
  }

  /** Always samples the present. The disk of a node that is down is not opened, so it keeps its last sample. */
  async sample(): Promise<ClusterSample> {
    const { cluster, sampler } = this.#options;
    const probe = sampler && { module: sampler.module, options: sampler.options };
    const sampleOf = async (node: string): Promise<[string, NodeSample]> => {
      const sample =
        probe &&
        ((await withinTime(PROBE_MS_MAX, NodeGroup.probe(cluster, node, probe))) as NodeSample | undefined);
      if (sample !== undefined) this.#lastSamples.set(node, sample);
      return [
        node,
        {
          ...this.#lastSamples.get(node),
          isUp: cluster.nodes.includes(Number(node)) && cluster.isUp(Number(node)),
        },
      ];
    };
    return {
      atMs: this.#nowMs,
      nodes: Object.fromEntries(await Promise.all(cluster.nodes.map(String).map(sampleOf))),
    };
  }

  compare({ at, offset }: DataRequest, signal?: AbortSignal): Promise<DataComparison | undefined> {
    const { cluster, introduction } = this.#options;
    const { data } = introduction.view;
    if (at !== undefined || data === undefined) return Promise.resolve(undefined);
    const readerOf =
      (node: string): PartReader =>
      (options) =>
        withinTime(
          PROBE_MS_MAX,
          NodeGroup.probe(cluster, node, { module: DATA_PROBE, options }),
        ) as ReturnType<PartReader>;
    return compareData(
      data,
      new Map(cluster.nodes.map(String).map((node) => [node, readerOf(node)])),
      offset,
      signal,
    );
  }

  /** Starts an order without waiting for it. Its outcome is added to the history later. */
  async order(order: PageOrder): Promise<Answer | undefined> {
    const immediate = answerWithoutSystem(order, this.#options.prompt);
    if (immediate !== undefined) return immediate;
    const number = ++this.#orders;
    const append = (event: OrderEvent) => void this.#buffered.push({ atMs: this.#nowMs, ...event });
    append({ event: 'order', order: number, text: orderText(order) });
    void perform(order, this.#options).then((answer) =>
      append({ event: 'outcome', order: number, ...answer }),
    );
    return undefined;
  }

  watched(isWatched: boolean): void {
    clearTimeout(this.#lingerTimer);
    if (isWatched) this.#startTracing();
    else this.#lingerTimer = setTimeout(() => this.#stopTracing(), LINGER_MS).unref();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearTimeout(this.#lingerTimer);
    this.#stopTracing();
  }

  get #nowMs(): number {
    // The watchdogs may report before any record has supplied the cluster's time.
    if (this.#clockReading.nowMs === 0) return 0;
    return this.#clockReading.atMs + performance.now() - this.#clockReading.nowMs;
  }

  #startTracing(): void {
    if (this.#stop !== undefined) return;
    this.history.clear();
    const { cluster } = this.#options;
    this.#unreported = new Set(cluster.nodes.map(String));
    this.#timer = setInterval(() => this.#sort(), INTERVAL_MS);
    if (this.#options.polled !== undefined) {
      const onRecord = (record: TraceRecord): void => this.#onRecord({ ...record, atMs: performance.now() });
      const stopPolling = pollStates(this.#options.polled, onRecord);
      const stopLinks = NodeGroup.hasProcesses(cluster) ? cluster.trace(onRecord) : undefined;
      this.#stop = () => {
        stopPolling();
        stopLinks?.();
      };
      return;
    }
    const stopNodes = cluster.trace((record) => this.#onRecord(record), { sampled: true });
    const stopWatchdogs = NodeGroup.watchdogsOf(cluster).trace((node, change) =>
      this.#buffered.push({
        atMs: this.#nowMs,
        event: 'state',
        node,
        ...change,
        // A crash on request discards the watchdog, and a restart creates another.
        ...(change.after === null && { after: 'stopped', on: 'stop' }),
        ...(change.on === 'xstate.init' && this.#unreported.has(node) && { isEarlier: true as const }),
        outlivesNode: true,
      }),
    );
    this.#stop = () => {
      stopNodes();
      stopWatchdogs();
    };
  }

  #stopTracing(): void {
    this.#stop?.();
    this.#stop = undefined;
    clearInterval(this.#timer);
    this.#buffered = [];
  }

  #onRecord(record: TraceRecord): void {
    if (record.atMs > this.#clockReading.atMs || this.#clockReading.nowMs === 0)
      this.#clockReading = { atMs: record.atMs, nowMs: performance.now() };
    if (isShown(record))
      this.#buffered.push(this.#isEarlier(record) ? { ...record, isEarlier: true } : record);
  }

  /** A node's first record says whether it is up. Its actors follow directly. */
  #isEarlier(record: TraceRecord): boolean {
    if (record.event === 'state' && record.before === null && record.node === this.#reporting) return true;
    const isFirst =
      (record.event === 'start' || record.event === 'crash') && this.#unreported.delete(record.node);
    this.#reporting = isFirst ? record.node : undefined;
    return isFirst;
  }

  #sort(): void {
    const untilMs = this.#nowMs - REORDER_WINDOW_MS;
    const due = this.#buffered.filter(({ atMs }) => atMs <= untilMs);
    if (due.length === 0) return;
    this.#buffered = this.#buffered.filter(({ atMs }) => atMs > untilMs);
    // The sort is stable. A record that arrives too late from a busy thread gets the time of the last record.
    for (const record of due.sort((one, other) => one.atMs - other.atMs)) {
      this.#lastMs = Math.max(this.#lastMs, record.atMs);
      this.history.add({ ...record, atMs: this.#lastMs });
    }
  }
}
