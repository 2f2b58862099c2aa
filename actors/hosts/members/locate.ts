import type { Clock, Random } from '../../core/world.ts';
import { Dialer } from '../../network/dialer.ts';
import { type Addresses, ANY_NODE, type Welcome } from '../../network/handshake.ts';
import { differenceOf, isSameCluster } from '../../network/identity/roster.ts';
import type { Transport } from '../../network/transports/transport.ts';
import { PeerRefusedError } from '../../support/errors.ts';

/** Options for discovering a cluster. */
export interface LocateOptions {
  readonly cluster: string;
  /** Seed addresses: the addresses of any nodes of the cluster. */
  readonly addresses: readonly string[];
  /** The transport to connect with. It is closed when the search finishes. */
  readonly transport: Transport;
  readonly clients: string;
  readonly timeoutMs: number;
  /**
   * Called for each node that responds, before the addresses in its response are tried. An exception aborts
   * the search.
   */
  readonly check: (welcome: Welcome) => void;
  /** Returns whether this node is acceptable only if it is connected to a majority. */
  readonly needsQuorum: (welcome: Welcome) => boolean;
  readonly warn: (error: Error) => void;
}

export interface Located {
  readonly found: Welcome | undefined;
  /** The addresses at which the nodes of that cluster responded. They can differ from the announced ones. */
  readonly reachedAt: Addresses;
  /** Whether any node responded. */
  readonly isReached: boolean;
  /** The addresses that failed, each as `host:port: reason`. */
  readonly failures: readonly string[];
}

/** How long to wait for a better response after the first one. */
const GRACE_MS = 500;

/**
 * Discovers a cluster's protocol and node addresses from seed addresses. A node of another cluster may be
 * listening on a seed address, so nodes that are connected to a majority are preferred, and among these the
 * larger cluster.
 */
export function locate(
  { cluster, addresses, transport, clients, timeoutMs, check, needsQuorum, warn }: LocateOptions,
  world: { readonly clock: Clock; readonly random: Random },
): Promise<Located> {
  return new Promise((resolve, reject) => {
    const dialers = new Map<string, Dialer>();
    const responses = new Map<string, Welcome>();
    const cancels = [world.clock.after(timeoutMs, () => end())];
    let isGraceOver = false;
    let isOver = false;
    const close = (): void => {
      isOver = true;
      for (const dialer of dialers.values()) dialer.close();
      transport.close();
      for (const cancel of cancels) cancel();
    };
    const best = (): Welcome | undefined =>
      [...responses.values()]
        .filter((welcome) => hasQuorum(welcome) || !needsQuorum(welcome))
        .sort((a, b) => Number(hasQuorum(b)) - Number(hasQuorum(a)) || sizeOf(b) - sizeOf(a))[0];
    const end = (): void => {
      const found = best();
      const failures = [...dialers].flatMap(([address, { failure }]) =>
        failure ? [`${address}: ${failure}`] : [],
      );
      close();
      const reachedAt: Record<string, string> = {};
      for (const [address, { node, standing }] of responses) {
        if (found === undefined) break;
        if (isSameCluster(found.standing.roster, standing.roster)) reachedAt[node] ??= address;
        else
          warn(
            new PeerRefusedError(
              `node ${node}`,
              address,
              `it belongs to another cluster: ${differenceOf(found.standing.roster, standing.roster)}`,
            ),
          );
      }
      resolve({ found, reachedAt, isReached: responses.size > 0, failures });
    };
    const endIfDecided = (): void => {
      const areAllTried = [...dialers.values()].every(({ isUp, failure }) => isUp || failure !== undefined);
      if (!isOver && best() !== undefined && (isGraceOver || areAllTried)) end();
    };
    const endGrace = (): void => {
      isGraceOver = true;
      endIfDecided();
    };
    const consider = (address: string, welcome: Welcome): void => {
      if (isOver) return;
      try {
        check(welcome);
      } catch (error) {
        close();
        reject(error);
        return;
      }
      if (responses.size === 0) cancels.push(world.clock.after(GRACE_MS, endGrace));
      responses.set(address, welcome);
      if (!hasQuorum(welcome))
        for (const [name, other] of Object.entries(welcome.addresses)) if (name !== welcome.node) dial(other);
      endIfDecided();
    };
    const dial = (address: string): void => {
      if (dialers.has(address)) return;
      const dialer = new Dialer(ANY_NODE, world, transport, {
        addresses: () => [address],
        hello: () => ({ synod: 'hello', cluster, from: clients, to: ANY_NODE }),
        objection: () => undefined,
        failed: endIfDecided,
        frame: () => {},
        up: (welcome) => consider(address, welcome),
        updated: (welcome) => consider(address, welcome),
        down: () => {},
        warn,
      });
      dialers.set(address, dialer);
    };
    for (const address of addresses) dial(address);
  });
}

function hasQuorum({ standing }: Welcome): boolean {
  return standing.hasQuorum;
}

function sizeOf({ standing }: Welcome): number {
  return standing.members.length;
}
