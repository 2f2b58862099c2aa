import type { Random } from '../../../actors/core/world.ts';
import { TURN_STEPS } from '../../../actors/core/world.ts';
import type { Pace, SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import {
  type FaultEvent,
  type RecordedFaults,
  type RecordedStrike,
  recordedFaultsIn,
} from '../../traces/experiment-record.ts';
import type { Fault, Injector, Strike } from './faults/fault.ts';
import { FAULT_NAMES, FAULTS, type Strengths } from './faults/index.ts';
import { pick, takeRandom } from './pick.ts';
import { RecordedRandom } from './recorded-random.ts';
import type { Runner } from './runner.ts';
import type { System } from './system.ts';
import { hasDamagedDisk } from './watch/disk-watch.ts';

export interface FaultInjectorOptions {
  readonly system: System;
  readonly runner: Runner;
  readonly random: Random;
  readonly faults: Strengths;
  /** If set, at most this many nodes crash, and none restarts. */
  readonly crashStop?: number | undefined;
  /** The message types that advance the protocol. A node may crash after sending any of them. */
  readonly steps: readonly string[];
  /** The message types that administrators send. */
  readonly orders: readonly string[];
  /** The injector adds a node to this set when the node may crash at any moment. */
  readonly markedForCrash: Set<string>;
  /** The faults of an earlier experiment, to inject instead of drawing new ones. */
  readonly recorded: RecordedFaults | undefined;
  /** How long to continue after a recording that a failure cut short. */
  readonly remainderMs?: number | undefined;
  readonly onEvent: (event: FaultEvent) => void;
}

interface PossibleInjection extends Pick<RecordedStrike, 'fault' | 'kind'> {
  readonly weight: number;
  readonly strike: Strike;
}

const RESTART_MS_MAX = 2000;
/**
 * A recording is cut short if its experiment failed. The replay then runs this much longer for the failure to
 * reappear.
 */
const REMAINDER_MS = 60_000;
/** A busy node starts a flush within this many events. */
const FLUSH_STEPS_MAX = 100;
const NOTHING: PossibleInjection = { fault: 'nothing', kind: 0, weight: 0, strike: async () => {} };
const CALM_PACE: Pace = { turnMsMax: 0, flushMsMax: 1 };
const CALM: Parameters<SimulatedHost['changeNetwork']>[0] = {
  lossProbability: 0,
  clientLossProbability: 0,
  duplicateProbability: 0,
  reorderProbability: 0,
  latencyMsMax: 0.5,
};

/** Injects faults into a system at random times, and heals the system at the end. */
export class FaultInjector implements Injector {
  readonly host: SimulatedHost;
  readonly random: RecordedRandom;
  /** Decides which fault is injected and when. The injections themselves draw from {@link random}. */
  readonly #schedule: Random;
  readonly #options: FaultInjectorOptions;
  readonly #events: FaultEvent[] = [];
  readonly #possible: readonly PossibleInjection[];
  readonly #weights: number;
  #injected = 0;
  #performed = 0;

  constructor(options: FaultInjectorOptions) {
    const { system, random, faults } = options;
    this.host = system.host;
    this.random = new RecordedRandom(random);
    this.#schedule = random;
    this.#options = options;
    this.#possible = FAULT_NAMES.flatMap((name) => {
      const fault: Fault = FAULTS[name];
      const strength = faults[name];
      if (strength === undefined) return [];
      const strikes = [...(fault.strikes?.(strength) ?? []), ...(system.strikes?.[name] ?? [])];
      return strikes.map(([weight, strike], kind) => ({ fault: name, kind, weight, strike }));
    });
    this.#weights = this.#possible.reduce((sum, { weight }) => sum + weight, 0);
  }

  /** The number of fault injections so far. */
  get struck(): number {
    return this.#injected;
  }

  /** The faults injected so far. */
  get record(): RecordedFaults {
    return recordedFaultsIn(this.#events);
  }

  /** Injects faults for `ms`, with up to `calmMsMax` between two injections. */
  async run(ms: number, calmMsMax: number): Promise<void> {
    const { runner, recorded } = this.#options;
    if (recorded !== undefined) return this.#repeat(recorded);
    const untilMs = this.host.clock.now() + ms;
    while (this.host.clock.now() < untilMs) {
      const waitMs = this.#schedule.next() * calmMsMax;
      await runner.run(waitMs);
      // A fault can be injected between any two events, even if they have the same virtual time.
      const steps = this.#schedule.integer(0, 12);
      await this.#step(steps);
      const { fault, kind, strike } = this.#drawInjection();
      await this.#inject({ fault, kind, waitMs, steps, draws: [] }, strike);
    }
  }

  /**
   * Runs a step of the experiment and records it as a fault injection. A replay reuses the recorded random
   * numbers.
   */
  async perform(step: string, strike: Strike): Promise<void> {
    const { draws = [] } = this.#options.recorded?.afterwards[this.#performed] ?? {};
    this.#performed += 1;
    await this.#inject({ fault: step, kind: 0, waitMs: 0, steps: 0, draws }, strike);
  }

  /**
   * Stops injecting faults. If crashes are enabled, crashes all nodes with probability 0.5 while the clients
   * are still running.
   */
  async stop(): Promise<void> {
    const { recorded, faults, crashStop } = this.#options;
    const isDrawn =
      recorded?.calm?.powerFails ?? (faults.crash !== undefined && this.#schedule.next() >= 0.5);
    const powerFails = isDrawn && crashStop === undefined;
    this.#emit({ event: 'calm', powerFails });
    if (!powerFails) return;
    for (const name of this.nodes) await this.crash(name);
  }

  /** Removes all faults: restarts all crashed nodes, restores all links and resets the network settings. */
  async heal(): Promise<void> {
    const { system, runner, markedForCrash } = this.#options;
    this.host.changeNetwork(CALM);
    this.host.mendLinks();
    this.host.loseLate();
    for (const name of this.host.running) {
      this.host.disarm(name);
      this.host.pause(name, 0);
    }
    markedForCrash.clear();
    for (const name of this.nodes) this.host.changePace(name, CALM_PACE);
    // The system notices a crash that has just happened only after time advances.
    await runner.run(1);
    for (const name of this.nodes) await this.restart(name);
    for (const name of this.nodes) if (hasDamagedDisk(this.host, name)) await this.#crashAndRestart(name);
    if (system.heal !== undefined) await runner.runWhile(system.heal(), RESTART_MS_MAX);
  }

  get nodes(): readonly string[] {
    return this.#options.system.nodes;
  }

  randomNode(): string {
    return pick(this.random, this.nodes);
  }

  randomStep(): string | undefined {
    const { steps } = this.#options;
    return pick(this.random, steps);
  }

  randomOrder(): string | undefined {
    const { orders } = this.#options;
    return orders[this.random.integer(0, orders.length)];
  }

  shuffled(names: readonly string[]): string[] {
    const remaining = [...names];
    return names.map(() => takeRandom(this.random, remaining));
  }

  async crash(name: string): Promise<void> {
    const { system, runner } = this.#options;
    if (!this.nodes.includes(name) || !this.#mayCrash(name)) return;
    await runner.runWhile(system.crash(name), RESTART_MS_MAX);
  }

  async restart(name: string): Promise<void> {
    const { system, runner, crashStop } = this.#options;
    if (!this.nodes.includes(name) || crashStop !== undefined) return;
    if (!this.host.running.includes(name) && this.host.memoryOf(name) === 'lost')
      await this.#restartRecovered();
    const restarted = system.restart(name).catch((error: unknown) => {
      // The node may have been removed in the meantime.
      if (this.nodes.includes(name)) throw error;
    });
    await runner.runWhile(restarted, RESTART_MS_MAX);
  }

  crashAfter(name: string, messages: number): void {
    if (!this.#mayCrash(name)) return;
    const { markedForCrash, steps } = this.#options;
    markedForCrash.add(name);
    if (this.host.running.includes(name)) this.host.killAfter(name, messages, steps);
  }

  crashInTurn(name: string, turns: number): void {
    if (!this.#mayCrash(name)) return;
    this.#options.markedForCrash.add(name);
    this.host.interruptAt(name, pick(this.random, TURN_STEPS), turns);
  }

  async loseFiles(name: string): Promise<void> {
    if (!this.#mayLoseFiles(name)) return;
    await this.crash(name);
    // In the meantime, the node may have been removed, or other nodes may have been lost.
    if (!this.#mayLoseFiles(name)) return;
    this.host.forget(name);
    await this.restart(name);
  }

  async tearWrite(name: string): Promise<void> {
    for (let steps = 0; steps < FLUSH_STEPS_MAX && !this.#isFlushing(name); steps++)
      await this.#options.runner.step();
    if (!this.#isFlushing(name) || !this.#mayLoseFiles(name)) return;
    this.host.killTorn(name);
    await this.#crashAndRestart(name);
  }

  corrupt(name: string): void {
    if (!this.#mayLoseFiles(name)) return;
    this.host.rot(name, this.random.next() < 0.5 ? 'journal' : 'store', this.random.next());
  }

  cut(a: string, b: string): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  cutOneWay(from: string, to: string): void {
    if (from !== to) this.host.linkOneWay(from, to, false);
  }

  /** Returns whether a node may crash. For an in-memory node, a crash is equivalent to losing its files. */
  #mayCrash(name: string): boolean {
    const { crashStop, markedForCrash } = this.#options;
    if (crashStop !== undefined) {
      const down = this.nodes.filter((node) => !this.host.running.includes(node));
      if (new Set([name, ...down, ...markedForCrash]).size > crashStop) return false;
    }
    return !this.#isVolatile || this.#mayLoseFiles(name);
  }

  #mayLoseFiles(name: string): boolean {
    return this.nodes.includes(name) && (this.#options.system.mayLoseFiles?.(name) ?? false);
  }

  #isFlushing(name: string): boolean {
    return this.nodes.includes(name) && this.host.isFlushing(name);
  }

  /**
   * Restarts the nodes that have recovered from losing their files. The host allows only a minority of nodes
   * to start without files, and counts a recovered node toward that minority until it restarts.
   */
  async #restartRecovered(): Promise<void> {
    if (this.#isVolatile) return;
    for (const name of this.host.running) {
      if (!this.nodes.includes(name) || this.host.memoryOf(name) !== 'lost') continue;
      // The recovered data may not be on disk yet.
      for (let steps = 0; steps < FLUSH_STEPS_MAX && this.#isFlushing(name); steps++)
        await this.#options.runner.step();
      await this.#crashAndRestart(name);
    }
  }

  async #crashAndRestart(name: string): Promise<void> {
    await this.crash(name);
    await this.restart(name);
  }

  get #isVolatile(): boolean {
    return this.#options.faults.volatile !== undefined;
  }

  async #repeat({ strikes, calm }: RecordedFaults): Promise<void> {
    const { runner } = this.#options;
    for (const recorded of strikes) {
      const { fault, kind, waitMs, steps } = recorded;
      await runner.run(waitMs);
      await this.#step(steps);
      const known =
        this.#possible.find((strike) => strike.fault === fault && strike.kind === kind) ?? NOTHING;
      await this.#inject(recorded, known.strike);
    }
    if (calm === undefined) await runner.run(this.#options.remainderMs ?? REMAINDER_MS);
  }

  async #step(steps: number): Promise<void> {
    for (let remaining = steps; remaining > 0; remaining--) await this.#options.runner.step();
  }

  async #inject({ draws, ...injection }: RecordedStrike, strike: Strike): Promise<void> {
    this.#emit({ event: 'strike', ...injection });
    this.random.begin(draws);
    try {
      await strike(this);
    } finally {
      this.#emit({ event: 'struck', draws: this.random.draws });
    }
    this.#injected += 1;
    this.#options.runner.violations.throwFirst();
  }

  #emit(event: FaultEvent): void {
    this.#events.push(event);
    this.#options.onEvent(event);
  }

  #drawInjection(): PossibleInjection {
    let remaining = this.#schedule.next() * this.#weights;
    for (const strike of this.#possible) {
      remaining -= strike.weight;
      if (remaining < 0) return strike;
    }
    return NOTHING;
  }
}
