/** The neighbours that each server has advertised. */
export type Links = ReadonlyMap<number, readonly number[]>;

/**
 * Returns the next hop on a shortest route to each server within `hopsMax`, by breadth-first search. A link counts
 * only if both ends advertise it. Among routes of equal length, the one through the lowest ids wins.
 */
export function shortestRoutes(
  from: number,
  links: Links,
  hopsMax = Number.POSITIVE_INFINITY,
): Map<number, number> {
  const routes = new Map<number, number>();
  const isLinked = (a: number, b: number) =>
    links.get(a)?.includes(b) === true && links.get(b)?.includes(a) === true;
  const neighboursOf = (server: number) =>
    [...(links.get(server) ?? [])].filter((next) => isLinked(server, next)).sort((a, b) => a - b);
  let frontier: (readonly [server: number, first: number])[] = neighboursOf(from).map((next) => [next, next]);
  for (const [server, first] of frontier) routes.set(server, first);
  for (let hops = 1; hops < hopsMax && frontier.length > 0; hops++) {
    const nextFrontier: [server: number, first: number][] = [];
    for (const [server, first] of frontier) {
      for (const next of neighboursOf(server)) {
        if (next === from || routes.has(next)) continue;
        routes.set(next, first);
        nextFrontier.push([next, first]);
      }
    }
    frontier = nextFrontier;
  }
  return routes;
}
