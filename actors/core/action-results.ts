import { types } from 'node:util';
import { RoleUnsupportedError, SynodError } from '../support/errors.ts';
import { isError } from '../support/realms.ts';
import { describeValue } from '../support/wording.ts';
import { type Address, roleOf } from './address.ts';
import { type Effect, warn } from './effects.ts';

interface EffectSink {
  effect(effect: Effect): void;
}

/**
 * Passes the effects in the result of an action to `sink`. Ignores all other values, as XState does, because
 * an arrow function such as `() => list.push(item)` returns a value by accident.
 */
export function takeResult(result: unknown, sink: EffectSink, address: Address, action: string): void {
  if (typeof result !== 'object' || result === null) return;
  if (!takeEffects(result, sink) && types.isPromise(result)) watchPromise(result, sink, address, action);
}

/** Returns false if the value is neither an effect nor a collection. */
function takeEffects(value: object, sink: EffectSink, outer?: readonly object[]): boolean {
  if (Array.isArray(value)) {
    for (const item of value) {
      if (isEffect(item)) sink.effect(item);
      else if (Array.isArray(item) && !outer?.includes(item))
        takeEffects(item, sink, [...(outer ?? []), item]);
    }
  } else if (isEffect(value)) {
    sink.effect(value);
  } else if (Symbol.iterator in value) {
    // Stops at the first other value, because `map.set()` and `set.add()` return a collection of any size.
    for (const item of value as Iterable<unknown>) {
      if (!isEffect(item)) break;
      sink.effect(item);
    }
  } else {
    return false;
  }
  return true;
}

/** Checks the fields too, because the data of a role may have a property named `effect`. */
function isEffect(value: unknown): value is Effect {
  if (typeof value !== 'object' || value === null) return false;
  const effect = value as Effect;
  switch (effect.effect) {
    case 'send':
      return effect.to !== undefined && effect.message !== undefined;
    case 'persist':
    case 'persistBehind':
      return effect.writes !== undefined;
    case 'awaitDurable':
      return effect.token !== undefined;
    case 'spawn':
    case 'stop':
      return effect.role !== undefined && effect.key !== undefined;
    case 'warn':
      return effect.error !== undefined;
    default:
      effect satisfies never;
      return false;
  }
}

/** The role continues without waiting, as in XState. A rejection, or effects that come too late, cause a warning. */
function watchPromise(promise: Promise<unknown>, sink: EffectSink, address: Address, action: string): void {
  const rejected = (cause: unknown) => {
    const reason = isError(cause) ? (cause.stack ?? cause.message) : describeValue(cause);
    const message = `the promise of the action "${action}" of ${address} was rejected. Catch the error in the action: ${reason}`;
    sink.effect(warn(new SynodError('SYNOD_UNCAUGHT', message, { cause })));
  };
  const resolved = (result: unknown) => {
    if (![result].flat(2).some(isEffect)) return;
    const problem =
      `the asynchronous action "${action}" returned effects after its turn had ended, so they were not executed. ` +
      'Call self.send(event) instead, and return the effects from the action that handles the event';
    sink.effect(warn(new RoleUnsupportedError(roleOf(address), problem)));
  };
  promise.then(resolved, rejected);
}
