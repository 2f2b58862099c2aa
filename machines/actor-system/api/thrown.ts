import { inspect } from 'node:util';
import { isError } from '../../../actors/support/realms.ts';

const CHARACTERS_MAX = 1000;

/** Matches the paths of this package's own code, whether it runs from source or from the build. */
const OWN_CODE = new RegExp(
  `${new URL('../../../', import.meta.url).pathname.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')}(actors|machines|src)/`,
);

/** Returns a short description of any value that user code may throw. Never throws. */
export function describeThrown(thrown: unknown): string {
  try {
    if (isError(thrown)) return String(thrown.message || thrown.name).slice(0, CHARACTERS_MAX);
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

/** Describes a thrown value and, if it has a stack trace, appends the innermost location in user code. */
export function describeFailure(thrown: unknown): string {
  const locations = (stackOf(thrown) ?? '')
    .split('\n')
    .flatMap((line) => /^\s+at (?:.*? \(|async )?(.+:\d+:\d+)\)?$/.exec(line)?.[1] ?? [])
    .filter((location) => !location.startsWith('node:') && !OWN_CODE.test(location));
  const location =
    locations.find((candidate) => !candidate.includes('node_modules')) ??
    locations.find((candidate) => !/node_modules.(xstate|piscina)./.test(candidate));
  return location === undefined ? describeThrown(thrown) : `${describeThrown(thrown)} (at ${location})`;
}
