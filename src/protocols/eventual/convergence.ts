import { isDeepStrictEqual } from 'node:util';
import { pause } from '../../../actors/core/world.ts';
import type { EventualStatus } from '../../../machines/eventual/client-messages.ts';
import { withCounter } from '../../../machines/eventual/versions/vector-clock.ts';
import { WriteSet } from '../../../machines/eventual/versions/write-set.ts';
import type { StoreValue } from '../../client/eventual/steps.ts';
import { POLL_MS } from '../../tools/simulation/experiment-defaults.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import { RoutesReachDestination } from './invariants/routes-reach-destination.ts';
import type { WatchedServers } from './watched-servers.ts';
import type { Write } from './write-history.ts';

/** Checks that the servers converge after clients have stopped writing. */
export class Convergence {
  readonly #simulated: WatchedServers;

  constructor(simulated: WatchedServers) {
    this.#simulated = simulated;
  }

  /** Resolves when all servers reach each other and hold the same writes, and all write logs are empty. */
  async settled(): Promise<void> {
    const { nodes, servers, host } = this.#simulated;
    const routes = new RoutesReachDestination();
    for (;;) {
      const reports = [...(await servers.observe(nodes)).values()];
      const haveSettled =
        reports.length === nodes.length && reports.every((report) => hasSettled(report, reports));
      if (haveSettled && this.#holdTheSame() && routes.areStable(reports, host.clock.now())) return;
      await pause(host.clock, POLL_MS);
    }
  }

  /** The writes that all servers hold. Valid only after they have converged. */
  get held(): WriteSet {
    const [first] = this.#simulated.watch.contexts.values();
    return new WriteSet(first?.state.held.ranges);
  }

  /**
   * Returns the values that are visible on all servers.
   * @throws Violation if the servers differ.
   */
  async shown(): Promise<ReadonlyMap<string, StoreValue>> {
    const { nodes, servers } = this.#simulated;
    let shown: ReadonlyMap<string, StoreValue> | undefined;
    for (const node of nodes) {
      const here = new Map<string, StoreValue>();
      for await (const [key, value] of servers.entries(node)) here.set(key, value);
      shown ??= here;
      if (!isDeepStrictEqual(here, shown)) {
        const details = `${node}: ${JSON.stringify([...here])}\nothers: ${JSON.stringify([...shown])}`;
        throw new Violation('convergence', details);
      }
    }
    return shown ?? new Map();
  }

  /** Returns whether a server stores any version of a key, including a tombstone. */
  stores(node: string, key: string): boolean {
    return this.#simulated.watch.contexts.get(node)!.state.versions.siblingsOf(key).length > 0;
  }

  /** Compares the held writes directly, because a status omits the writes that follow a lost write. */
  #holdTheSame(): boolean {
    const { ranges } = this.held;
    return [...this.#simulated.watch.contexts.values()].every(
      ({ state }) =>
        isDeepStrictEqual(state.held.ranges, ranges) && isDeepStrictEqual(state.applied.ranges, ranges),
    );
  }

  /**
   * Checks that no server retains log entries, transfers or tombstones. Only a tombstone that supersedes a lost write
   * may stay.
   */
  checkRetained(): void {
    const { nodes, watch } = this.#simulated;
    const { held } = this;
    const mayStay = ({ origin, counter, superseded }: Write) =>
      !held.covers(withCounter(superseded, origin, counter));
    for (const node of nodes) {
      const { state, waiting, unacknowledged, sync, sending } = watch.contexts.get(node)!;
      const stored = [...watch.disks.of(node).siblings.values()].flat();
      const retained = {
        log: state.log.size,
        waiting: waiting.length,
        unanswered: unacknowledged.size,
        sync: sync === undefined ? 0 : 1,
        sending: sending.size,
        tombstones: stored.filter((write) => write.isTombstone && !mayStay(write)).length,
      };
      if (Object.values(retained).some((count) => count > 0))
        throw new Violation('bounded memory', `${node} still retains ${JSON.stringify(retained)}`);
    }
  }
}

function hasSettled(
  { server, isQuiet, reachable, logEntries, held, shown }: EventualStatus,
  reports: readonly EventualStatus[],
): boolean {
  return (
    isQuiet &&
    logEntries === 0 &&
    reports.every(
      (other) =>
        other.server === server ||
        (reachable.includes(other.server) && other.shown === shown && isDeepStrictEqual(other.held, held)),
    )
  );
}
