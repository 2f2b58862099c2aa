import { extname } from 'node:path';
import type { Random } from '../../../../actors/core/world.ts';
import { packConfig } from '../../../durable/executor/module/config.ts';
import type { ProcessLimits } from '../../../durable/settings.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import type { System } from '../../../tools/simulation/system.ts';
import { CONFIG, provide } from './member-machine.ts';

const LAST_RELEASE = 3;

/** The options of a program that select the user's code. */
export interface NodeCode {
  readonly machines: string;
  readonly config?: Uint8Array | undefined;
  readonly perProcess?: ProcessLimits;
}

/** Tracks which release each node starts with, and moves the nodes to later releases. */
export class Rollout {
  readonly #releases: Map<string, number>;
  readonly #isRolling: boolean;
  readonly #random: Random;
  readonly #folder: string;

  /**
   * @param isRolling Whether nodes are deployed one at a time. The shards of a durable system share a process.
   * @param folder The folder that has the modules of the releases.
   */
  constructor(nodes: readonly string[], isRolling: boolean, random: Random, folder: 'deploys' | 'search') {
    this.#releases = new Map(nodes.map((node) => [node, 1]));
    this.#isRolling = isRolling;
    this.#random = random;
    this.#folder = folder;
  }

  get isComplete(): boolean {
    return [...this.#releases.values()].every((release) => release === LAST_RELEASE);
  }

  /** A new node starts with the oldest release that is in use. */
  codeOf(node: string): NodeCode {
    if (!this.#releases.has(node)) this.#releases.set(node, Math.min(...this.#releases.values()));
    const file = `../${this.#folder}/release-${this.#releases.get(node)}${extname(import.meta.url)}`;
    return { machines: new URL(file, import.meta.url).href, config: packConfig(CONFIG, provide as never) };
  }

  releaseOf(node: string): number {
    return this.#releases.get(node)!;
  }

  /** Gives a node its next release, if there is one, from its next start. */
  upgrade(node: string): void {
    this.#releases.set(node, Math.min(this.#releases.get(node)! + 1, LAST_RELEASE));
  }

  forget(node: string): void {
    this.#releases.delete(node);
  }

  /** Restarts one node, or all nodes of a durable system, with their next release. */
  async advance(control: Pick<System, 'crash' | 'restart'>): Promise<void> {
    const outdated = [...this.#releases].filter(([, release]) => release < LAST_RELEASE);
    if (outdated.length === 0) return;
    // Any outdated node can be next, so all three releases may run side by side.
    const chosen = this.#isRolling ? [pick(this.#random, outdated)] : outdated;
    for (const [node] of chosen) await control.crash(node);
    for (const [node] of chosen) this.upgrade(node);
    for (const [node] of chosen) await control.restart(node);
  }
}
