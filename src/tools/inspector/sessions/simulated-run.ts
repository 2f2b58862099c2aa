import { setImmediate as nextTurn } from 'node:timers/promises';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { isSynodError } from '../../../../actors/support/errors.ts';
import type { NodeGroup } from '../../../cluster/node-group.ts';
import type { Prompt } from '../../shell/page-prompt.ts';
import { isShown } from '../events.ts';
import type { History } from '../history.ts';
import type { HistoryRecord, PageOrder } from '../messages.ts';
import { orderText, perform } from '../orders.ts';

/** A simulated system that is starting. */
export interface Simulation {
  readonly cluster: NodeGroup;
  readonly world: SimulatedHost;
  readonly prompt?: Prompt;
  readonly script?: {
    /** Aborted once the script has ended. */
    readonly signal: AbortSignal;
    /** Called before each order of the viewer that changes the system. */
    interrupt(): void;
  };
}

/** Must create an identical system on every call, because rewinding reruns it from the start. */
export type MakeSimulation = (trace: (record: HistoryRecord) => void) => Simulation | Promise<Simulation>;

/** After this many steps, the process handles its requests and signals. */
const STEPS_PER_TURN = 2000;

/** An executed order and its position in the run, kept for replay. */
export interface PastOrder {
  readonly step: number;
  readonly atMs: number;
  readonly order: PageOrder;
}

/** One execution of a simulated system. */
export class Run {
  simulation!: Simulation;
  /** The number of simulation events and orders executed so far. */
  steps = 0;
  #orders = 0;
  /** Receives the records, each marked with its step. Only the run that the page shows has one. */
  history: History | undefined;

  static async start(make: MakeSimulation, history?: History): Promise<Run> {
    const run = new Run();
    run.history = history;
    run.simulation = await make((record) => {
      if (isShown(record)) run.history?.add(record, Math.max(1, run.steps));
    });
    // The first step starts the nodes.
    await run.step();
    return run;
  }

  async close(): Promise<void> {
    this.history = undefined;
    await this.simulation.cluster[Symbol.asyncDispose]();
  }

  get nowMs(): number {
    return this.simulation.world.clock.now();
  }

  async step(): Promise<void> {
    this.steps += 1;
    await this.simulation.world.step();
    if (this.steps % STEPS_PER_TURN === 0) await nextTurn();
  }

  /** Starts an order at `atMs`, which must precede the next event. Does not wait for the outcome. */
  async order(order: PageOrder, atMs: number): Promise<void> {
    // Events can be due at this very time, such as the next command of a script. They belong to the step of the order.
    this.steps += 1;
    this.simulation.script?.interrupt();
    await this.simulation.world.run(atMs);
    const number = ++this.#orders;
    const emit = (event: 'order' | 'outcome', text: string, failed = false) => {
      const record = { atMs: this.nowMs, event, order: number, text };
      this.history?.add((event === 'outcome' ? { ...record, failed } : record) as HistoryRecord, this.steps);
    };
    emit('order', orderText(order));
    const { cluster, prompt, world } = this.simulation;
    perform(order, cluster, prompt, world).then(
      (text) => emit('outcome', text),
      (error: unknown) => emit('outcome', isSynodError(error) ? error.message : String(error), true),
    );
    // Let the work that needs no virtual time finish now.
    await nextTurn();
  }

  /** Replays the orders of another run, up to `step`. */
  async follow(orders: readonly PastOrder[], step: number): Promise<void> {
    while (this.steps < step) {
      const entry = orders[this.#orders];
      if (entry?.step === this.steps + 1) await this.order(entry.order, entry.atMs);
      else await this.step();
    }
  }
}
