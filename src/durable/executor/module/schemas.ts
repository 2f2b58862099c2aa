import { types } from 'node:util';
import type { AnyStateMachine, EventFromLogic, EventObject, InputFrom } from 'xstate';
import { SynodError } from '../../../../actors/support/errors.ts';
import type { Rule } from '../../../../actors/support/options.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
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
   * rejects an event, so it always receives `type`.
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

/** The parts of a machines module that concern schemas. */
interface SchemaCode {
  readonly machines: ReadonlyMap<string, unknown>;
  readonly schemas?: unknown;
}

/** A schema cannot be used, or the `schemas` export is ignored. */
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

/** Accepts a listed type of event whose schema has the wrong form, so that a mistake does not block the type. */
const UNCHECKED: StandardSchema = { '~standard': { validate: (value) => ({ value }) } };

/** Returns the valid parts of an entry. A faulty entry without any valid schema may be unrelated, and has none. */
function validPartsOf(entry: unknown): MachineSchemas | undefined {
  if (faultsOf(entry).length === 0) return entry as MachineSchemas;
  const { input, events } = isTable(entry) ? entry : ({} as Record<string, unknown>);
  const listed = isTable(events) ? Object.entries(events) : undefined;
  if (!isSchema(input) && !listed?.some(([, schema]) => isSchema(schema))) return undefined;
  const schemas = listed?.map(([type, schema]) => [type, isSchema(schema) ? schema : UNCHECKED]);
  return { ...(isSchema(input) && { input }), ...(schemas && { events: Object.fromEntries(schemas) }) };
}

/** Returns the valid parts of the entries of the `schemas` export that name a machine. */
export function schemasOf({ machines, schemas }: SchemaCode): SchemaTable {
  const table = new Map<string, MachineSchemas>();
  for (const [name, entry] of Object.entries(isTable(schemas) ? schemas : {})) {
    const parts = machines.has(name) && validPartsOf(entry);
    if (parts) table.set(name, parts);
  }
  return table;
}

/** Returns a warning if a part of the `schemas` export is ignored. It is no error, because the export may be unrelated. */
export function checkSchemas({ machines, schemas }: SchemaCode): BadSchemasError[] {
  if (schemas === undefined || isMachine(schemas)) return [];
  const ignored = isTable(schemas)
    ? Object.entries(schemas).flatMap(([name, entry]) =>
        (machines.has(name) ? faultsOf(entry) : ['']).map((path) => `schemas.${name}${path}`),
      )
    : ['schemas'];
  if (ignored.length === 0) return [];
  const problem = `Synod ignores the export ${ignored[0]}${ignored.length > 1 ? ` and ${ignored.length - 1} more` : ''}`;
  const remedy = `To validate calls, export ${SCHEMAS_RULE.expected}, under the name of a machine (${[...machines.keys()].join(', ')})`;
  return [new BadSchemasError(`${problem}. ${remedy}. If the export has another purpose, rename it`)];
}
