import { types } from 'node:util';
import type { EventObject } from 'xstate';
import { SynodError } from '../../../../actors/support/errors.ts';
import { CANCEL } from '../../../../actors/xstate/machines.ts';
import { formatPath } from '../../data/codec/data-loss.ts';
import { describeActor } from '../../logic/actor-errors.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { isPlainObject } from './config.ts';
import {
  BadSchemasError,
  type MachineSchemas,
  type StandardIssue,
  type StandardResult,
  type StandardSchema,
} from './schemas.ts';

/** The sender decides the number of issues and their keys, so an error keeps only this much. */
const ISSUES = { countMax: 20, depthMax: 20, keyLengthMax: 100 };

/** A part of an input or an event that does not match its schema. */
export interface DataIssue {
  /** The keys that lead to the part. Empty for the whole value. */
  readonly path: readonly (string | number)[];
  /** The message of the schema library, which may quote the value. */
  readonly message: string;
}

/** The call was rejected because its input or event does not match the machine's `schemas`. This call had no effect. */
export class InvalidDataError extends SynodError {
  readonly #issues: readonly DataIssue[];

  /** @param listed The types in `events`, if the type of the event is not among them. */
  constructor(
    actor: string,
    what: 'event' | 'input',
    issues: readonly DataIssue[],
    listed?: readonly string[],
  ) {
    const paths = new Set(issues.map(({ path }) => formatPath([what, ...path])));
    const problem = listed
      ? `the event's type is not listed in the schemas, which list ${listed.join(', ') || 'none'}`
      : `the schemas reject ${[...paths].join(', ')}`;
    // The caller checks the value before the actor's shard could recognize a repetition.
    const earlier =
      what === 'input'
        ? 'An earlier call may have started the actor'
        : 'If the call has an idempotency key, keep it: an earlier call with that key may have taken effect';
    super(
      'SYNOD_INVALID_DATA',
      `This call was not delivered to ${actor}, because ${problem}. Correct the ${what}, or the schemas. ${earlier}`,
    );
    this.#issues = issues;
  }

  /** The first 20 issues. This is a getter, so that logging the error prints no rejected value. */
  get issues(): readonly DataIssue[] {
    return this.#issues;
  }
}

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
