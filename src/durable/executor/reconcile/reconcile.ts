import { isDeepStrictEqual } from 'node:util';
import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { isMachine, statesOf } from '../../../../actors/xstate/machines.ts';
import {
  addressNameOf,
  isEmpty,
  isRunning,
  type SavedChild,
  type SavedMachine,
} from '../../data/saved-machine.ts';
import type { StoredSnapshot } from '../../data/stored-snapshot.ts';
import { NotExportedError, UnsafeEditError } from '../../logic/errors.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import { checkContext } from '../../logic/steps/step-log.ts';
import type { StepsContext, StoredStep } from '../../logic/steps/types.ts';
import { historyAfterMigration } from '../../logic/steps/work/step-keys.ts';
import { describeThrown } from '../../logic/thrown.ts';
import { NewerVersionError } from '../../messages/versions.ts';
import { declarationOf, declaredBy, hasOnDone, invokedLogicOf } from '../definitions/declarations.ts';
import type { DeployedVersions } from '../definitions/deployed-versions.ts';
import { machineOf } from '../definitions/logic-kinds.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import { activeStatesOf, isComplete } from '../definitions/state-tree.ts';
import type { Migrate, UserCode } from '../module/machines-module.ts';
import { machineIn } from '../module/machines-module.ts';
import { providedLogicOf } from '../module/provided-children.ts';
import { providedGuards } from '../module/provided-guards.ts';
import { reconcileDelays } from './delays.ts';
import { fitHistory } from './history.ts';
import { reconcileInvocations } from './invocations.ts';
import { inferDeclarations } from './migrations/inferred-declarations.ts';
import { applyMigration, childVersioningOf, keepsCode, markedChildrenOf, originOf } from './migrations.ts';
import { enteredMsOf, pastStatesOf } from './past-states.ts';
import { type CatchUp, type Comparison, Plan } from './plan.ts';
import { RemovedWorks } from './removed-work.ts';
import { continueAfterSkip } from './repeating-delays.ts';
import { describeState, fitValue } from './state-value.ts';

export interface ReconcileOptions {
  /** The name under which the actor's machine is exported. */
  readonly name: string;
  readonly code: UserCode;
  readonly logic: LogicLocator;
  /** Decides whether a snapshot is older than its machine, and so needs the migration. */
  readonly versions: DeployedVersions;
  readonly nowMs: number;
  /** See {@link Plan.deployedMs}. Defaults to `nowMs`. */
  readonly deployedMs?: number | undefined;
  /** Called before any of the user's code runs to adapt a machine. It may throw to prevent that. */
  readonly beforeAdapting?: (() => void) | undefined;
  /** The number of the timer that a retry skips. */
  readonly skippedTimer?: number | undefined;
}

export interface Reconciled {
  /** The state from which an `Instance` resumes, and the macrosteps that it runs first. */
  readonly saved: StoredSnapshot & { readonly catchUps: readonly CatchUp[] };
  /** The version with which the actor is saved from now on. */
  readonly version: string | undefined;
  /** Describes each change, as in "starts the delay 200 of 'pastDue'". */
  readonly changes: readonly string[];
  /** The events of cancelled timers in a snapshot without declarations, whose successors may or may not have fired. */
  readonly lostDelays: readonly string[];
  /** The events of repeating delays that cannot start again after a skip. */
  readonly endedDelays: readonly string[];
  /** Whether the snapshot lacks entry times and declarations, and so is worth storing even without changes. */
  readonly lacksDeclarations: boolean;
  /** Whether the actor runs a durable function, whose changes are not known yet. */
  readonly hasFunctions: boolean;
}

/** One of an actor's machines. */
interface Subject extends Pick<Comparison, 'machine' | 'path' | 'past' | 'saved' | 'isNewVersion'> {
  readonly migrate: Migrate | undefined;
  readonly version: string | undefined;
  /** Whether an ancestor has finished. XState still lists the children that it stopped. */
  readonly isAbandoned?: boolean;
}

/**
 * Decides how a stored actor continues with the current code. It starts nothing and runs no action, so it also
 * serves as a dry run.
 * @throws Error if the actor cannot continue. The error is the `cause` for an `UnreadableActorError`.
 */
export function reconcile(stored: StoredSnapshot, options: ReconcileOptions): Reconciled {
  const { name, code, versions, nowMs, deployedMs } = options;
  const machine = machineIn(code, name);
  if (machine === undefined) throw new NotExportedError(name);
  const { version } = stored;
  const past = stored.snapshot as SavedMachine;
  const isNewVersion = version !== machine.version;
  const isKept = keepsCode(machine, past, version);
  const age = isKept ? 'current' : versions.ageOf(name, version, machine.version);
  const migrate = age === 'older' ? code.migrations.get(name) : undefined;
  if (age === 'older' && migrate === undefined)
    versions.checkNeedsNoMigration(name, version, machine.version);
  const plan = new Plan(stored, nowMs, deployedMs);
  const snapshot = reconcileMachine(
    { machine, path: [], past, saved: past, isNewVersion, migrate, version },
    plan,
    options,
  );
  const { timers, lastTimer, lastChild, catchUps, changes, lostDelays, endedDelays } = plan;
  // Storing a snapshot under a new version would keep a migration that is added later from running.
  const lacksDeclarations = plan.lacksDeclarations && !isNewVersion;
  // The version of a function names the code that runs it, because `previous` selects by it.
  const savedVersion = age === 'older' || (past.isFunction && !isKept) ? machine.version : version;
  return {
    version: savedVersion,
    saved: {
      ...stored,
      snapshot: past.isFunction ? { ...snapshot, version: savedVersion } : snapshot,
      timers,
      lastTimer,
      lastChild,
      catchUps,
    },
    changes,
    lostDelays,
    endedDelays,
    lacksDeclarations,
    hasFunctions: plan.hasFunctions,
  };
}

function reconcileMachine(subject: Subject, plan: Plan, options: ReconcileOptions): SavedMachine {
  const { machine, path, past, migrate, version, isNewVersion } = subject;
  let { saved } = subject;
  const stepsBefore = stepsBeforeMigration(subject);
  if (migrate !== undefined) {
    options.beforeAdapting?.();
    saved = applyMigration(saved, past, version, migrate);
    plan.note(path, `runs its migration from version ${version ?? 'none'}`);
  }
  const isActive = saved.status === 'active' && !subject.isAbandoned;
  if ((saved.isFunction === true) !== (functionOf(machine) !== undefined))
    throw new Error(
      `it was saved by a ${saved.isFunction ? 'function, and is a statechart' : 'statechart, and is a function'} now`,
    );
  if (saved.isFunction) {
    if (stepsBefore !== undefined) saved = withMigratedSteps(saved, past, stepsBefore);
    // Only running the function shows whether it fits, which the instance does before it starts any step.
    plan.hasFunctions ||= isActive;
    return {
      ...saved,
      children: reconcileChildren({ ...subject, saved, isAbandoned: !isActive }, plan, options),
    };
  }
  noteProvidedGuards(subject, plan);
  const { value, added } = fitValue(machine, saved);
  const states = activeStatesOf(machine.root, value);
  const isUnchanged = saved === past && hasSameStates(subject, states);
  const olds = isUnchanged
    ? []
    : pastStatesOf(
        past,
        states.filter((state) => !added.includes(state)),
      );
  if (isActive && !isEmpty(saved.historyValue)) {
    const historyValue = fitHistory(machine, saved.historyValue, olds);
    if (!isDeepStrictEqual(historyValue, saved.historyValue)) plan.note(path, 'updates its history');
    saved = { ...saved, historyValue };
  }
  if (!isUnchanged) {
    saved = { ...saved, value, children: markedChildrenOf(saved, past), removed: undefined };
    if (isActive) {
      options.beforeAdapting?.();
      saved = reconcileStates({ machine, path, past, saved, olds, states, added, isNewVersion }, plan);
    }
    const changedContext =
      past.entered === undefined ? Object.keys(saved.context ?? {}) : past.changedContext;
    saved = {
      ...saved,
      entered: states.map((state) => enteredMsOf(state, olds, plan.nowMs)),
      changedContext,
    };
  }
  if (isActive && options.skippedTimer !== undefined)
    continueAfterSkip(options.skippedTimer, { path, saved, states }, plan);
  if (isEmpty(past.children) && isEmpty(saved.children)) return saved;
  return {
    ...saved,
    children: reconcileChildren({ ...subject, saved, isAbandoned: !isActive }, plan, options),
  };
}

/** Returns a copy of the steps of a function that is migrated, because a migration may change them in place. */
function stepsBeforeMigration({ past, saved, migrate }: Subject): StoredStep[] | undefined {
  if (!past.isFunction || (migrate === undefined && saved.context === past.context)) return undefined;
  return (past.context as StepsContext).steps.map((step) => ({ ...step }));
}

/** @throws Error if the migration has damaged the context. */
function withMigratedSteps(
  saved: SavedMachine,
  past: SavedMachine,
  before: readonly StoredStep[],
): SavedMachine {
  checkContext(saved.context);
  const keyHistory = historyAfterMigration(past.keyHistory, before, (saved.context as StepsContext).steps);
  return keyHistory === undefined ? saved : { ...saved, keyHistory };
}

/** Callers know only from the stored snapshot which guards they cannot evaluate, so a new one is worth a write. */
function noteProvidedGuards({ machine, path, past, isAbandoned }: Subject, plan: Plan): void {
  if (past.status !== 'active' || isAbandoned) return;
  for (const name of providedGuards.get(machine) ?? [])
    if (!past.providedGuards?.includes(name)) plan.note(path, `uses the provided guard '${name}'`);
}

/** Reconciles what the active states of a running machine declare. */
function reconcileStates(comparison: Comparison, plan: Plan): SavedMachine {
  const { path, past, saved, olds, states, added } = comparison;
  if (past.entered === undefined) {
    plan.lacksDeclarations = true;
    inferDeclarations(comparison, plan);
  }
  const removed = new RemovedWorks(past.removed, olds, states);
  reconcileDelays(comparison, plan, removed);
  const { children, pending } = reconcileInvocations(comparison, plan, removed);
  const pastOf = (state: unknown) => olds.find(({ current }) => current === state)?.declaration;
  const completed = states
    .filter((state) => state.parent === undefined || (hasOnDone(state) && !pastOf(state)?.isDone))
    .filter((state) => isComplete(state, states))
    .reverse();
  const eventless = states.filter(
    (state) => !['', pastOf(state)?.always].includes(declarationOf(state).always),
  );
  for (const state of added) plan.note(path, `enters ${describeState(state)}`);
  for (const state of completed) plan.note(path, `completes ${describeState(state)}`);
  for (const state of eventless) plan.note(path, `evaluates the \`always\` of ${describeState(state)}`);
  if (added.length + pending.length + completed.length + eventless.length > 0)
    plan.catchUps.push({ path, added, invocations: pending, completed });
  return { ...saved, children, removed: removed.saved };
}

function reconcileChildren(
  parent: Subject,
  plan: Plan,
  options: ReconcileOptions,
): Record<string, SavedChild> {
  const children = Object.entries(parent.saved.children ?? {}).flatMap(([id, child]) => {
    try {
      const reconciled = reconcileChild(id, child, parent, plan, options);
      return reconciled === undefined ? [] : [[id, reconciled] as const];
    } catch (cause) {
      // Such a child was kept only for the references to it.
      if (child.unlistedId !== undefined && !isRunning(child)) return [];
      if (cause instanceof NewerVersionError) throw cause;
      const Reason = cause instanceof UnsafeEditError ? UnsafeEditError : Error;
      throw new Reason(`the child '${id}': ${describeThrown(cause)}`, { cause });
    }
  });
  const names = new Set(children.map((child) => addressNameOf(...child)));
  for (const child of Object.entries(parent.past.children ?? {}))
    if (!names.has(addressNameOf(...child)))
      plan.cancelTimersWithin([...parent.path, addressNameOf(...child)]);
  return Object.fromEntries(children);
}

/** Returns undefined for a child that has finished and whose logic is gone. */
function reconcileChild(
  id: string,
  migrated: SavedChild,
  parent: Subject,
  plan: Plan,
  options: ReconcileOptions,
): SavedChild | undefined {
  const origin = originOf(id, migrated, parent.past);
  const child = { ...migrated, src: options.logic.relocate(migrated.src) };
  const alias = child.alias ?? aliasAfterRenaming(id, child, origin, parent);
  if (alias !== undefined) child.alias = alias;
  if (options.logic.isUnnamed(child.src)) return child;
  const root = machineIn(options.code, options.name)!;
  const found = logicOf(child.src, parent.machine, options.logic);
  const saved = child.snapshot;
  const wasMachine = saved.children !== undefined && 'value' in saved;
  const logic = providedLogicOf(root, (wasMachine && machineOf(found)) || found);
  if (saved.status === 'error' && saved.children === undefined) return logic && child;
  if (logic === undefined || isMachine(logic) !== wasMachine) {
    if (!isRunning(child) || parent.isAbandoned) return undefined;
    const name = typeof child.src === 'string' ? ` '${child.src}'` : '';
    throw new Error(`its logic${name} ${logic ? 'is of a different kind now' : 'no longer exists'}`);
  }
  if (!isMachine(logic) || saved.status === 'error') return child;
  const past = origin?.child.snapshot ?? saved;
  const { migrate, label } = childVersioningOf(logic, saved, past, options);
  const subject: Subject = {
    machine: logic,
    path: [...parent.path, addressNameOf(id, child)],
    past,
    saved,
    isNewVersion: past.entered === undefined ? parent.isNewVersion : past.version !== logic.version,
    migrate,
    version: past.version,
    isAbandoned: parent.isAbandoned === true || child.isStopped === true,
  };
  return { ...child, snapshot: { ...reconcileMachine(subject, plan, options), ...label } };
}

/** Returns the logic that a saved child's `src` refers to. */
export function logicOf(
  src: unknown,
  machine: AnyStateMachine,
  locator: LogicLocator,
): AnyActorLogic | undefined {
  if (typeof src !== 'string') return locator.find(src);
  const [, index, stateId] = /^xstate\.invoke\.(\d+)\.(.*)$/s.exec(src) ?? [];
  if (stateId === undefined) return machine.implementations.actors[src] as AnyActorLogic | undefined;
  const state = statesOf(machine.root).find(({ id }) => id === stateId);
  return state?.invoke[Number(index)] && invokedLogicOf(state, Number(index));
}

/** A child keeps its address and its idempotency key if a migration renames it or its logic. */
function aliasAfterRenaming(
  id: string,
  child: SavedChild,
  origin: ReturnType<typeof originOf>,
  parent: Subject,
): SavedChild['alias'] {
  if (origin === undefined) return undefined;
  const hasOtherLogicName = typeof child.src === 'string' && origin.child.src !== child.src;
  if (origin.id === id && !hasOtherLogicName) return undefined;
  const isInvoked = activeStatesOf(parent.machine.root, parent.saved.value).some(({ invoke }) =>
    invoke.some((invocation) => invocation.id === id),
  );
  const spawnedName = typeof origin.child.src === 'string' ? origin.child.src : 'child';
  return { name: origin.id, keyName: isInvoked ? origin.id : spawnedName, ...origin.child.alias };
}

/** Returns whether a machine declares the same in its active states as when it was stored, and has not become complete. */
function hasSameStates(
  { machine, past, isNewVersion }: Subject,
  states: ReturnType<typeof activeStatesOf>,
): boolean {
  if (isNewVersion || past.entered?.length !== states.length) return false;
  return isDeepStrictEqual(declaredBy(states), past.declared) && !isComplete(machine.root, states);
}
