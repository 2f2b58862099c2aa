import type { AnyActorLogic, AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { createMachine } from '../../../actors/xstate/library.ts';
import { isMachine } from '../../../actors/xstate/machines.ts';
import { overrideSnapshot } from '../../../actors/xstate/overrides.ts';
import { isEmpty, type SavedChild, type SavedMachine } from '../data/saved-machine.ts';
import { machineOf } from '../executor/definitions/logic-kinds.ts';
import { LogicLocator } from '../executor/definitions/logic-locator.ts';
import { logicOf } from '../executor/reconcile/reconcile.ts';
import { fitValue } from '../executor/reconcile/state-value.ts';
import { StateUnknownError } from './errors.ts';

/*
 * A caller's code can differ from the code that runs an actor, for example during a rolling deploy. XState cannot
 * restore a state or a child that the caller's code lacks, so stand-ins take their place.
 */

export type Machines = Readonly<Record<string, AnyStateMachine>>;

/** Saved state, and logic from which XState can restore it. */
export interface Revivable {
  readonly logic: AnyActorLogic;
  readonly saved: SavedMachine;
}

const STAND_IN_MACHINE: AnyStateMachine = createMachine({});
const STAND_IN_LOGIC: AnyActorLogic = {
  transition: (snapshot) => snapshot,
  getInitialSnapshot: () => ({ status: 'active', output: undefined, error: undefined }),
  getPersistedSnapshot: (snapshot) => snapshot,
};

/** By the root state of the parent's machine, which changes when a test system deploys other code. */
const locators = new WeakMap<object, LogicLocator>();

/** Replaces the logic of an actor and its descendants with stand-ins where it is missing or does not fit. */
export function withStandIns(
  logic: AnyActorLogic | undefined,
  saved: SavedMachine,
  machines: Machines,
): Revivable {
  if (saved.children === undefined || !('value' in saved))
    return { logic: logic === undefined || isMachine(logic) ? STAND_IN_LOGIC : logic, saved };
  const machine = machineOf(logic);
  const isKnown = machine !== undefined && hasState(machine, saved);
  if (isKnown && isEmpty(saved.children)) return { logic: machine, saved };
  const entries = Object.entries(saved.children).map(([id, child]): [string, SavedChild] => {
    const found = machine && childLogicOf(machine, child, machines);
    const revivable = withStandIns(found, child.snapshot, machines);
    const keepsName = isKnown && typeof child.src === 'string' && revivable.logic === found;
    return [id, { ...child, src: keepsName ? child.src : revivable.logic, snapshot: revivable.saved }];
  });
  const children = Object.fromEntries(entries);
  return isKnown
    ? { logic: machine, saved: { ...saved, children } }
    : { logic: STAND_IN_MACHINE, saved: { ...saved, children, value: {}, historyValue: {} } };
}

/** Sets the true value in the snapshot of a stand-in, and makes the methods that need the machine throw. */
export function completeStandIn(snapshot: AnyMachineSnapshot, { value }: SavedMachine): void {
  if (snapshot.machine !== STAND_IN_MACHINE) return;
  snapshot.value = value as never;
  const refuse = (method: string) => (): never => {
    throw new StateUnknownError(method, value);
  };
  overrideSnapshot(snapshot, { can: refuse('can'), hasTag: refuse('hasTag'), getMeta: refuse('getMeta') });
}

function hasState(machine: AnyStateMachine, saved: SavedMachine): boolean {
  try {
    return fitValue(machine, saved).added.length === 0;
  } catch {
    return false;
  }
}

function childLogicOf(
  parent: AnyStateMachine,
  { src }: SavedChild,
  machines: Machines,
): AnyActorLogic | undefined {
  const locator = locators.get(parent.root) ?? new LogicLocator(machines);
  locators.set(parent.root, locator);
  return logicOf(locator.relocate(src), parent, locator);
}
