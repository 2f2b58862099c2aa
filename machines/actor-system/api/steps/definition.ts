import type { EventObject } from 'xstate';
import type { StepKind, StepName, Steps, StepsImplementations } from './types.ts';

/** A durable function, and what `provide` has supplied for it. */
export interface StepsDefinition extends StepsImplementations {
  readonly run: (steps: Steps) => unknown;
}

/** All copies of this module share the symbol, because a TypeScript loader can give user machines a separate copy. */
export const DEFINITION: unique symbol = Symbol.for('synod.steps');

/** Returns undefined for any logic that `fromSteps` has not created. */
export function functionOf(logic: unknown): StepsDefinition | undefined {
  return (logic as { readonly [DEFINITION]?: StepsDefinition } | undefined)?.[DEFINITION];
}

/**
 * Returns the names of a function's steps if its source code proves that there are no others: it destructures `step`, and only ever
 * calls it with a literal name. Otherwise, a helper or a computed name may add steps that are known only once they run.
 */
export function stepNamesOf({ run }: StepsDefinition): string[] | undefined {
  const [, parameter, body = ''] = /^[\w\s]*\(\s*\{([\w\s,]*)\}\s*\)(.*)/s.exec(String(run)) ?? [];
  if (parameter === undefined || /\barguments\b/.test(body)) return undefined;
  const names = Array.from(
    body.matchAll(/\bstep\b(?:\s*\(\s*(['"])([^'"\\]*)\1\s*,)?/g),
    ([, , name]) => name,
  );
  return names.every((name) => name !== undefined) ? [...new Set(names)] : undefined;
}

/** The event with which an actor applies what its function has asked for. It is never stored. */
export const ADVANCE: EventObject = { type: 'synod.steps.advance' };

export function isWait(kind: StepKind): boolean {
  return kind === 'sleep' || kind === 'receive';
}

/** Returns the name of a step with its id and number, as in `charge`, `ship:book` or `poll#3`. */
export function labelOf({ name, id, number }: Omit<StepName, 'kind'>): string {
  return `${name}${id === undefined ? '' : `:${id}`}${number === undefined ? '' : `#${number}`}`;
}
