/*
 * This folder is the only code that uses XState's private or undocumented members, or replaces its methods. Its functions are named after
 * what Synod needs done, so that another major version of XState can implement them in its own way. This file lists
 * the members, says why each is needed, and checks that a copy of XState has them.
 */

import type { AnyActor, AnyActorLogic, AnyStateMachine } from 'xstate';
import { XStateUnsupportedError } from '../support/errors.ts';
import { isError } from '../support/realms.ts';
import { hasStarted } from './actors.ts';
import { preventStart } from './overrides.ts';

/** Equals the range in `peerDependencies`. */
export const SUPPORTED_RANGE = '^5.20.0';

const MEMBERS = {
  machine: [
    // Resolves the names of actions, guards, delays and logic, to analyse a machine without running it.
    'implementations',
    // Is replaced for one call, so that a restored machine runs the actions that a deploy has added.
    'getTransitionData',
    // These are the first calls that reveal a new actor, so a host attaches in them.
    'getInitialSnapshot',
    'restoreSnapshot',
  ],
  // Lists the active states in the order of their entry, which decides the order of their exit actions.
  snapshot: ['_nodes'],
  // Distinguishes XState's own actions, which run while a macrostep is computed, from those with side effects.
  action: ['resolve'],
  actor: [
    // Gives each child a path, and so an address that survives restarts.
    '_parent',
    // Receives every event, however it was sent, so that events between macrosteps can go through the mailbox.
    '_send',
    // Shows the kind of an actor. Is replaced before a start, as for a promise that a race test delays.
    'logic',
    // Stops a child. The public `stop` works only on a root.
    '_stop',
    // Is replaced to restore how a child ended, and to take a macrostep before the actor starts.
    '_snapshot',
    // Shows whether the actor has started, which its snapshot does not.
    '_processingStatus',
    // Distinguishes the subscription behind `onSnapshot` from those of the user, which cannot be saved.
    '_syncSnapshot',
    // Holds the actions that wait for the start of the actor. A request must not overtake them.
    '_deferred',
    // Holds the members below, and a second copy of the actor's ids.
    '_actorScope',
  ],
  scope: [
    // Executes each action, so a host can observe or suppress it.
    'actionExecutor',
    // Starts restored children in their original order.
    'defer',
    // Reveals each emitted event to a host, which can reject it.
    'emit',
  ],
  system: [
    // Reveals new children and the sender of each event, at less cost than `inspect`.
    '_sendInspectionEvent',
    // Releases the `systemId` of a child that is stopped before it starts.
    '_unregister',
    // Delivers the result of a step with that step as its sender.
    '_relay',
    // Is the first call for a new child, at which a role that spawns one is rejected.
    '_bookId',
    // Lets the timeouts of `withRetry` follow a simulated clock outside an actor system.
    '_clock',
    // Resumes stored timers under the ids by which the machine cancels them.
    'scheduler',
    // Holds the delayed events. `getSnapshot` copies all of them.
    '_snapshot',
  ],
  // Lists the pending delayed events, which XState does not persist.
  'system snapshot': ['_scheduledEvents'],
} as const;

/** The public methods that `overrides.ts` and `host.ts` replace. `getAll` is absent from the oldest supported version. */
const REPLACED = {
  machine: ['provide', 'resolveState', 'start', 'transition'],
  snapshot: ['can', 'hasTag', 'getMeta'],
  actor: ['start', 'send', 'getSnapshot', 'on', 'subscribe'],
  system: ['get', 'inspect'],
} as const;

type MachineClass = new (config: object) => AnyStateMachine;

/** A program can have several copies of XState. Each has its own class of machines. */
const withCheckedMachines = new WeakSet<MachineClass>();
const withCheckedActors = new WeakSet<MachineClass>();

/** Has a timer, so that XState generates a built-in action, and a child, which XState creates with its own class. */
const PROBE = {
  after: { 1: {} },
  invoke: { id: 'child', src: { getInitialSnapshot: () => ({ status: 'active' }), transition: () => {} } },
};

/**
 * Checks that a node can run the machines of the copy of XState that created this one.
 * @throws XStateUnsupportedError if it cannot.
 */
export function checkMachinesOf(machine: AnyStateMachine, source: string): void {
  checkOnce(withCheckedMachines, machine, source, (Machine) => {
    if (isFromXState6(machine)) throw unsupportedXState(source, 'XState 6 is not supported');
    requireMembers('machine', machine, source);
    const probe = new Machine(PROBE);
    requireMembers('snapshot', probe.resolveState({ value: {}, context: {} }), source);
    requireMembers('action', probe.root.entry[0], source);
  });
}

/**
 * Checks that an executor can also run the actors of that copy. The probe with the timer is never started.
 * @throws XStateUnsupportedError if it cannot.
 */
export function checkActorsOf(
  machine: AnyStateMachine,
  source: string,
  createActor: (logic: AnyActorLogic) => AnyActor,
): void {
  checkMachinesOf(machine, source);
  checkOnce(withCheckedActors, machine, source, (Machine) => {
    const probe = new Machine(PROBE);
    const snapshot = createActor(probe).getSnapshot();
    const { status, error, children } = snapshot;
    if (status === 'error') throw error;
    const { child } = children;
    requireMembers('actor', child, source);
    requireMembers('scope', child._actorScope, source);
    requireMembers('system', child.system, source);
    requireMembers('system snapshot', child.system.getSnapshot(), source);
    requireReplaceable({ machine: probe, snapshot, actor: child, system: child.system }, source);
    const parent = createActor(new Machine({ invoke: PROBE.invoke }));
    preventStart(parent.getSnapshot().children.child);
    if (hasStarted(parent.start().getSnapshot().children.child))
      throw unsupportedXState(source, 'its machines start a child without calling its start method');
  });
}

export function unsupportedXState(source: string, problem: string): XStateUnsupportedError {
  return new XStateUnsupportedError(source, problem, SUPPORTED_RANGE);
}

function checkOnce(
  checked: WeakSet<MachineClass>,
  machine: AnyStateMachine,
  source: string,
  check: (Machine: MachineClass) => void,
): void {
  const Machine = classOf(machine);
  if (Machine === undefined || checked.has(Machine)) return;
  try {
    check(Machine);
  } catch (error) {
    if (error instanceof XStateUnsupportedError) throw error;
    throw unsupportedXState(source, `a minimal machine fails (${isError(error) ? error.message : error})`);
  }
  checked.add(Machine);
}

/** Skips subclasses, whose constructors may take other arguments. Returns undefined for an imitation of a machine. */
function classOf(machine: object): MachineClass | undefined {
  const prototype: object | null = Object.getPrototypeOf(machine);
  if (prototype === null) return undefined;
  const isXStateClass =
    Object.hasOwn(prototype, 'constructor') && Object.hasOwn(prototype, 'getStateNodeById');
  return isXStateClass ? (prototype.constructor as MachineClass) : classOf(prototype);
}

/**
 * XState does not export its version. The prereleases of version 6 add the first member, and remove the second,
 * which is public in version 5.
 */
function isFromXState6(machine: object): boolean {
  return 'isInternalEventType' in machine && !('definition' in machine);
}

function requireMembers(owner: keyof typeof MEMBERS, value: unknown, source: string): void {
  const missing = MEMBERS[owner].filter((member) => !(member in Object(value)));
  if (missing.length > 0) throw unsupportedXState(source, `its ${owner}s lack ${missing.join(', ')}`);
}

function requireReplaceable(probes: Record<keyof typeof REPLACED, object>, source: string): void {
  for (const [owner, probe] of Object.entries(probes)) {
    const isReplaceable = (name: string): boolean =>
      typeof Reflect.get(probe, name) === 'function' && Reflect.set(probe, name, () => {});
    const others = REPLACED[owner as keyof typeof REPLACED].filter((name) => !isReplaceable(name));
    if (others.length > 0)
      throw unsupportedXState(source, `its ${owner}s lack a replaceable ${others.join(', ')}`);
  }
}
