import type { AnyStateMachine } from 'xstate';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import { checkOption, type Rule } from '../../../../actors/support/options.ts';
import { checkXStateOf } from '../../../../actors/xstate/library.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { CODECS_RULE, type Codecs } from '../../data/codec/data-codec.ts';
import type { AnyProvide } from '../../logic/provide.ts';
import { scheduleMachine } from '../../logic/schedules/schedule-machine.ts';
import type { ServiceUse } from '../../logic/steps/work/service-use.ts';
import type { Redactor } from '../../logic/thrown.ts';
import { SCHEDULE_MACHINE } from '../../messages/schedules.ts';
import { checkMigrations } from './check-migrations.ts';
import { describeType } from './config.ts';
import { DeclaredQueues } from './declared-queues.ts';
import { type SchemaTable, schemasOf } from './schemas.ts';

/**
 * Converts a stored snapshot for the current version of a machine. Export migrations by machine name as
 * `migrations` from the machines module. A migration runs when an actor is loaded whose saved `version`
 * differs from the machine's. It also runs for each child that runs the exported machine.
 *
 * If the migration throws or does not synchronously return a snapshot, calls to that actor reject with
 * `SYNOD_ACTOR_UNREADABLE`. The stored data is left unchanged, so a corrected migration can be deployed.
 *
 * A failed actor that the code cannot load causes no warning, but `system.list({ isStranded: true })` finds it, and its
 * retry rejects.
 *
 * An actor whose `value` is migrated keeps its entry time, delays and invocations, and runs no entry actions.
 * `historyValue` maps the id of each history state to the states that it remembers, as in
 * `{ 'order.active.last': [{ id: 'order.active.paid' }] }`. A deep history lists the innermost states. For a durable
 * function, edit `context.steps` to rename or drop a stored step.
 *
 * A parent migrates before its children. A child's own migration is skipped if the parent's has set the child's
 * `version`. It still runs if the parent's sets none, and leaves the child in a state that its new machine lacks.
 *
 * Older code never migrates a snapshot of a newer version. The actor is stranded if that version, or any in between, had
 * a migration. Versions with more than four digits in a row, or without numbers, are ordered by when they first ran.
 * Synod records that only for exported machines, so do not remove a child's export and change such a version in one
 * deploy.
 *
 * List a migration under every export name of its machine, including copies from `machine.provide`, and under no other
 * name. Otherwise, the start fails with `SYNOD_BAD_OPTION`.
 *
 * @param snapshot The stored snapshot, in the format of XState's `getPersistedSnapshot`.
 * @param version The `version` of the machine that saved the snapshot.
 * @returns The converted snapshot, in the same format.
 *
 * @example
 * const order: Migrate = (snapshot, version) =>
 *   version === '1' ? { ...(snapshot as object), value: 'open' } : snapshot;
 * export const migrations = { order };
 */
export type Migrate = (snapshot: unknown, version: string | undefined) => unknown;

type ModuleExports = Readonly<Record<string, unknown>>;

export const STRICT_DEPLOYS_RULE: Rule = {
  expected:
    'true or nothing, because Synod checks every deploy. Remove it, and declare edits with `patched`, `added` or `previous`',
  accepts: (value) => value === true,
};

/** The contents of a machines module. */
export interface UserCode {
  readonly machines: ReadonlyMap<string, AnyStateMachine>;
  /** Migrations, keyed by machine name. */
  readonly migrations: ReadonlyMap<string, Migrate>;
  readonly codecs: Codecs | undefined;
  /** The export of this name, which may be unrelated. See `AttributeFunctions`. */
  readonly attributes?: unknown;
  readonly schemas: SchemaTable;
  readonly queues: DeclaredQueues;
  /** Supplies implementations for the machines. `provideCode` applies it. */
  readonly provide?: AnyProvide | undefined;
  /** The `services` of the system, which are no export. */
  readonly services?: object | undefined;
  /** Set once `provide` has been called with those. */
  readonly serviceUse?: ServiceUse;
  /** Set once `provide` has received a `config` that may hold secrets. */
  readonly redactor?: Redactor | undefined;
  /** All exports of the module. They are searched for the logic of unnamed children. */
  readonly exported: ModuleExports;
}

/**
 * Extracts the machines, migrations, codecs, attributes, schemas, queues and `provide` function from the exports of a module.
 * @throws BadOptionError if the migrations, codecs, schemas, `provide` or `strictDeploys` are invalid.
 */
export function userCodeOf(exported: ModuleExports): UserCode {
  // A module may also export a machine under one of these names.
  const [migrations, schemas, codecs, provide, strictDeploys] = [
    'migrations',
    'schemas',
    'codecs',
    'provide',
    'strictDeploys',
  ].map((name) => (isMachine(exported[name]) ? undefined : exported[name]));
  checkOption(STRICT_DEPLOYS_RULE, strictDeploys, 'strictDeploys');
  checkOption(CODECS_RULE, codecs, 'codecs');
  if (provide !== undefined && typeof provide !== 'function') {
    const message = `provide: expected a function that returns implementations by machine name; received ${describeType(provide)}`;
    throw new BadOptionError('provide', undefined, '', message);
  }
  const machines = machinesOf(exported);
  const names = Object.keys(machines);
  checkMigrations(migrations, machines);
  return {
    machines: new Map(Object.entries(machines)),
    migrations: new Map(Object.entries(migrations ?? {})),
    codecs: codecs as Codecs | undefined,
    attributes: exported.attributes,
    schemas: schemasOf(schemas ?? {}, names),
    queues: new DeclaredQueues(exported.queues),
    provide: provide as AnyProvide | undefined,
    exported,
  };
}

/**
 * Returns the machines that a module exports, keyed by export name.
 * @throws XStateUnsupportedError if a machine comes from a version of XState that Synod cannot run.
 */
export function machinesOf(exported: ModuleExports): Record<string, AnyStateMachine> {
  const entries = Object.entries(exported).filter((entry): entry is [string, AnyStateMachine] =>
    isMachine(entry[1]),
  );
  for (const [, machine] of entries) checkXStateOf(machine);
  return Object.fromEntries(entries);
}

/** Returns the machine that runs the actors with a name: an exported one, or the one that Synod has built in. */
export function machineIn(
  { machines }: Pick<UserCode, 'machines'>,
  name: string,
): AnyStateMachine | undefined {
  return name === SCHEDULE_MACHINE ? scheduleMachine() : machines.get(name);
}
