import type { AnyActorRef } from 'xstate';
import { logicOf } from './actors.ts';
import { fromPromise } from './library.ts';

type Arguments = Parameters<Parameters<typeof fromPromise>[0]>[0];

/**
 * Makes a promise actor that is about to start call `run` with its function, instead of calling that function. XState
 * keeps the function in a closure, so the actor gets new logic with the same `config`, by which it is saved.
 */
export function routePromise(
  actor: AnyActorRef,
  run: (create: (args: object) => unknown, args: Arguments) => unknown,
): void {
  const logic = logicOf(actor)!;
  const config = logic.config as (args: object) => unknown;
  const routed = fromPromise((args) => run(config, args) as Promise<unknown>);
  Object.assign(actor, { logic: { ...logic, ...routed, config } });
}
