import type { Random } from '../../../../actors/core/world.ts';
import type { SimulatedHost, SimulatedHostOptions } from '../../../../actors/hosts/simulated/index.ts';

/**
 * The operations that a fault can perform on a running system. A fault must draw all its random numbers from
 * `random`, which records them so that the injection can be replayed.
 */
export interface Injector {
  readonly host: SimulatedHost;
  readonly random: Random;
  /** The current nodes. */
  readonly nodes: readonly string[];
  randomNode(): string;
  /** Returns a random type of the messages between nodes, or undefined, which matches any of them. */
  randomStep(): string | undefined;
  /** Returns a random type of the messages from clients, or undefined, which matches any of them. */
  randomOrder(): string | undefined;
  shuffled(names: readonly string[]): string[];
  crash(node: string): Promise<void>;
  restart(node: string): Promise<void>;
  /** Crashes a node after it has sent this many more protocol messages. */
  crashAfter(node: string, messages: number): void;
  /** Crashes a node in the middle of one of its next turns. */
  crashInTurn(node: string, turns: number): void;
  /** Crashes a node and restarts it without its files. */
  loseFiles(node: string): Promise<void>;
  /** Like {@link loseFiles}, for the node that was its last target, or else for a random node. */
  loseFilesAgain(): Promise<void>;
  /**
   * Like {@link loseFilesAgain}, and then crashes the node a few times at the same message of its recovery. The last
   * attempt cannot reach the nodes that have received that message. The next loss has a random target again.
   */
  interruptRecovery(): Promise<void>;
  /** Breaks the connection between a node and some clients for `ms`. The node keeps running. */
  disconnect(node: string, ms: number): void;
  /** Crashes a node during a write, which corrupts its disks, and restarts it. */
  tearWrite(node: string): Promise<void>;
  /** Corrupts a record on disk. The node detects this when it reads the record or restarts. */
  corrupt(node: string): void;
  /** Cuts the link between two nodes in both directions. */
  cut(a: string, b: string): void;
  cutOneWay(from: string, to: string): void;
}

/** A function that injects one occurrence of a fault. */
export type Injection = (injector: Injector) => Promise<void>;

/** Fault injections to choose from. Each is drawn with a probability proportional to its weight. */
export type WeightedInjections = readonly (readonly [weight: number, inject: Injection])[];

/** The ways in which a round of a short run can change the world. Several faults may provide the same move. */
export type MoveName =
  'isolate' | 'cut' | 'heal' | 'drop' | 'pass' | 'repeat' | 'crash' | 'reboot' | 'restart';

/** The options of a simulated host that faults can change. */
export type WorldChanges = Partial<Pick<SimulatedHostOptions, 'network' | 'disk' | 'journal' | 'clockRates'>>;

/** A kind of fault that the simulator can inject. */
export interface Fault {
  /** A short description of the fault. */
  readonly means: string;
  /** The unit of the fault's strength. */
  readonly unit: string;
  /** The maximum strength that a seed can draw. */
  readonly strengthMax: number;
  /** The probability that a seed enables the fault. */
  readonly probability: number;
  /** Whether the strength is a duration that is added to the phase of faults, so that the fault can take its course. */
  readonly takesTime?: boolean;
  /** Returns the host options for a fault that lasts for the whole experiment. */
  world?(strength: number, random: Random): WorldChanges;
  /** Returns the actions that inject the fault at random times, and the actions that heal it. */
  injections?(strength: number): WeightedInjections;
  /** Returns further actions, by name, which only the rounds of a short run use. */
  moves?(strength: number): Readonly<Partial<Record<MoveName, Injection>>>;
}

/** The unit of a strength that is used as the weight of the fault's injections. */
export const OFTEN = 'frequency relative to other faults';
