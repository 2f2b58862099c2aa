import { inspect, isDeepStrictEqual, types } from 'node:util';
import type { AnyStateMachine } from 'xstate';
import { describeValue } from '../../../../actors/support/wording.ts';
import type { SavedChild, SavedMachine, VersionLabel } from '../../data/saved-machine.ts';
import { UnsafeEditError } from '../../logic/errors.ts';
import { previousOf } from '../../logic/steps/definition.ts';
import { compareNumbers } from '../../messages/versions.ts';
import type { DeployedVersions } from '../definitions/deployed-versions.ts';
import type { Migrate, UserCode } from '../module/machines-module.ts';
import { fitValue } from './state-value.ts';

/** A child as it was stored. */
export interface Origin {
  readonly id: string;
  readonly child: SavedChild;
}

/** Marks a child with its origin. The mark follows a child that is copied or moved to another id. */
const ORIGIN = Symbol('origin');
type Marked = SavedChild & { readonly [ORIGIN]?: Origin };

/** The contexts of stored children before any migration ran, as text, because a migration may mutate them. */
const contexts = new WeakMap<SavedMachine, string>();

/** Returns the stored child that a migrated child stems from, or undefined if a migration has created it. */
export function originOf(id: string, child: Marked, past: SavedMachine): Origin | undefined {
  const stored = Object.hasOwn(past.children ?? {}, id) ? past.children![id] : undefined;
  return child[ORIGIN] ?? (stored && { id, child: stored });
}

/** Returns the children of a snapshot, each marked with its origin. */
export function markedChildrenOf(
  { children = {} }: SavedMachine,
  past: SavedMachine,
): Record<string, SavedChild> {
  return Object.fromEntries(
    Object.entries(children).map(([id, child]) => [id, { ...child, [ORIGIN]: originOf(id, child, past) }]),
  );
}

/**
 * Applies a migration to a snapshot.
 * @throws Error if the migration does not return a snapshot. XState would otherwise restart the machine from
 * its initial state.
 */
export function applyMigration(
  saved: SavedMachine,
  past: SavedMachine,
  version: string | undefined,
  migrate: Migrate,
): SavedMachine {
  const result = migrate(copyOf(saved, past), version);
  if (typeof result !== 'object' || result === null || !('value' in result)) {
    const what = types.isPromise(result) ? 'a promise' : describeValue(result);
    throw new Error(`its migration returned ${what} instead of a snapshot`);
  }
  const { children, status } = result as SavedMachine;
  if (typeof children !== 'object' || children === null || status === undefined)
    throw new Error('its migration returned only a part of the snapshot: return `{ ...snapshot, value }`');
  return result as SavedMachine;
}

/** Copies the structure of a snapshot, so that the stored one can still be compared with the result. */
function copyOf(saved: SavedMachine, past: SavedMachine): SavedMachine {
  if (saved.children === undefined) return saved;
  const children = markedChildrenOf(saved, past);
  for (const [id, child] of Object.entries(children)) {
    const stored = originOf(id, child, past)?.child.snapshot ?? child.snapshot;
    if (stored.children !== undefined && !contexts.has(stored)) contexts.set(stored, textOf(stored.context));
    child.snapshot = copyOf(child.snapshot, stored);
  }
  // Under Jest, a structured clone belongs to another realm, and would never equal the stored value.
  return { ...saved, value: JSON.parse(JSON.stringify(saved.value)), children };
}

/** Returns whether a function lists the version of a stored run in `previous`. Such a run is not migrated. */
export function keepsCode(
  machine: AnyStateMachine,
  past: SavedMachine,
  version: string | undefined,
): boolean {
  return past.isFunction === true && previousOf(machine, version) !== undefined;
}

interface ChildVersioning {
  readonly migrate: Migrate | undefined;
  /** The version with which the child is saved from now on. */
  readonly label: VersionLabel;
}

/**
 * Decides whether a child machine needs its migration.
 * @throws NewerVersionError if a migration of a later version may have converted the child.
 * @throws UnsafeEditError if the child would continue without a migration that it may need.
 */
export function childVersioningOf(
  machine: AnyStateMachine,
  saved: SavedMachine,
  past: SavedMachine,
  { code, versions }: { readonly code: UserCode; readonly versions: DeployedVersions },
): ChildVersioning {
  const { version } = machine;
  const name = versions.nameOf(machine);
  const label = { version, exportedAs: name };
  const kept = { migrate: undefined, label: { version: past.version, exportedAs: past.exportedAs ?? name } };
  const isVersionKnown = past.entered !== undefined;
  if (isVersionKnown && (past.version === version || keepsCode(machine, past, past.version))) return kept;
  const context = contexts.get(past);
  const isMigratedByParent = saved.version !== past.version && saved.version === version;
  const isChangedByParent =
    isMigratedByParent ||
    !isDeepStrictEqual(saved.value, past.value) ||
    (context !== undefined && context !== textOf(saved.context));
  if (isVersionKnown && isNewer(machine, past, isChangedByParent, versions))
    return past.isFunction ? { migrate: undefined, label } : kept;
  if (isMigratedByParent) return { migrate: undefined, label };
  const migrate = name === undefined ? undefined : code.migrations.get(name);
  if (migrate === undefined) {
    if (isVersionKnown) checkNeedsNoMigration(past, label, versions);
    return { migrate, label };
  }
  if (!fits(machine, saved)) return { migrate, label };
  // A child of unknown version may be up to date.
  if (!isVersionKnown) return { migrate: undefined, label };
  if (isChangedByParent)
    throw new UnsafeEditError(
      `a parent's migration has changed it, so it is unclear whether it still needs \`migrations.${name}\`: ` +
        `convert it completely in the parent's migration, and set the \`version\` of its snapshot to ${inspect(version)}`,
    );
  return { migrate, label };
}

function fits(machine: AnyStateMachine, saved: SavedMachine): boolean {
  try {
    fitValue(machine, saved);
    return true;
  } catch {
    return false;
  }
}

/** Returns whether a later version of its machine has saved a child. */
function isNewer(
  machine: AnyStateMachine,
  past: SavedMachine,
  isChangedByParent: boolean,
  versions: DeployedVersions,
): boolean {
  const { version } = machine;
  const { exportedAs } = past;
  // After a rollback, only the code that saved the child may know the name that has its history.
  const historyName =
    exportedAs !== undefined && versions.hasRun(exportedAs, version)
      ? exportedAs
      : (versions.nameOf(machine) ?? exportedAs);
  if (historyName === undefined) return compareNumbers(past.version, version) > 0 && !isChangedByParent;
  return versions.ageOf(historyName, past.version, version) === 'newer';
}

/** The export name of a child's machine may have changed, so both names may have had a migration. */
function checkNeedsNoMigration(past: SavedMachine, label: VersionLabel, versions: DeployedVersions): void {
  for (const name of [label.exportedAs, past.exportedAs])
    if (name !== undefined) versions.checkNeedsNoMigration(name, past.version, label.version);
}

function textOf(value: unknown): string {
  return inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null, sorted: true });
}
