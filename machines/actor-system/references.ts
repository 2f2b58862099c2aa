import type { AnyActorRef } from 'xstate';
import { gates } from './gated-machine.ts';
import { RemoteActor } from './remote-actor.ts';

/** Whether a value is an XState actor, from any copy of XState. */
export function isActor(value: object): value is AnyActorRef {
  return 'sessionId' in value && 'send' in value && 'ref' in value && 'system' in value;
}

/** Returns the address of an actor; undefined if it is not part of an actor system. */
export function addressOfActor(actor: AnyActorRef): RemoteActor | undefined {
  return gates.get(actor.system)?.addressOf(actor);
}

/** Replaces the actors and references in a value. Parts that contain none are not copied. */
export function withActors(
  value: unknown,
  replace: (actor: AnyActorRef | RemoteActor) => unknown,
  seen = new Map<unknown, unknown>(),
): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (seen.has(value)) return seen.get(value);
  // The value may be circular.
  seen.set(value, value);
  const result = replaced(value, replace, (part) => withActors(part, replace, seen));
  seen.set(value, result);
  return result;
}

function replaced(
  value: object,
  replace: (actor: AnyActorRef | RemoteActor) => unknown,
  inside: (part: unknown) => unknown,
): unknown {
  if (value instanceof RemoteActor || isActor(value)) return replace(value);
  if (Array.isArray(value)) return unlessSame(value, value.map(inside));
  if (value instanceof Set) {
    const parts = [...value];
    const others = unlessSame(parts, parts.map(inside));
    return others === parts ? value : new Set(others);
  }
  if (value instanceof Map) {
    const parts = [...value.values()];
    const others = unlessSame(parts, parts.map(inside));
    return others === parts ? value : new Map([...value.keys()].map((key, place) => [key, others[place]]));
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  let copy: Record<string, unknown> | undefined;
  for (const [key, part] of Object.entries(value)) {
    const other = inside(part);
    if (other === part) continue;
    copy ??= { ...value };
    copy[key] = other;
  }
  return copy ?? value;
}

function unlessSame(parts: unknown[], others: unknown[]): unknown[] {
  return others.some((other, place) => other !== parts[place]) ? others : parts;
}
