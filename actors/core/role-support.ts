import { channel } from 'node:diagnostics_channel';
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { RoleUnsupportedError } from '../support/errors.ts';
import { isObject } from '../support/realms.ts';
import { checkMachinesOf } from '../xstate/compatibility.ts';
import { asBuiltInAction, namesUsedBy, statesOf } from '../xstate/machines.ts';

const NO_CHILDREN = 'but a role cannot have XState child actors';
const USE_SPAWN = 'Make the child a role, and return spawn(role, key, input) from an action';
const USE_SEND = 'Return send(address, message) from an action';

/** The XState features that roles cannot use, each with the reason and the remedy. */
const UNSUPPORTED = {
  invoke:
    `uses invoke, ${NO_CHILDREN}. ${USE_SPAWN}. For asynchronous work, start it in an action, and report ` +
    'its result with self.send(event)',
  spawn: `uses XState's spawn or spawnChild, ${NO_CHILDREN}. ${USE_SPAWN}`,
  stopChild: `uses stopChild, ${NO_CHILDREN}. Return stop(role, key) from an action`,
  sendParent: `uses sendParent, but roles reach each other only by address. ${USE_SEND}`,
  sendTo: `uses sendTo or forwardTo with a target other than self, but roles reach each other only by address. ${USE_SEND}`,
  snapshot: 'calls self.getSnapshot() while it starts or after it has stopped. Read `context` instead',
  self: 'calls a method of self other than send and getSnapshot, but only its node controls and observes a role. Use effects, and the inspector',
} as const;

export type UnsupportedFeature = keyof typeof UNSUPPORTED;

/** @param where The part of the role that uses the feature. */
export function unsupported(role: string, where: string, feature: UnsupportedFeature): RoleUnsupportedError {
  return new RoleUnsupportedError(role, `${where} ${UNSUPPORTED[feature]}`);
}

/** Returns the feature that a string target of `sendTo` needs, or undefined if the target is the sender. */
export function featureOfTarget(target: string): UnsupportedFeature | undefined {
  if (target === '#_internal') return undefined;
  return target === '#_parent' ? 'sendParent' : 'sendTo';
}

/** Publishes `{ role, machine }` whenever a node loads a role, for the notes of a simulation. */
export const ROLES = channel('synod:role');

/** Restarted nodes, and other nodes on the same thread, load the same machines. */
const checked = new WeakSet<AnyStateMachine>();

/**
 * Checks what the definition of a role reveals. The interpreter detects what its functions do when they run.
 * @throws RoleUnsupportedError if the role is not a machine, or uses a feature that roles cannot use.
 * @throws XStateUnsupportedError if the role comes from a version of XState that Synod cannot run.
 */
export function checkRole(role: string, machine: AnyStateMachine): void {
  if (!checked.has(machine)) checkDefinition(role, machine);
  if (ROLES.hasSubscribers) ROLES.publish({ role, machine });
}

/** Returns the names of the actions that have no implementation, which XState skips. */
export function missingActionsOf(machine: AnyStateMachine): string[] {
  const actions = [...statesOf(machine.root)].flatMap(actionsOf);
  return actions.filter((action) => action && implementationOf(machine, action) === undefined).map(nameOf);
}

function checkDefinition(role: string, machine: AnyStateMachine): void {
  if (!isObject(machine) || !isObject(machine.root))
    throw new RoleUnsupportedError(role, 'it is not a state machine. Pass the result of createMachine()');
  checkMachinesOf(machine, `the XState that created the role "${role}"`);
  if (takesSpawn(machine.config.context)) throw unsupported(role, 'its context', 'spawn');
  for (const node of statesOf(machine.root)) {
    const where = node === machine.root ? 'its root state' : `the state "${node.path.join('.')}"`;
    if (node.invoke.length > 0) throw unsupported(role, where, 'invoke');
    for (const action of actionsOf(node)) {
      const feature = featureOf(implementationOf(machine, action));
      if (feature !== undefined) throw unsupported(role, where, feature);
    }
  }
  checked.add(machine);
}

function actionsOf(node: AnyStateNode): readonly unknown[] {
  const transitions = [...(node.always ?? []), ...[...node.transitions.values()].flat()];
  const initial = node.type === 'compound' ? node.initial.actions : [];
  return [...node.entry, ...node.exit, ...initial, ...transitions.flatMap(({ actions }) => actions)];
}

function implementationOf({ implementations }: AnyStateMachine, action: unknown): unknown {
  if (typeof action === 'function') return action;
  return implementations.actions[nameOf(action)];
}

function nameOf(action: unknown): string {
  return String(namesUsedBy(action).name);
}

function featureOf(action: unknown): UnsupportedFeature | undefined {
  const { type, to, assignment } = asBuiltInAction(action) ?? {};
  switch (type) {
    case 'xstate.spawnChild':
      return 'spawn';
    case 'xstate.stopChild':
      return 'stopChild';
    case 'xstate.sendTo':
      if (typeof to === 'string') return featureOfTarget(to);
      return isObject(to) && typeof to !== 'function' ? 'sendTo' : undefined;
    case 'xstate.assign':
      return [assignment, ...Object.values(assignment ?? {})].some(takesSpawn) ? 'spawn' : undefined;
    default:
      return undefined;
  }
}

/** Returns whether a function destructures `spawn` from its first parameter, as in `({ spawn }) => ...`. */
function takesSpawn(assigner: unknown): boolean {
  return (
    typeof assigner === 'function' && /^[\w\s]*\(\s*\{([\w\s,:]*,)?\s*spawn\s*[,:}]/.test(String(assigner))
  );
}
