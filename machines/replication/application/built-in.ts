import type { Application } from './application.ts';

type Code = Pick<Application<never, unknown, never>, 'apply' | 'program'>;

/** Keyed by function, so that a copy of an application that overrides `apply` does not count. */
const declared = new WeakSet<object>();

/** Declares that an application's `apply` is part of Synod. */
export function declareBuiltIn({ apply }: Code): void {
  declared.add(apply);
}

/** Returns whether `apply` is part of Synod. No deploy changes its results, so a replay needs no protection. */
export function isBuiltIn({ apply, program }: Code): boolean {
  return program !== undefined || declared.has(apply);
}
