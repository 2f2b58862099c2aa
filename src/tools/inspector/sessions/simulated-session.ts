import type { Chart } from '../../../../actors/core/inspection/chart.ts';
import { actionNamed } from '../../scenario/actions.ts';
import { History } from '../history.ts';
import type {
  Answer,
  ClockStatus,
  DataRequest,
  HistoryRecord,
  Introduction,
  LookAnswer,
  LookRequest,
  PageOrder,
} from '../messages.ts';
import { answerWithoutSystem } from '../orders.ts';
import { compareData, type PartReader } from '../samples/compare-data.ts';
import { probe } from '../samples/data-probe.ts';
import { type Sampler, sampleWorld } from '../samples/sample-node.ts';
import type { ClusterSample, DataComparison } from '../samples/samples.ts';
import { answerIfHarmless } from './harmless-orders.ts';
import type { Session } from './session.ts';
import { type MakeSimulation, type PastOrder, Run } from './simulated-run.ts';

export interface SimulatedSessionOptions {
  readonly introduction: Omit<Introduction, 'world' | 'charts' | 'prompt'>;
  readonly sampler?: Sampler | undefined;
  readonly make: MakeSimulation;
}

/** The real-time interval at which a playing simulation advances. */
const INTERVAL_MS = 20;
/** The real time that events may use in each interval. */
const BUSY_MS = 12;
/** Stepping gives up after this much virtual time without a visible change. */
const QUIET_MS_MAX = 2000;

const PLAYBACK: readonly PageOrder['do'][] = ['play', 'step', 'command', 'comment', 'next', 'rewind'];

/** A session for a simulated system, which the page can pause, step and rewind. */
export class SimulatedSession implements Session {
  readonly history = new History();
  readonly #options: SimulatedSessionOptions;
  /** Set by the first work in the queue. */
  #run!: Run;
  readonly started: Promise<void>;
  /** Collected at the start, because a node that is down has no charts. */
  readonly #charts: Record<string, Chart> = {};
  #pastOrders: PastOrder[] = [];
  #speed = 0;
  /** The virtual time up to which events have run. */
  #shownMs = 0;
  #isWatched = false;
  #timer: NodeJS.Timeout | undefined;
  /** A second run, used to answer queries about the past. */
  #past: Run | undefined;
  /** Serializes all work on the simulation. */
  #queue: Promise<unknown> = Promise.resolve();
  #isBusy = false;
  /** Counts orders, so that a new order interrupts stepping. */
  #orders = 0;

  constructor(options: SimulatedSessionOptions) {
    this.#options = options;
    this.started = this.#enqueue(async () => {
      this.#run = await Run.start(options.make, this.history);
      const { world } = this.#run.simulation;
      for (const node of world.nodes) Object.assign(this.#charts, await world.charts(node));
    });
  }

  get clock(): ClockStatus {
    return { nowMs: Math.max(this.#shownMs, this.#run?.nowMs ?? 0), speed: this.#speed };
  }

  async introduce(): Promise<Introduction> {
    await this.started;
    const { prompt } = this.#run.simulation;
    return {
      ...this.#options.introduction,
      world: 'simulated',
      charts: this.#charts,
      prompt: prompt?.commands ?? [],
    };
  }

  watched(isWatched: boolean): void {
    this.#isWatched = isWatched;
    this.#schedule();
  }

  async order(order: PageOrder): Promise<string | Answer | undefined> {
    this.#orders += 1;
    if (!PLAYBACK.includes(order.do)) return this.#enqueue(() => this.#execute(order));
    const to = order.do === 'rewind' ? order.to : order.at;
    if (to !== undefined) await this.#enqueue(() => this.#rewind(to));
    switch (order.do) {
      case 'play':
        this.#play(Math.max(0, order.speed));
        return undefined;
      case 'step':
        return this.#stepUntil(() => true);
      case 'command':
        return this.#stepUntil((record) => record.event === 'outcome' || pausesScript(record), 'script');
      case 'comment':
        return this.#stepUntil(pausesScript, 'script');
      case 'next':
        return this.#stepUntil((record) => isChange(record, order.role));
      default:
        return undefined;
    }
  }

  compare({ at, offset }: DataRequest, signal?: AbortSignal): Promise<DataComparison | undefined> {
    return this.#enqueue(async () => {
      const { data } = this.#options.introduction.view;
      signal?.throwIfAborted();
      const { world } = (await this.#runAt(at)).simulation;
      const readerOf =
        (node: string): PartReader =>
        (request) =>
          probe(world.contentsOf(node), request);
      return (
        data && compareData(data, new Map(world.nodes.map((node) => [node, readerOf(node)])), offset, signal)
      );
    });
  }

  look({ at, ...selection }: LookRequest, signal?: AbortSignal): Promise<LookAnswer> {
    return this.#enqueue(async () => {
      signal?.throwIfAborted();
      const run = await this.#runAt(at);
      const { world } = run.simulation;
      const running = world.running.map(async (node) => [node, (await world.actors(node, selection)) ?? []]);
      return Object.fromEntries(await Promise.all(running)) as LookAnswer;
    });
  }

  sample(at?: number, signal?: AbortSignal): Promise<ClusterSample> {
    return this.#enqueue(async () => {
      signal?.throwIfAborted();
      return sampleWorld((await this.#runAt(at)).simulation.world, this.#options.sampler);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#orders += 1;
    clearInterval(this.#timer);
    await this.#enqueue(async () => {
      for (const run of [this.#run, this.#past]) await run?.close();
    });
  }

  #play(speed: number): void {
    this.#speed = speed;
    this.#schedule();
  }

  #schedule(): void {
    clearInterval(this.#timer);
    if (this.#speed === 0 || !this.#isWatched) return;
    let last = performance.now();
    this.#timer = setInterval(() => {
      const now = performance.now();
      const elapsedMs = Math.min(now - last, 10 * INTERVAL_MS) * this.#speed;
      last = now;
      if (!this.#isBusy) void this.#enqueue(() => this.#advanceTo(this.clock.nowMs + elapsedMs));
    }, INTERVAL_MS);
  }

  /** Runs events up to `untilMs`. Stops early if they use too much real time, which slows playback. */
  async #advanceTo(untilMs: number): Promise<void> {
    const { world } = this.#run.simulation;
    const deadline = performance.now() + BUSY_MS;
    while ((world.nextMs ?? Number.POSITIVE_INFINITY) <= untilMs) {
      if (performance.now() > deadline) {
        this.#shownMs = this.#run.nowMs;
        return;
      }
      const seen = this.history.end;
      await this.#run.step();
      if (this.history.from(seen, Number.POSITIVE_INFINITY).some(pausesScript)) {
        this.#shownMs = this.#run.nowMs;
        this.#play(0);
        return;
      }
    }
    this.#shownMs = untilMs;
  }

  /** Pauses playback, then runs events until a record satisfies `isAwaited`. */
  #stepUntil(
    isAwaited: (record: HistoryRecord) => boolean,
    limit: 'quiet' | 'script' = 'quiet',
  ): Promise<string | undefined> {
    this.#play(0);
    return this.#enqueue(async () => {
      const { world, script } = this.#run.simulation;
      if (limit === 'script' && script?.signal.aborted !== false) return 'No script is running';
      const limitMs = limit === 'script' ? Number.POSITIVE_INFINITY : this.#run.nowMs + QUIET_MS_MAX;
      const orders = this.#orders;
      let seen = this.history.end;
      let isFound = false;
      while (!isFound && world.nextMs !== undefined && world.nextMs <= limitMs && orders === this.#orders) {
        await this.#run.step();
        isFound = this.history.from(seen, Number.POSITIVE_INFINITY).some(isAwaited);
        seen = this.history.end;
      }
      this.#shownMs = this.#run.nowMs;
      return isFound || orders !== this.#orders ? undefined : `Nothing changed for ${QUIET_MS_MAX / 1000} s`;
    });
  }

  /** Returns the answer to an order that leaves the run as it is. Such an order neither stops a script nor discards the future. */
  async #execute({ at, ...order }: PageOrder): Promise<Answer | undefined> {
    const shown = await this.#runAt(at);
    const answer =
      answerWithoutSystem(order, shown.simulation.prompt) ?? (await this.#answerAside(order, shown));
    if (answer !== undefined) return answer;
    if (at !== undefined) await this.#rewind(at);
    // The displayed clock may be past the last event, but no event is due before this time.
    const atMs = this.clock.nowMs;
    await this.#run.order(order, atMs);
    this.#pastOrders.push({ step: this.#run.steps, atMs, order });
    return undefined;
  }

  /** An order that would stop a script or discard the future is first tried on a copy of the run. */
  async #answerAside(order: PageOrder, shown: Run): Promise<Answer | undefined> {
    const { steps, simulation } = shown;
    const isScripted = simulation.script !== undefined && this.#pastOrders.every(({ step }) => step > steps);
    if (!isScripted && shown === this.#run) return undefined;
    const action =
      order.do === 'prompt' ? simulation.prompt?.check(order.line).action : actionNamed(order.do);
    const history = new History();
    const copy = await Run.start(this.#options.make, history);
    try {
      await copy.follow(this.#pastOrders, steps);
      return await answerIfHarmless(copy, history, order, action);
    } finally {
      await copy.close();
    }
  }

  async #rewind(to: number): Promise<void> {
    const step = this.history.markOf(to);
    if (step === undefined) return;
    this.#play(0);
    const previous = this.#run;
    const run = await Run.start(this.#options.make);
    await run.follow(this.#pastOrders, step);
    this.#pastOrders = this.#pastOrders.filter((entry) => entry.step <= step);
    let end = to + 1;
    while (this.history.markOf(end) === step) end += 1;
    this.history.cut(end);
    this.#run = run;
    run.history = this.history;
    this.#shownMs = run.nowMs;
    for (const other of [previous, this.#past]) await other?.close();
    this.#past = undefined;
  }

  /** Returns a run positioned at record `at`, or at the present. */
  async #runAt(at: number | undefined): Promise<Run> {
    if (at === undefined || at >= this.history.end - 1) return this.#run;
    const step = this.history.markOf(at) ?? 0;
    if (this.#past === undefined || this.#past.steps > step) {
      await this.#past?.close();
      this.#past = await Run.start(this.#options.make);
    }
    await this.#past.follow(this.#pastOrders, step);
    return this.#past;
  }

  #enqueue<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = this.#queue.then(async () => {
      this.#isBusy = true;
      try {
        return await work();
      } finally {
        this.#isBusy = false;
      }
    });
    this.#queue = done.catch(() => {});
    return done;
  }
}

/** Playback stops at the end of each comment's commands, so that the viewer can read. */
function pausesScript(record: HistoryRecord): boolean {
  return record.event === 'narration' && record.phase !== 'playing';
}

function isChange(record: HistoryRecord, role: string): boolean {
  if (record.event === 'crash' || record.event === 'start') return true;
  return (
    record.event === 'state' && record.actor.startsWith(`${record.node}/${role}`) && record.before !== null
  );
}
