import { types } from 'node:util';
import type { AnyStateMachine, EventFromLogic, EventObject, InputFrom } from 'xstate';
import { BadOptionError, SynodError } from '../../../../actors/support/errors.ts';
import type { Rule } from '../../../../actors/support/options.ts';
import { isPlainObject } from './config.ts';

/** The part of version 1 of https://standardschema.dev that Synod uses. */
export interface StandardSchema<Output = unknown> {
  /** The Standard Schema interface, which Zod, Valibot and ArkType implement. */
  readonly '~standard': {
    readonly validate: (value: unknown) => StandardResult<Output> | Promise<StandardResult<Output>>;
  };
}

export type StandardResult<Output = unknown> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly StandardIssue[] };

export interface StandardIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The schemas of one machine. */
export interface MachineSchemas<Input = unknown, Event extends EventObject = EventObject> {
  /** If omitted, the input is not checked. */
  readonly input?: StandardSchema<Input>;
  /**
   * The events that callers may send, by type. If omitted, no event is checked.
   *
   * A schema may omit the property `type`, or require it. Synod first passes the whole event to the schema.
   * If the schema rejects the event, Synod tries again without `type`. A schema with a fallback value never
   * rejects an event, so it always receives `type`. If such a schema forbids unknown keys, include `type` in it, or
   * else it replaces every event with the fallback. The schema must return a plain object.
   */
  readonly events?: { readonly [Each in Event as Each['type']]?: StandardSchema<Omit<Each, 'type'>> };
}

export type SchemasOf<Machine extends AnyStateMachine> = MachineSchemas<
  InputFrom<Machine>,
  EventFromLogic<Machine>
>;

/**
 * The type of the `schemas` export of a machines module. The output of each schema must fit the machine.
 *
 * Schemas do not change the types of calls. They do not apply to events from other actors, events for children, or events
 * that were accepted before the schema was deployed. A schema that is async or throws rejects the call with
 * `SYNOD_BAD_SCHEMAS`, and a malformed export stops the start with `SYNOD_BAD_OPTION`.
 *
 * The calling process checks a value, also with the option `transaction`. If one input of an `enqueue` is invalid, none
 * of its jobs starts. Values from SQL, and from the command line without `--url`, are checked by the process that runs
 * the actor:
 *
 * - A rejected event of `synod actors send`, or an undelivered one from SQL in a restored backup, becomes a dead letter,
 *   and its idempotency key stays used. The command fails with `SYNOD_INVALID_DATA`, unless the actor is paused.
 * - A rejected input of an undelivered `start` from SQL in a restored backup fails the new actor.
 *
 * On PostgreSQL, a deploy moves actors to the processes with the latest code. Adding or removing a schema counts as
 * a change of the code. Editing only the rules of a schema does not, so such an edit alone moves no actors.
 *
 * @example
 * export const schemas = {
 *   account: { input: z.object({ customerId: z.string() }), events: { deposit: z.object({ cents: z.number() }) } },
 * } satisfies Schemas<{ account: typeof account }>;
 */
export type Schemas<Machines extends Readonly<Record<string, AnyStateMachine>>> = {
  readonly [Name in keyof Machines]?: SchemasOf<Machines[Name]>;
};

/** The schemas in effect, by machine name. */
export type SchemaTable = ReadonlyMap<string, MachineSchemas>;

/** A schema is asynchronous, throws, or does not return a plain object for an event. */
export class BadSchemasError extends SynodError {
  constructor(problem: string, options?: ErrorOptions) {
    super('SYNOD_BAD_SCHEMAS', `${problem} (docs/actors/calls.md#validation)`, options);
  }
}

export const SCHEMAS_RULE: Rule = {
  expected: '`{ input, events }`, with a Standard Schema for the input and for each type of event',
  accepts: (value) => faultsOf(value).length === 0,
};

/** A schema of ArkType is a function, and one of Valibot is a plain object. */
function isSchema(value: unknown): value is StandardSchema {
  return typeof Object(value)['~standard']?.validate === 'function';
}

function isTable(value: unknown): value is Readonly<Record<string, unknown>> {
  return (isPlainObject(value) || types.isModuleNamespaceObject(value)) && !isSchema(value);
}

/** Returns the paths of the parts of an entry that have the wrong form. The empty path is the whole entry. */
function faultsOf(entry: unknown): string[] {
  if (!isTable(entry)) return [''];
  return Object.entries(entry).flatMap(([key, value]) => {
    if (key === 'input' && (value === undefined || isSchema(value))) return [];
    if (key === 'events' && value === undefined) return [];
    if (key !== 'events' || !isTable(value)) return `.${key}`;
    return Object.keys(value).flatMap((type) => (isSchema(value[type]) ? [] : `.events.${type}`));
  });
}

/**
 * Returns the entries of the `schemas` export.
 * @throws BadOptionError if a part has the wrong form or names no machine, because calls would then pass unchecked.
 */
export function schemasOf(schemas: unknown, machines: readonly string[]): SchemaTable {
  const entries = isTable(schemas) ? Object.entries(schemas) : undefined;
  const [fault] = entries?.flatMap(([name, entry]) =>
    (machines.includes(name) ? faultsOf(entry) : ['']).map((path) => `schemas.${name}${path}`),
  ) ?? ['schemas'];
  if (fault === undefined) return new Map(entries as [string, MachineSchemas][]);
  const remedy = `Export ${SCHEMAS_RULE.expected}, under the name of a machine (${machines.join(', ')})`;
  const message = `${fault} cannot validate calls. ${remedy}. If the export has another purpose, rename it (docs/actors/calls.md#validation)`;
  throw new BadOptionError('schemas', undefined, '', message);
}
