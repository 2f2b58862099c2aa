import { pause, type Random } from '../../../../actors/core/world.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import type { Call, History } from './history.ts';
import { payloadOf } from './payload.ts';
import { DELAYS_MS, type RecorderEvent } from './recorder-machine.ts';
import type { Sender } from './sender.ts';

export interface WorkloadOptions {
  readonly history: History;
  readonly random: Random;
  /**
   * The actor ids. The first actor is never stopped, finished or made to throw, so any failure that affects
   * it is a violation.
   */
  readonly actors: readonly string[];
  /** The maximum pause between two bursts of calls from one sender. */
  readonly pauseMsMax: number;
  /** Senders stop when the history has this many calls, which bounds the cost of checking it. */
  readonly callsMax: number;
}

type Choice<Value> = readonly [weight: number, value: Value];

const BURST_MAX = 7;
const PROMISE_MS_MAX = 100;
const SHORT_TIMEOUT_MS_MAX = 200;
/** Error codes after which a sender may replace the actor, so that the workload always has live actors. */
const GONE: readonly (string | undefined)[] = [
  'SYNOD_ACTOR_ENDED',
  'SYNOD_ACTOR_FAILED',
  'SYNOD_NO_SUCH_ACTOR',
];

/**
 * Makes random calls from several senders to a few actors, using only the public API and the history's clock.
 */
export class Workload {
  readonly #options: WorkloadOptions;
  readonly #random: Random;
  /**
   * These weights are 0 in some workloads, because a rare kind of call reveals its bugs sooner when other
   * kinds are absent.
   */
  readonly #throwing: number;
  readonly #stopping: number;
  readonly #timeoutProbability: number;
  readonly #senders: Sender[] = [];
  readonly #pending: Promise<unknown>[] = [];
  #isStopped = false;

  constructor(options: WorkloadOptions) {
    const { random } = options;
    this.#options = options;
    this.#random = random;
    this.#throwing = random.next() < 0.7 ? random.integer(1, 5) : 0;
    this.#stopping = random.next() < 0.7 ? random.integer(1, 3) : 0;
    this.#timeoutProbability = random.next() < 0.3 ? 0.2 : 0;
  }

  async startActors(sender: Sender): Promise<void> {
    await Promise.all(this.#options.actors.map((actor) => sender.start(actor)));
  }

  /** Starts making calls through a sender until {@link stop} is called. */
  add(sender: Sender): void {
    this.#senders.push(sender);
    this.#pending.push(this.#run(sender));
  }

  /**
   * Stops the workload. Resolves once every call has a response and no timed-out call can still take effect.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#pending);
    const { actors } = this.#options;
    // Calls are ordered, so a read completes after all timed-out calls from the same sender.
    await Promise.all(this.#senders.flatMap((sender) => actors.map((actor) => sender.getSnapshot(actor))));
  }

  async #run(sender: Sender): Promise<void> {
    const { history, pauseMsMax, callsMax, actors } = this.#options;
    const random = this.#random;
    const bursts: Promise<unknown>[] = [];
    while (!this.#isStopped && history.calls.length < callsMax) {
      const actor = pick(random, actors);
      const length = random.next() < 0.3 ? random.integer(2, BURST_MAX) : 1;
      const burst = Promise.all(Array.from({ length }, () => this.#call(sender, actor))).then((calls) =>
        this.#replaceIfGone(sender, actor, calls),
      );
      bursts.push(burst);
      if (random.next() < 0.2) await burst;
      await pause(history.clock, random.next() * pauseMsMax);
    }
    await Promise.all(bursts);
  }

  async #replaceIfGone(sender: Sender, actor: string, calls: readonly (Call | undefined)[]): Promise<void> {
    if (this.#isStopped || this.#stopping === 0) return;
    if (calls.some((call) => GONE.includes(call?.error?.code)) && this.#random.next() < 0.4)
      await this.#replace(sender, actor);
  }

  async #replace(sender: Sender, actor: string): Promise<void> {
    await Promise.all([sender.stop(actor), sender.start(actor)]);
  }

  async #call(sender: Sender, actor: string): Promise<Call | undefined> {
    const random = this.#random;
    const isProtected = actor === this.#options.actors[0];
    const stopping = isProtected ? 0 : this.#stopping;
    const timeoutMs =
      random.next() < this.#timeoutProbability ? random.integer(1, SHORT_TIMEOUT_MS_MAX) : undefined;
    const eventOf = (id: string): RecorderEvent => this.#drawEvent(sender, id, isProtected);
    return this.#choose<() => Promise<Call | undefined> | undefined>([
      [40, () => sender.deliver(actor, 'send', eventOf, timeoutMs)],
      [28, () => sender.deliver(actor, 'ask', eventOf, timeoutMs)],
      [10, () => sender.getSnapshot(actor, timeoutMs)],
      [2, () => sender.start(actor, timeoutMs)],
      [stopping, () => sender.stop(actor, timeoutMs)],
      [stopping, () => this.#replace(sender, actor).then(() => undefined)],
      [4, () => void sender.subscribe(actor)],
      [2, () => void sender.unsubscribeOldest()],
      [3, () => void sender.waitFor(actor, random.integer(0, 4))],
      [1, () => void sender.output(actor)],
    ])();
  }

  #drawEvent(sender: Sender, id: string, isProtected: boolean): RecorderEvent {
    const random = this.#random;
    const { actors } = this.#options;
    const throwing = isProtected ? 0 : this.#throwing;
    const type = this.#choose<Exclude<RecorderEvent['type'], 'ignore'>>([
      [20, 'note'],
      [25, 'count'],
      [6, 'store'],
      [12, 'relay'],
      [8, 'forward'],
      [10, 'arm'],
      [10, 'charge'],
      [throwing, 'throwInAssign'],
      [throwing, 'throwInAction'],
      [isProtected ? 0 : this.#stopping, 'finish'],
    ]);
    switch (type) {
      case 'store':
        return { type, id, payload: payloadOf(id) };
      case 'relay':
      case 'forward':
        return { type, id, to: sender.reference(pick(random, actors)) };
      case 'arm':
      case 'charge': {
        const ms = type === 'arm' ? pick(random, DELAYS_MS) : random.integer(0, PROMISE_MS_MAX);
        return { type, id, ms, isFlaky: throwing > 0 && random.next() < 0.15 };
      }
      default:
        return { type, id };
    }
  }

  #choose<Value>(choices: readonly Choice<Value>[]): Value {
    let remaining = this.#random.integer(
      1,
      choices.reduce((sum, [weight]) => sum + weight, 0),
    );
    return choices.find(([weight]) => {
      remaining -= weight;
      return remaining <= 0;
    })![1];
  }
}
