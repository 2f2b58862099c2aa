import { setImmediate as nextTurn } from 'node:timers/promises';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { NodeGroup } from '../../../cluster/node-group.ts';
import type { Prompt } from '../../shell/page-prompt.ts';
import { isShown } from '../events.ts';
import type { History } from '../history.ts';
import type { HistoryRecord, OrderEvent, PageOrder } from '../messages.ts';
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

  /** Starts an order at `atMs`, which must precede the next event. Does not wait for an outcome that takes virtual time. */
  async order(order: PageOrder, atMs: number): Promise<void> {
    const { script, world } = this.simulation;
    // Events can be due at this very time, such as the next command of a script. They belong to the step of the order.
    this.steps += 1;
    script?.interrupt();
    await world.run(atMs);
    const number = ++this.#orders;
    const emit = (event: OrderEvent) => this.history?.add({ atMs: this.nowMs, ...event }, this.steps);
    emit({ event: 'order', order: number, text: orderText(order) });
    const ending = perform(order, this.simulation).then((answer) =>
      emit({ event: 'outcome', order: number, ...answer }),
    );
    // A delivery runs the world itself. Other orders get a turn for the work that needs no virtual time.
    await (order.do === 'deliver' ? ending : nextTurn());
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
