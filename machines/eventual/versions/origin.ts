/**
 * Identifies one incarnation of a server, which numbers its writes with its own counter. A server whose
 * files are lost or a copy does not know which counters it has used, so it continues under a new, random origin.
 */
export type Origin = number;

/** Server ids are non-negative integers below this limit. */
export const SERVER_ID_LIMIT = 2 ** 32;

/** The highest incarnation number, chosen so that every origin is a safe integer. */
export const INCARNATION_MAX = 2 ** 20;

/** Returns the origin of a server's writes. `incarnation` is 0 until the server loses data. */
export function originOf(server: number, incarnation = 0): Origin {
  // V8 would store the product as a float, and with it every clock that includes this server. See
  // vector-clock.ts.
  return incarnation === 0 ? server : incarnation * SERVER_ID_LIMIT + server;
}

/** Returns the server id of an origin. */
export function serverOf(origin: Origin): number {
  return origin < SERVER_ID_LIMIT ? origin : origin % SERVER_ID_LIMIT;
}

/** Compares origins by server id, then by incarnation. The result is positive if `a` is higher. */
export function compareOrigins(a: Origin, b: Origin): number {
  return serverOf(a) - serverOf(b) || a - b;
}

export function isServerId(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) < SERVER_ID_LIMIT;
}

export function isOrigin(value: unknown): value is Origin {
  return (
    Number.isSafeInteger(value) &&
    (value as number) >= 0 &&
    (value as number) < (INCARNATION_MAX + 1) * SERVER_ID_LIMIT
  );
}
