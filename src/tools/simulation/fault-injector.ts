import { CLIENTS } from '../../../actors/core/host.ts';
import type { Random } from '../../../actors/core/world.ts';
import { TURN_STEPS } from '../../../actors/core/world.ts';
import type { Pace, SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import {
  type FaultEvent,
  type RecordedFaults,
  type RecordedInjection,
  recordedFaultsIn,
} from '../../traces/experiment-record.ts';
import type { Fault, Injection, Injector, MoveName } from './faults/fault.ts';
import { FAULT_NAMES, FAULTS, type Strengths } from './faults/index.ts';
import { type TargetedTypes, typeOfRank } from './message-types.ts';
import { pick, pickWeighted, takeRandom } from './pick.ts';
import { RecordedRandom } from './recorded-random.ts';
import type { Runner } from './runner.ts';
import type { SimulatedProtocol, System } from './system.ts';
import { hasDamagedDisk } from './watch/disk-watch.ts';

export interface FaultInjectorOptions extends Pick<SimulatedProtocol, 'crashStop' | 'downMax' | 'reliable'> {
  readonly system: System;
  readonly runner: Runner;
  readonly random: Random;
  readonly faults: Strengths;
  readonly types: TargetedTypes;
  /** The injector adds a node to this set when the node may crash at any moment. */
  readonly markedForCrash: Set<string>;
  /** The faults of an earlier experiment, to inject instead of drawing new ones. */
  readonly recorded: RecordedFaults | undefined;
  /** How long to continue after a recording that a failure cut short. */
  readonly remainderMs?: number | undefined;
  readonly onEvent: (event: FaultEvent) => void;
}

interface PossibleInjection extends Pick<RecordedInjection, 'fault' | 'kind'> {
  readonly weight: number;
  readonly inject: Injection;
  readonly move?: MoveName;
}

/** A move of a short run. */
export interface Move {
  /** `other` is any injection of a long run. */
  readonly name: MoveName | 'other';
  /** The index of the node that the move affects, if it affects one. By default, that is drawn. */
  readonly node?: number | undefined;
}

const AT_START_MAX = 3;
const RESTART_MS_MAX = 2000;
/**
 * A recording is cut short if its experiment failed. The replay then runs this much longer for the failure to
 * reappear.
 */
const REMAINDER_MS = 60_000;
/** A busy node starts a flush within this many events. */
const FLUSH_STEPS_MAX = 100;
/** An interrupted recovery ends at one of this many first types of message, if it gets there within `RECOVERY_MS`. */
const RECOVERY_TYPES_MAX = 3;
const RECOVERY_MS = 50;
const RECOVERY_CRASHES_MAX = 5;
const NOTHING: PossibleInjection = { fault: 'nothing', kind: 0, weight: 0, inject: async () => {} };
const CALM_PACE: Pace = { turnMsMax: 0, flushMsMax: 1 };
const CALM: Parameters<SimulatedHost['changeNetwork']>[0] = {
  lossProbability: 0,
  clientLossProbability: 0,
  duplicateProbability: 0,
  reorderProbability: 0,
  echoProbability: 0,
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
  #injected = 0;
  #performed = 0;
  /** The last target of {@link loseFiles}. */
  #emptied: string | undefined;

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
      const weighted = [...(fault.injections?.(strength) ?? []), ...(system.injections?.[name] ?? [])];
      const moves = Object.entries(fault.moves?.(strength) ?? {}) as [MoveName, Injection][];
      return [
        ...weighted.map(([weight, inject]) => ({ weight, inject })),
        ...moves.map(([move, inject]) => ({ weight: 0, inject, move })),
      ].map((injection, kind) => ({ fault: name, kind, ...injection }));
    });
  }

  /** The number of fault injections so far. */
  get injected(): number {
    return this.#injected;
  }

  /** The faults injected so far. */
  get record(): RecordedFaults {
    return recordedFaultsIn(this.#events);
  }

  /** Injects up to three of these faults simultaneously, or those that a recording has at its start. */
  async injectAtStart(faults: readonly string[]): Promise<void> {
    const { recorded } = this.#options;
    if (recorded !== undefined) {
      for (const injection of injectionsAtStart(recorded))
        await this.#inject(injection, this.#implementationOf(injection));
      return;
    }
    const possible = this.#possible.filter(({ fault }) => faults.includes(fault));
    for (let count = this.#schedule.integer(1, AT_START_MAX); count > 0; count--) {
      const { fault, kind, inject } = drawAmong(possible, this.#schedule);
      await this.#inject({ fault, kind, waitMs: 0, steps: 0, isAtStart: true, draws: [] }, inject);
    }
  }

  /** Returns whether an enabled fault provides this move. */
  hasMove(name: MoveName): boolean {
    return this.#possible.some(({ move }) => move === name);
  }

  /** Makes a move now, and records it with the time that has passed since the previous injection. */
  async move({ name, node }: Move, waitMs: number, random: Random): Promise<void> {
    const providers = this.#possible.flatMap((each) => (each.move === name ? { ...each, weight: 1 } : []));
    const { fault, kind, inject } = drawAmong(name === 'other' ? this.#possible : providers, random);
    const draws = node === undefined ? [] : [node];
    await this.#inject({ fault, kind, waitMs, steps: 0, draws }, inject, random);
  }

  /** Injects faults for `ms`, with up to `calmMsMax` between two injections. */
  async run(ms: number, calmMsMax: number): Promise<void> {
    const { runner, recorded } = this.#options;
    if (recorded !== undefined) {
      await this.repeat();
      if (recorded.calm === undefined) await runner.run(this.#options.remainderMs ?? REMAINDER_MS);
      return;
    }
    const untilMs = this.host.clock.now() + ms;
    while (this.host.clock.now() < untilMs) {
      const waitMs = this.#schedule.next() * calmMsMax;
      await runner.run(waitMs);
      // A fault can be injected between any two events, even if they have the same virtual time.
      const steps = this.#schedule.integer(0, 12);
      await this.#step(steps);
      const { fault, kind, inject } = drawAmong(this.#possible, this.#schedule);
      await this.#inject({ fault, kind, waitMs, steps, draws: [] }, inject);
    }
  }

  /** Repeats the recorded injections that follow the start, if there are any. */
  async repeat(): Promise<void> {
    const { runner, recorded } = this.#options;
    if (recorded === undefined) return;
    for (const { isAtStart: _, ...injection } of recorded.strikes.slice(injectionsAtStart(recorded).length)) {
      await runner.run(injection.waitMs);
      await this.#step(injection.steps);
      await this.#inject(injection, this.#implementationOf(injection));
    }
  }

  /**
   * Runs a step of the experiment and records it as a fault injection. A replay reuses the recorded random
   * numbers.
   */
  async perform(step: string, inject: Injection): Promise<void> {
    const { draws = [] } = this.#options.recorded?.afterwards[this.#performed] ?? {};
    this.#performed += 1;
    await this.#inject({ fault: step, kind: 0, waitMs: 0, steps: 0, draws }, inject);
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
    const { system, runner } = this.#options;
    this.#calm();
    await this.#revive(() => this.nodes);
    if (system.heal !== undefined) await runner.runWhile(system.heal(), RESTART_MS_MAX);
  }

  /** Like {@link heal}, but isolates all other nodes, and does not restart them. */
  async healOnly(names: readonly string[]): Promise<void> {
    this.#calm();
    for (const other of this.nodes.filter((name) => !names.includes(name)))
      for (const name of this.nodes) this.cut(name, other);
    await this.#revive(() => names);
  }

  /** Heals these nodes and their links to each other and to the clients. The other nodes keep their faults. */
  async healAmong(names: readonly string[]): Promise<void> {
    const { host } = this;
    host.changeNetwork(CALM);
    for (const from of [...this.nodes, CLIENTS]) {
      for (const to of [...this.nodes, CLIENTS].filter((other) => other !== from)) {
        const isHealthy = [from, to].every((end) => end === CLIENTS || names.includes(end));
        const lossProbability = Math.min(1, this.#options.faults.loss ?? 0);
        await host.changeLink(from, to, isHealthy ? { connected: true } : { lossProbability });
      }
    }
    this.#calmNodes(names);
    await this.#revive(() => names);
  }

  #calm(): void {
    this.healNetwork();
    this.#calmNodes(this.nodes);
  }

  #calmNodes(names: readonly string[]): void {
    this.host.loseLate();
    const faulty = this.nodes.filter((name) => !names.includes(name));
    for (const name of this.host.running) {
      this.host.disarm(name);
      if (!faulty.includes(name)) this.host.pause(name, 0);
    }
    this.#options.markedForCrash.clear();
    for (const name of names) this.host.changePace(name, CALM_PACE);
  }

  /** @param names Is called again after time has passed, because the members may change. */
  async #revive(names: () => readonly string[]): Promise<void> {
    // The system notices a crash that has just happened only after time advances.
    await this.#options.runner.run(1);
    for (const name of names()) await this.restart(name);
    for (const name of names()) if (hasDamagedDisk(this.host, name)) await this.#crashAndRestart(name);
  }

  healNetwork(): void {
    this.host.changeNetwork(CALM);
    this.host.mendLinks();
  }

  get nodes(): readonly string[] {
    return this.#options.system.nodes;
  }

  randomNode(): string {
    return pick(this.random, this.nodes);
  }

  randomStep(): string | undefined {
    return this.#options.types.ofNodes(this.random);
  }

  randomOrder(): string | undefined {
    return this.#options.types.ofClients(this.random);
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
    if (!this.host.running.includes(name) && this.host.memoryOf(name) === 'lost') await this.#flushRepairs();
    const restarted = system.restart(name).catch((error: unknown) => {
      // The node may have been removed in the meantime.
      if (this.nodes.includes(name)) throw error;
    });
    await runner.runWhile(restarted, RESTART_MS_MAX);
  }

  crashAfter(name: string, messages: number): void {
    if (!this.#mayCrash(name)) return;
    const { markedForCrash, types } = this.#options;
    markedForCrash.add(name);
    if (this.host.running.includes(name)) this.host.killAfter(name, messages, types.beforeCrash(this.random));
  }

  crashInTurn(name: string, turns: number): void {
    if (!this.#mayCrash(name)) return;
    this.#options.markedForCrash.add(name);
    this.host.interruptAt(name, pick(this.random, TURN_STEPS), turns);
  }

  async loseFiles(name: string): Promise<void> {
    this.#emptied = name;
    if (!this.#mayLoseFiles(name)) return;
    await this.crash(name);
    // In the meantime, the node may have been removed, or other nodes may have been lost.
    if (!this.#mayLoseFiles(name)) return;
    this.host.forget(name);
    await this.restart(name);
  }

  loseFilesAgain(): Promise<void> {
    return this.loseFiles(this.#emptied ?? this.randomNode());
  }

  async interruptRecovery(): Promise<void> {
    const name = this.#emptied ?? this.randomNode();
    const { runner, markedForCrash } = this.#options;
    await this.loseFiles(name);
    if (!this.nodes.includes(name) || this.host.memoryOf(name) !== 'lost') return;
    const type = typeOfRank(this.random.integer(0, RECOVERY_TYPES_MAX - 1));
    const others = this.nodes.filter((other) => other !== name);
    // Nodes send to their peers in order, so only these receive the last message of each interrupted attempt.
    const witnesses = others.slice(0, this.random.integer(1, Math.max(1, Math.floor(others.length / 3))));
    for (let crashes = this.random.integer(1, RECOVERY_CRASHES_MAX); crashes > 0; crashes--) {
      if (!this.host.running.includes(name) || !this.#mayCrash(name)) return;
      markedForCrash.add(name);
      this.host.killAfter(name, witnesses.length, type);
      for (let ms = 0; ms < RECOVERY_MS && this.host.running.includes(name); ms++) await runner.run(1);
      // The system notices a crash that has just happened only after time advances.
      await runner.run(1);
      if (crashes === 1) for (const witness of witnesses) this.#linkNodes(name, witness, false);
      await this.restart(name);
    }
    await runner.run(RECOVERY_MS);
    for (const witness of witnesses) this.#linkNodes(name, witness, true);
    // Another loss of the same node would erase what the interrupted attempts have left behind.
    this.#emptied = undefined;
  }

  disconnect(name: string, ms: number): void {
    this.#options.system.disconnect?.(name, ms, this.random);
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

  /** Cuts or restores one direction of a link, unless one of its nodes has been removed. */
  #linkNodes(from: string, to: string, isConnected: boolean): void {
    if (this.nodes.includes(from) && this.nodes.includes(to)) this.host.linkOneWay(from, to, isConnected);
  }

  /** Returns whether a node may crash. For an in-memory node, a crash is equivalent to losing its files. */
  #mayCrash(name: string): boolean {
    const { reliable, markedForCrash } = this.#options;
    if (reliable?.includes(name)) return false;
    const down = this.nodes.filter((node) => !this.host.running.includes(node));
    if (new Set([name, ...down, ...markedForCrash]).size > downMaxOf(this.#options)) return false;
    return !this.#isVolatile || this.#mayLoseFiles(name);
  }

  #mayLoseFiles(name: string): boolean {
    return this.nodes.includes(name) && (this.#options.system.mayLoseFiles?.(name) ?? false);
  }

  #isFlushing(name: string): boolean {
    return this.nodes.includes(name) && this.host.isFlushing(name);
  }

  /** The host lets only a minority start without files, and a node that was just repaired may not have them on disk yet. */
  async #flushRepairs(): Promise<void> {
    if (this.#isVolatile) return;
    for (const name of this.host.running) {
      const isUnflushed = () => this.#isFlushing(name) && this.host.memoryOf(name) === 'lost';
      for (let steps = 0; steps < FLUSH_STEPS_MAX && isUnflushed(); steps++)
        await this.#options.runner.step();
    }
  }

  async #crashAndRestart(name: string): Promise<void> {
    await this.crash(name);
    await this.restart(name);
  }

  get #isVolatile(): boolean {
    return this.#options.faults.volatile !== undefined;
  }

  #implementationOf({ fault, kind }: RecordedInjection): Injection {
    return (this.#possible.find((known) => known.fault === fault && known.kind === kind) ?? NOTHING).inject;
  }

  async #step(steps: number): Promise<void> {
    for (let remaining = steps; remaining > 0; remaining--) await this.#options.runner.step();
  }

  async #inject(
    { draws, ...injection }: RecordedInjection,
    inject: Injection,
    fresh = this.#schedule,
  ): Promise<void> {
    this.#emit({ event: 'strike', ...injection });
    this.random.begin(draws, fresh);
    try {
      await inject(this);
    } finally {
      this.#emit({ event: 'struck', draws: this.random.draws });
    }
    if (inject !== NOTHING.inject) this.#injected += 1;
    this.#options.runner.violations.throwFirst();
  }

  #emit(event: FaultEvent): void {
    this.#events.push(event);
    this.#options.onEvent(event);
  }
}

/** Returns the leading injections of a recording that precede the start. A mutation may have moved others further back. */
export function injectionsAtStart({ strikes }: RecordedFaults): readonly RecordedInjection[] {
  const later = strikes.findIndex(({ isAtStart }) => !isAtStart);
  return later < 0 ? strikes : strikes.slice(0, later);
}

/** Returns how many nodes may be down at a time. */
export function downMaxOf({ crashStop, downMax }: Pick<SimulatedProtocol, 'crashStop' | 'downMax'>): number {
  return Math.min(crashStop ?? Number.POSITIVE_INFINITY, downMax ?? Number.POSITIVE_INFINITY);
}

function drawAmong(possible: readonly PossibleInjection[], random: Random): PossibleInjection {
  return pickWeighted(random, possible, ({ weight }) => weight) ?? NOTHING;
}
