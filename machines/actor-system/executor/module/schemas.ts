import { types } from 'node:util';
import type { AnyStateMachine, EventFromLogic, EventObject, InputFrom } from 'xstate';
import { SynodError } from '../../../../actors/support/errors.ts';
import type { Rule } from '../../../../actors/support/options.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { isPlainObject } from './config.ts';

/** The part of version 1 of https://standardschema.dev that Synod uses. */
export interface StandardSchema<Output = unknown> {
  readonly '~standard': {
    readonly validate: (value: unknown) => StandardResult<Output> | Promise<StandardResult<Output>>;
  };
}

export type StandardResult<Output = unknown> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly StandardIssue[] };

export interface StandardIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The schemas of one machine. */
export interface MachineSchemas<Input = unknown, Event extends EventObject = EventObject> {
  /** If omitted, the input is not checked. */
  readonly input?: StandardSchema<Input>;
  /** The events that callers may send, by type. If omitted, no event is checked. */
  readonly events?: { readonly [Each in Event as Each['type']]?: StandardSchema<Omit<Each, 'type'>> };
}

export type SchemasOf<Machine extends AnyStateMachine> = MachineSchemas<
  InputFrom<Machine>,
  EventFromLogic<Machine>
>;

/**
 * The type of the `schemas` export of a machines module. The output of each schema must fit the machine.
 *
 * @example
 * export const schemas = {
 *   order: { input: z.object({ item: z.string() }), events: { pay: z.object({ card: z.string() }) } },
 * } satisfies Schemas<{ order: typeof order }>;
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
    super('SYNOD_BAD_SCHEMAS', `${problem} (docs/machines.md#validate-inputs-and-events)`, options);
  }
}

export const SCHEMAS_RULE: Rule = {
  expected: '`{ input, events }`, with a Standard Schema for the input and for each type of event',
  accepts(value) {
    if (!isTable(value)) return false;
    const { input, events = {}, ...others } = value;
    const hasEvents = isTable(events) && Object.values(events).every(isSchema);
    return hasEvents && (input === undefined || isSchema(input)) && Object.keys(others).length === 0;
  },
};

/** A schema of ArkType is a function, and one of Valibot is a plain object. */
function isSchema(value: unknown): boolean {
  return typeof Object(value)['~standard']?.validate === 'function';
}

function isTable(value: unknown): value is Readonly<Record<string, unknown>> {
  return (isPlainObject(value) || types.isModuleNamespaceObject(value)) && !isSchema(value);
}

/** Returns the entries of the `schemas` export that name a machine and have the right form. */
export function schemasOf({ machines, schemas }: SchemaCode): SchemaTable {
  const entries = Object.entries(isTable(schemas) ? schemas : {});
  return new Map(
    entries.filter(([name, value]) => machines.has(name) && SCHEMAS_RULE.accepts(value)),
  ) as never;
}

/** Returns a warning if a part of the `schemas` export is ignored. It is no error, because the export may be unrelated. */
export function checkSchemas(code: SchemaCode): BadSchemasError[] {
  const { schemas } = code;
  if (schemas === undefined || isMachine(schemas)) return [];
  const used = schemasOf(code);
  const ignored = isTable(schemas)
    ? Object.keys(schemas).flatMap((name) => (used.has(name) ? [] : `schemas.${name}`))
    : ['schemas'];
  if (ignored.length === 0) return [];
  const problem = `Synod ignores the export ${ignored[0]}${ignored.length > 1 ? ` and ${ignored.length - 1} more` : ''}`;
  const remedy = `To validate calls, export ${SCHEMAS_RULE.expected}, under the name of a machine`;
  return [new BadSchemasError(`${problem}. ${remedy}. If the export has another purpose, rename it`)];
}
