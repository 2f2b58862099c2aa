import { types } from 'node:util';
import type { EventObject } from 'xstate';
import { CANCEL } from '../../../actors/xstate/machines.ts';
import { isPlainObject } from '../executor/module/config.ts';
import {
  BadSchemasError,
  type MachineSchemas,
  type StandardIssue,
  type StandardResult,
  type StandardSchema,
} from '../executor/module/schemas.ts';
import type { ActorKey } from '../messages/addresses.ts';
import { type DataIssue, InvalidDataError } from './errors.ts';
import { describeActor } from './outcomes.ts';

/** The sender decides the number of issues and their keys, so an error keeps only this much. */
const ISSUES = { countMax: 20, depthMax: 20, keyLengthMax: 100 };

/**
 * Returns the value that a machine receives for an input or an event.
 * @throws InvalidDataError if the value does not match its schema, or the type of the event is not listed.
 * @throws BadSchemasError if the schema is asynchronous or throws.
 */
export function parse(
  { input, events }: MachineSchemas,
  key: ActorKey,
  what: 'event' | 'input',
  value: unknown,
): unknown {
  const accepted = (result: StandardResult, listed?: string[]): unknown => {
    if (!result.issues) return result.value;
    throw new InvalidDataError(
      describeActor(key),
      what,
      Array.from(result.issues.slice(0, ISSUES.countMax), issueOf),
      listed,
    );
  };
  if (what === 'input') return input ? accepted(validate(input, value, `schemas.${key[0]}.input`)) : value;
  const { type } = value as EventObject;
  if (events === undefined || type === CANCEL) return value;
  if (!Object.hasOwn(events, type))
    return accepted(
      { issues: [{ path: ['type'], message: `is not listed in schemas.${key[0]}.events` }] },
      Object.keys(events),
    );
  const name = `schemas.${key[0]}.events.${type}`;
  const parsed = accepted(validateEvent(events[type]!, value as EventObject, name));
  if (!isPlainObject(parsed)) throw new BadSchemasError(`${name} must return a plain object`);
  return parsed.type === type ? parsed : { ...parsed, type };
}

/** A strict schema may forbid `type`, and another may require it. Standard Schema does not expose which, so try both. */
function validateEvent(schema: StandardSchema, event: EventObject, name: string): StandardResult {
  // Some libraries return the object that they are given, which could be an instance of a class.
  const whole = validate(schema, { ...event }, name);
  if (!whole.issues) return whole;
  const { type: _, ...fields } = event;
  const bare = validate(schema, fields, name);
  const needsType = bare.issues?.some((issue) => issueOf(issue).path[0] === 'type');
  return needsType ? whole : bare;
}

function validate(schema: StandardSchema, value: unknown, name: string): StandardResult {
  let result: StandardResult | Promise<StandardResult>;
  try {
    result = schema['~standard'].validate(value);
  } catch (cause) {
    throw new BadSchemasError(`${name} has thrown. Make it report an issue instead`, { cause });
  }
  if (!types.isPromise(result)) return result;
  result.catch(() => {});
  throw new BadSchemasError(
    `${name} has returned a promise, but must be synchronous. Remove its async checks. Zod also returns a promise if a transform or a refinement throws, so make those report an issue instead`,
  );
}

function issueOf({ path = [], message }: StandardIssue): DataIssue {
  const steps = Array.from(path.slice(0, ISSUES.depthMax), (step) => {
    // Valibot reports null for a member of a set, and any value for the key of a map.
    const key: unknown = typeof step === 'object' ? step?.key : step;
    return typeof key === 'number' ? key : typeof key === 'string' ? key.slice(0, ISSUES.keyLengthMax) : '?';
  });
  return { path: steps, message };
}
