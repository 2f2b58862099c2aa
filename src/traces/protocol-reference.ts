/*
 * One string names what a simulation runs, so that threads, traces and commands can pass it on: a protocol, and perhaps the
 * module of a user's application, as in `raft with file:///app/bank.js`. A URL contains no spaces.
 */

const SEPARATOR = ' with ';

export interface ReferenceParts {
  /** A built-in name, or the URL of a module. */
  readonly protocol: string;
  /** The URL of a module. */
  readonly application?: string | undefined;
}

export function referenceOf({ protocol, application }: ReferenceParts): string {
  return application === undefined ? protocol : protocol + SEPARATOR + application;
}

export function partsOf(reference: string): ReferenceParts {
  const index = reference.lastIndexOf(`${SEPARATOR}file:`);
  if (index === -1) return { protocol: reference };
  return { protocol: reference.slice(0, index), application: reference.slice(index + SEPARATOR.length) };
}

/** Replaces the parts of a reference that are given. */
export function overridden(
  reference: string,
  given: { readonly [Part in keyof ReferenceParts]?: string | undefined },
): string {
  const { protocol, application } = partsOf(reference);
  return referenceOf({ protocol: given.protocol ?? protocol, application: given.application ?? application });
}
