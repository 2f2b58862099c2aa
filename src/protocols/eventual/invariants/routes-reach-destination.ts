import { Violation } from '../../../tools/simulation/violation.ts';

/** The next hop from each server to every other server. */
export type Routes = ReadonlyMap<number, ReadonlyMap<number, number>>;

/**
 * Checks that the next hops lead from each server to every other server without a loop. This holds once the
 * links have been stable for a while.
 */
export function checkRoutes(routes: Routes): void {
  for (const from of routes.keys()) for (const to of routes.keys()) if (from !== to) follow(routes, from, to);
}

function follow(routes: Routes, from: number, to: number): void {
  const path = [from];
  for (let at = from; at !== to;) {
    const next = routes.get(at)?.get(to);
    if (next === undefined || path.includes(next)) {
      const problem = next === undefined ? 'has no next hop' : `loops back to ${next}`;
      throw new Violation(
        'routes reach their destination',
        `the route from ${from} to ${to} via ${path.join(', ')} ${problem}`,
      );
    }
    path.push(next);
    at = next;
  }
}
