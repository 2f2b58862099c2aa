/*
 * The public functions of the XState that Synod imports. Other modules import them from here: a named import from a
 * version that lacks the name is a SyntaxError, which Node.js raises before any code can explain it.
 */
import * as xstate from 'xstate';
import { checkActorsOf, checkMachinesOf, unsupportedXState } from './compatibility.ts';
import { boundTransitionCache } from './machines.ts';

const INSTALLED = 'the installed XState';

function exported<Name extends keyof typeof xstate>(name: Name): (typeof xstate)[Name] {
  // biome-ignore lint/performance/noDynamicNamespaceImportAccess: a bundler would reject a static access to a missing name
  const value = xstate[name];
  if (value === undefined) throw unsupportedXState(INSTALLED, `it does not export ${name}`);
  return value;
}

const probe = exported('createMachine')({});
// Recognizes XState 6, which the lines below would report only as a missing export.
checkMachinesOf(probe, INSTALLED);

export const assign: typeof xstate.assign = exported('assign');
export const and: typeof xstate.and = exported('and');
export const assertEvent: typeof xstate.assertEvent = exported('assertEvent');
export const createActor: typeof xstate.createActor = exported('createActor');
export const createMachine: typeof xstate.createMachine = exported('createMachine');
export const emit: typeof xstate.emit = exported('emit');
export const enqueueActions: typeof xstate.enqueueActions = exported('enqueueActions');
export const fromCallback: typeof xstate.fromCallback = exported('fromCallback');
export const fromPromise: typeof xstate.fromPromise = exported('fromPromise');
export const not: typeof xstate.not = exported('not');
export const raise: typeof xstate.raise = exported('raise');
export const sendTo: typeof xstate.sendTo = exported('sendTo');
export const setup: typeof xstate.setup = exported('setup');
export const SimulatedClock: typeof xstate.SimulatedClock = exported('SimulatedClock');
export const spawnChild: typeof xstate.spawnChild = exported('spawnChild');
export const toPromise: typeof xstate.toPromise = exported('toPromise');
export const transition: typeof xstate.transition = exported('transition');

checkXStateOf(probe, INSTALLED);

/**
 * Checks and prepares the copy of XState that a user's machine comes from, once for each copy.
 * @throws XStateUnsupportedError if an executor cannot run its actors.
 */
export function checkXStateOf(
  machine: xstate.AnyStateMachine,
  source = `the XState that created the machine '${machine.id}'`,
): void {
  checkActorsOf(machine, source, createActor);
  boundTransitionCache(machine);
}
