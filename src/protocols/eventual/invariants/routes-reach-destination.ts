import type { EventualStatus } from '../../../../machines/eventual/client-messages.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

type Routes = Pick<EventualStatus, 'server' | 'reachable' | 'nextHops'>;

/** Until all servers know that a link has changed, they route by different maps, so a route may loop for this long. */
const SPREADING_MS = 500;

/** Checks that the next hops lead from each server to every other server without a loop. */
export class RoutesReachDestination {
  #problem: { readonly text: string; readonly sinceMs: number } | undefined;

  /**
   * Returns whether all routes reach their destinations.
   * @throws Violation if the same route has been wrong for longer than a change of a link explains.
   */
  areStable(servers: readonly Routes[], nowMs: number): boolean {
    const text = servers
      .flatMap((from) => servers.flatMap((to) => problemOf(servers, from.server, to.server) ?? []))
      .sort()[0];
    if (text === undefined) return true;
    if (text !== this.#problem?.text) this.#problem = { text, sinceMs: nowMs };
    if (nowMs - this.#problem.sinceMs > SPREADING_MS)
      throw new Violation('routes reach their destination', text);
    return false;
  }
}

function problemOf(servers: readonly Routes[], from: number, to: number): string | undefined {
  const path = [from];
  for (let at = from; at !== to;) {
    const routes = servers.find(({ server }) => server === at);
    const next = routes?.nextHops[routes.reachable.indexOf(to)];
    const route = `the route from ${from} to ${to} via ${path.join(', ')}`;
    if (next === undefined) return `${route} has no next hop`;
    if (path.includes(next)) return `${route} loops back to ${next}`;
    path.push(next);
    at = next;
  }
  return undefined;
}
