import type { Chart } from '../../core/inspection/chart.ts';
import type {
  NodeWorker,
  WorkerContext,
  WorkerListener,
  WorkerProgram,
  WorkerReference,
} from '../../core/worker.ts';
import type { Alarm, Cancel, Clock } from '../../core/world.ts';

/** The services that a simulated worker needs from its node. */
export interface SimulatedWorkerHome {
  readonly clock: Clock;
  readonly timeMs: () => number;
  readonly alarm: Alarm;
  /** Schedules an event at the node's pace. Events can overtake one another. */
  hop(run: () => void): void;
  /** Wraps an event so that it waits while the node is paused, and is dropped after the node stops. */
  whileAlive(run: () => void): () => void;
  /** Lets promise jobs run before the next event. */
  settle(): void;
  /** Runs work in real time, while virtual time is paused. */
  load(work: () => Promise<void>): Promise<void>;
  loadWorker(reference: WorkerReference, context: WorkerContext): Promise<WorkerProgram>;
  failed(error: unknown): void;
}

/** The simulated counterpart of one worker thread. */
interface Incarnation {
  program?: WorkerProgram;
  hasEnded: boolean;
}

/** A worker that runs on the simulator's thread, in virtual time. */
export class SimulatedWorker implements NodeWorker {
  charts: Readonly<Record<string, Chart>> = {};
  readonly #reference: WorkerReference;
  readonly #home: SimulatedWorkerHome;
  readonly #toWorker: (() => void)[] = [];
  readonly #toNode: (() => void)[] = [];
  #incarnation: Incarnation = { hasEnded: false };
  #listener: WorkerListener | undefined;

  constructor(reference: WorkerReference, home: SimulatedWorkerHome) {
    this.#reference = structuredClone(reference);
    this.#home = home;
  }

  /** Resolves when the worker has loaded. */
  async start(): Promise<void> {
    const incarnation = this.#incarnation;
    try {
      incarnation.program = await this.#home.loadWorker(
        structuredClone(this.#reference),
        this.#contextOf(incarnation),
      );
      this.charts = incarnation.program.charts;
    } catch (error) {
      incarnation.hasEnded = true;
      throw error;
    }
  }

  post(frame: Uint8Array<ArrayBuffer>): void {
    const incarnation = this.#incarnation;
    this.#send(this.#toWorker, () => {
      if (!incarnation.hasEnded) incarnation.program?.receive(frame);
    });
  }

  listen(listener: WorkerListener | undefined): void {
    this.#listener = listener;
  }

  /**
   * Crashes the worker. The node is notified after the frames that the worker has already posted, and then
   * gets a replacement.
   */
  crash(): void {
    if (this.#incarnation.hasEnded) return;
    this.#incarnation.hasEnded = true;
    this.#send(this.#toNode, () => {
      this.#incarnation = { hasEnded: false };
      this.#listener?.ended({ reason: 'exited', owner: 0, step: 0 });
      void this.#home.load(() => this.start().catch((error: unknown) => this.#home.failed(error)));
    });
  }

  #contextOf(incarnation: Incarnation): WorkerContext {
    const { clock, timeMs, alarm, whileAlive } = this.#home;
    const event = (run: () => void) => (): void => {
      if (!incarnation.hasEnded) this.#run(run);
    };
    const soon = (run: () => void): void => clock.soon(whileAlive(event(run)));
    const after = (ms: number, run: () => void): Cancel => {
      // The node's clock cannot cancel a timer that a pause has postponed.
      let isCancelled = false;
      const fire = event(run);
      const cancel = clock.after(ms, () => {
        if (!isCancelled) fire();
      });
      return () => {
        isCancelled = true;
        cancel();
      };
    };
    return {
      clock: { now: () => clock.now(), soon, after, noteWork: clock.noteWork },
      timeMs,
      alarm: (dueMs, run) => alarm(dueMs, event(run)),
      post: (frame) => {
        if (!incarnation.hasEnded) this.#send(this.#toNode, () => this.#listener?.receive(frame));
      },
      runAs: (_owner, _step, run) => run(),
      whenIdle: soon,
    };
  }

  /** Each event delivers the oldest entry of its queue, so the order holds however the events are delayed. */
  #send(queue: (() => void)[], deliver: () => void): void {
    queue.push(deliver);
    this.#home.hop(() => this.#run(queue.shift()!));
  }

  #run(run: () => void): void {
    this.#home.settle();
    try {
      run();
    } catch (error) {
      this.#home.failed(error);
    }
  }
}
