import type { NodeContents } from '../../../../actors/core/inspection/probe.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { Trace } from '../../../traces/trace.ts';
import type { EventTrace } from '../../model-checker/counterexamples/event-trace.ts';
import { loadProtocol } from '../../simulation/load-protocol.ts';
import { rerun } from '../../simulation/replay.ts';
import { isShown } from '../events.ts';
import { History } from '../history.ts';
import type { ClockStatus, DataRequest, Introduction, LookAnswer, LookRequest } from '../messages.ts';
import { offenderIn } from '../offender.ts';
import { chartsOf } from '../protocol-charts.ts';
import { displayOf } from '../protocol-display.ts';
import { programViewOf } from '../protocol-views.ts';
import { compareData, copyingReader, type PartReader } from '../samples/compare-data.ts';
import { type Sampler, sampleNode, sampleWorld } from '../samples/sample-node.ts';
import type { ClusterSample, DataComparison, NodeSample } from '../samples/samples.ts';
import type { Session } from './session.ts';

/** A session for a recorded run. If the run was simulated, actor contexts are recovered by replaying it. */
export class RecordedSession implements Session {
  readonly history = new History(Number.POSITIVE_INFINITY);
  readonly clock: ClockStatus;
  readonly #trace: Trace;
  readonly #explored: EventTrace | undefined;
  #introduction: Promise<Introduction> | undefined;
  #sampler: Sampler | undefined;
  #lastReplay: Promise<unknown> = Promise.resolve();

  /** @param explored Recovers the nodes of a trace that the simulator cannot replay. */
  constructor(trace: Trace, explored?: EventTrace) {
    this.#explored = explored;
    this.#trace = trace;
    for (const [index, record] of trace.records.entries())
      if (isShown(record)) this.history.add(record, index + 1);
    this.clock = { nowMs: trace.records.at(-1)?.atMs ?? 0, speed: 0 };
  }

  introduce(): Promise<Introduction> {
    this.#introduction ??= this.#describe();
    return this.#introduction;
  }

  async #describe(): Promise<Introduction> {
    const { file, header, outcome } = this.#trace;
    const { run } = header;
    const isRace = run.world === 'race';
    const protocol = isRace ? undefined : await loadProtocol(run.protocol).catch(() => undefined);
    const charts = isRace ? hosted(run.charts) : protocol === undefined ? {} : await chartsOf(protocol);
    const { view, sampler } =
      protocol === undefined ? { view: programViewOf(run.protocol, []) } : await displayOf(protocol);
    this.#sampler = sampler;
    return {
      title: view.title,
      subtitle: file,
      world: 'recorded',
      view,
      charts,
      prompt: [],
      ...(isRace && { isRace }),
      ...(outcome.violated && {
        violation: {
          invariant: outcome.invariant,
          message: outcome.message,
          ...offenderIn(this.#trace, view),
          ...(outcome.occurredMs !== undefined && { occurredMs: outcome.occurredMs }),
        },
      }),
    };
  }

  async look({ at, ...selection }: LookRequest, signal?: AbortSignal): Promise<LookAnswer | undefined> {
    if (this.#trace.header.run.world !== 'simulated') return undefined;
    const actors = await this.#inTurn(at, signal, async (until) =>
      this.#explored === undefined
        ? (await rerun(this.#trace, { until, selection, ...(signal && { signal }) })).actors
        : this.#explored.actorsAfter(until, selection),
    );
    return Object.fromEntries([...actors].filter(([, views]) => views.length > 0));
  }

  async sample(at?: number, signal?: AbortSignal): Promise<ClusterSample> {
    const nodes: Record<string, NodeSample> = {};
    let sample: ClusterSample = { atMs: 0, nodes };
    await this.introduce();
    const sampler = this.#sampler;
    await this.#readAt(at, signal, {
      world(world) {
        sample = sampleWorld(world, sampler);
      },
      node(node, contents) {
        nodes[node] = (sampler?.probe ?? sampleNode)(contents);
      },
    });
    return sample;
  }

  async compare({ at, offset }: DataRequest, signal?: AbortSignal): Promise<DataComparison | undefined> {
    const { data } = (await this.introduce()).view;
    if (data === undefined) return undefined;
    const readers = new Map<string, PartReader>();
    const node = (name: string, contents: NodeContents): void =>
      void readers.set(name, copyingReader(contents, data));
    await this.#readAt(at, signal, {
      world(world) {
        for (const name of world.nodes) node(name, world.contentsOf(name));
      },
      node,
    });
    return readers.size === 0 ? undefined : compareData(data, readers, offset, signal);
  }

  /** Replays the run up to a record, and passes on its world or its nodes. Passes nothing if that is impossible. */
  async #readAt(
    at: number | undefined,
    signal: AbortSignal | undefined,
    read: { world(world: SimulatedHost): void; node(node: string, contents: NodeContents): void },
  ): Promise<void> {
    if (this.#trace.header.run.world !== 'simulated') return;
    await this.#inTurn<unknown>(at, signal, (until) =>
      this.#explored === undefined
        ? rerun(this.#trace, { until, selection: { actorsMax: 0 }, ...(signal && { signal }) }, (world) => {
            // The replay of another release's trace can be at another moment by then.
            if (world.clock.now() === this.#trace.records[until - 1]?.atMs) read.world(world);
          })
        : this.#explored.contentsAfter(until, read.node),
    );
  }

  /** Serializes the requests, because each one runs a simulation. `until` counts the records of the trace. */
  #inTurn<Result>(
    at: number | undefined,
    signal: AbortSignal | undefined,
    work: (until: number) => Promise<Result>,
  ): Promise<Result> {
    const replaying = this.#lastReplay.then(() => {
      signal?.throwIfAborted();
      return work(this.history.markOf(at ?? this.history.end - 1) ?? this.#trace.records.length);
    });
    this.#lastReplay = replaying.catch(() => {});
    return replaying;
  }

  /** Does nothing, because a recorded run cannot be changed. */
  async order(): Promise<undefined> {}

  watched(): void {}

  async [Symbol.asyncDispose](): Promise<void> {}
}

/** Marks the charts as those of a user's machines, and titles each with the name of its machine. */
function hosted(charts: Introduction['charts']): Introduction['charts'] {
  return Object.fromEntries(
    Object.entries(charts).map(([key, chart]) => [key, { ...chart, key, isHosted: true }]),
  );
}
