import { types } from 'node:util';
import type { AnyActorRef } from 'xstate';
import { isObjectLiteral } from '../../../actors/support/realms.ts';
import { isActor } from '../../../actors/xstate/actors.ts';
import { gates } from './gated-machine.ts';
import { RemoteActor } from './remote-actor.ts';

/** Returns the address of an actor, or undefined if it is not part of an actor system. */
export function addressOfActor(actor: AnyActorRef): RemoteActor | undefined {
  return gates.get(actor.system)?.addressOf(actor);
}

/**
 * Replaces the actors and references within a value. The value is modified in place because it may be
 * circular. Returns the value, or its replacement if the value is itself an actor.
 */
export function withActors(value: unknown, replace: (actor: AnyActorRef | RemoteActor) => unknown): unknown {
  const visit = (part: unknown): unknown => (isReference(part) ? replace(part) : part);
  for (const object of objectsIn(value)) if (!isReference(object)) replaceParts(object, visit);
  return visit(value);
}

/** Returns the objects within a value, including the value itself, but not those within actors and class instances. */
export function objectsIn(value: unknown): Set<object> {
  // Iterate instead of recursing, because the codec accepts data that is nested more deeply than the call
  // stack allows.
  const objects = new Set<object>();
  const add = (part: unknown): void => {
    if (typeof part === 'object' && part !== null) objects.add(part);
  };
  add(value);
  for (const object of objects) {
    if (types.isMap(object)) for (const key of object.keys()) add(key);
    if (types.isMap(object) || types.isSet(object)) object.forEach(add);
    else if (Array.isArray(object) || isObjectLiteral(object)) Object.values(object).forEach(add);
  }
  return objects;
}

function isReference(value: unknown): value is AnyActorRef | RemoteActor {
  return typeof value === 'object' && value !== null && (value instanceof RemoteActor || isActor(value));
}

function replaceParts(container: object, visit: (part: unknown) => unknown): void {
  if (types.isSet(container)) {
    const members = Array.from(container, visit);
    if (members.every((member) => container.has(member))) return;
    container.clear();
    for (const member of members) container.add(member);
  } else if (types.isMap(container)) {
    const entries = Array.from(container, ([key, part]) => [visit(key), visit(part)] as const);
    if (!entries.every(([key]) => container.has(key))) container.clear();
    for (const [key, part] of entries)
      if (!container.has(key) || container.get(key) !== part) container.set(key, part);
  } else if (Array.isArray(container) || isObjectLiteral(container)) {
    for (const [key, part] of Object.entries(container)) {
      const other = visit(part);
      if (!Object.is(other, part)) Reflect.set(container, key, other);
    }
  }
}
