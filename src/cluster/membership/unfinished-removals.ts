import { type Clock, pause } from '../../../actors/core/world.ts';
import type { Members } from '../../../machines/replication/sessions/client-messages.ts';

const POLL_MS = 100;
/** Polling stops when the leader has reported no change this many times in a row. */
const IDLE_POLLS_MAX = 20;

export interface RemovalDependencies {
  readonly clock: Clock;
  readonly isClosed: () => boolean;
  /** Requests the members from the leader, and passes them to {@link UnfinishedRemovals.takeCompleted}. */
  readonly observe: () => Promise<Members | undefined>;
}

/**
 * The nodes of this process whose removal may still take effect, although the call has failed. The leader stops
 * contacting a removed node, so the node would keep running with old data unless the cluster discards it.
 */
export class UnfinishedRemovals {
  readonly #dependencies: RemovalDependencies;
  readonly #unfinished = new Set<string>();
  readonly #completed = new Set<string>();

  constructor(dependencies: RemovalDependencies) {
    this.#dependencies = dependencies;
  }

  /** Polls the leader until the node is removed, or no change is in progress. */
  async watch(node: string): Promise<void> {
    const { clock, isClosed, observe } = this.#dependencies;
    this.#unfinished.add(node);
    let idlePolls = 0;
    while (idlePolls < IDLE_POLLS_MAX) {
      await pause(clock, POLL_MS, false);
      if (isClosed() || !this.#unfinished.has(node)) return;
      const members = await observe();
      const isIdle = members !== undefined && !members.changing && members.target === undefined;
      idlePolls = isIdle ? idlePolls + 1 : 0;
    }
  }

  /** Stops watching a node, because a new call is responsible for its removal. */
  forget(node: string): void {
    this.#unfinished.delete(node);
  }

  /** Returns the watched nodes that a committed configuration has removed. Each node is returned only once. */
  takeCompleted({ changing, removed = [] }: Members): string[] {
    const nodes = changing ? [] : removed.filter((node) => this.#unfinished.has(node));
    for (const node of nodes) {
      this.#unfinished.delete(node);
      this.#completed.add(node);
    }
    return nodes;
  }

  /** Returns whether the node's removal took effect after its call had failed. */
  hasCompleted(node: string): boolean {
    return this.#completed.has(node);
  }
}
