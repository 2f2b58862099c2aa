import { inspect, types } from 'node:util';

const CHARACTERS_MAX = 1000;

/** The folder of this package's own code, built or not. */
const OWN_CODE = new RegExp(
  `${new URL('../../', import.meta.url).pathname.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')}(actors|machines|src)/`,
);

/** Describes anything that user code may throw, on one line. Never throws. */
export function describeThrown(thrown: unknown): string {
  try {
    const isError = thrown instanceof Error || types.isNativeError(thrown);
    if (isError) return String(thrown.message || thrown.name).slice(0, CHARACTERS_MAX);
    if (typeof thrown === 'string') return thrown.slice(0, CHARACTERS_MAX);
    return inspect(thrown, { breakLength: Number.POSITIVE_INFINITY, compact: true }).slice(0, CHARACTERS_MAX);
  } catch {
    return 'a value that cannot be read';
  }
}

export function stackOf(thrown: unknown): string | undefined {
  try {
    const stack = (thrown as { readonly stack?: unknown } | null | undefined)?.stack;
    return typeof stack === 'string' ? stack : undefined;
  } catch {
    return undefined;
  }
}

/** As {@link describeThrown}, followed by the innermost place in the user's code if there is a stack. */
export function describeFailure(thrown: unknown): string {
  const places = (stackOf(thrown) ?? '')
    .split('\n')
    .flatMap((line) => /^\s+at (?:.*? \(|async )?(.+:\d+:\d+)\)?$/.exec(line)?.[1] ?? [])
    .filter((place) => !place.startsWith('node:') && !OWN_CODE.test(place));
  const place =
    places.find((one) => !one.includes('node_modules')) ??
    places.find((one) => !/node_modules.(xstate|piscina)./.test(one));
  return place === undefined ? describeThrown(thrown) : `${describeThrown(thrown)} (at ${place})`;
}
