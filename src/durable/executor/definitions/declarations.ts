import type { AnyActorLogic, AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { statesOf } from '../../../../actors/xstate/machines.ts';
import { scheduleOf } from '../../logic/schedule.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import { providedLogicOf } from '../module/provided-children.ts';
import { providedGuards } from '../module/provided-guards.ts';
import { machineOf } from './logic-kinds.ts';
import { hasSameOutline, kindOf, type LogicKind, profileOf, signatureOf } from './signatures.ts';
import { alwaysExits, isComplete } from './state-tree.ts';

/** XState derives such an id from the position of the invocation. */
export const GENERATED_ID = /^\d+\./;

export interface DeclaredDelay {
  /** The key in `after`. */
  readonly key: string;
  /**
   * The milliseconds as text, `c` and the name of a schedule, or `f` and the signature of the function that computes them
   * and of the machine's version. A rollback keeps the snapshot's own version, so that one does not identify the code.
   */
  readonly duration: string;
  /** The profile of the delay's transitions. */
  readonly handlers: string;
  /** Whether the delay exits its state unconditionally. */
  readonly exits: boolean;
}

export interface DeclaredInvocation {
  readonly id: string;
  /** The name of the logic, or an empty string if the logic is inline. */
  readonly name: string;
  /** Empty if the logic has no implementation. */
  readonly kind: LogicKind | '';
  /** How many other states invoked the same `id` or logic. Undefined if that was not stored. */
  readonly namesakes?: number | undefined;
  /** How many invocations the whole machine had. Stored only for an invocation without an `id`. */
  readonly machineInvocations?: number | undefined;
  // The remaining properties are profiles.
  readonly code: string;
  readonly input: string;
  readonly handlers: string;
}

/**
 * What a state starts or waits for without an event. It is stored with each active state, because only the
 * previous declaration distinguishes a delay that has fired from one that is new.
 */
export interface Declaration {
  readonly id: string;
  readonly delays: readonly DeclaredDelay[];
  readonly invocations: readonly DeclaredInvocation[];
  /** The signature of the eventless transitions, or an empty string if there are none. */
  readonly always: string;
  /** Whether the state is complete and its `onDone` has been evaluated. */
  readonly isDone: boolean;
}

/** The stored form of a declaration is a JSON array of these values. */
type Encoded = [
  id: string,
  delays: EncodedDelay[],
  invocations: EncodedInvocation[],
  always: string,
  isDone: 0 | 1,
];
type EncodedDelay = [key: string, duration: string, handlers: string, exits: 0 | 1];
type EncodedInvocation = [
  id: string,
  name: string,
  kind: LogicKind | '',
  code: string,
  input: string,
  handlers: string,
  namesakes?: number,
  machineInvocations?: number,
];

const encodings = new WeakMap<AnyStateNode, { readonly pending: string; readonly done: string }>();
const invokedCodes = new WeakMap<AnyStateNode, readonly string[]>();

/** Returns the stored form of a state's declaration, or an empty string if the state declares nothing. */
function encodedDeclarationOf(state: AnyStateNode, isDone: boolean): string {
  let encoding = encodings.get(state);
  if (encoding === undefined) {
    encoding = { pending: encode(state, false), done: encode(state, true) };
    encodings.set(state, encoding);
  }
  return isDone ? encoding.done : encoding.pending;
}

/** Returns the stored declarations of the active states, or undefined if they declare nothing. */
export function declaredBy(states: readonly AnyStateNode[]): string[] | undefined {
  const declared = states.map((state) =>
    encodedDeclarationOf(state, hasOnDone(state) && isComplete(state, states)),
  );
  return declared.some((text) => text !== '') ? declared : undefined;
}

export function decodeDeclaration(text: string): Declaration {
  const [id, delays, invocations, always, isDone]: Encoded =
    text === '' ? ['', [], [], '', 0] : JSON.parse(text);
  return {
    id,
    delays: delays.map(([key, duration, handlers, exits]) => ({
      key,
      duration,
      handlers,
      exits: exits === 1,
    })),
    invocations: invocations.map(([id, name, kind, code, input, handlers, namesakes, machineInvocations]) => {
      return { id, name, kind, code, input, handlers, namesakes, machineInvocations };
    }),
    always,
    isDone: isDone === 1,
  };
}

export function declarationOf(state: AnyStateNode): Declaration {
  return decodeDeclaration(encodedDeclarationOf(state, false));
}

/** Returns a machine, and those that it names or invokes directly or indirectly, with their provided implementations. */
export function reachableMachinesOf(machine: AnyStateMachine): Set<AnyStateMachine> {
  const machines = new Set([machine]);
  for (const { root, implementations } of machines) {
    const invoked = statesOf(root).flatMap((state) =>
      state.invoke.map((_, index) => invokedLogicOf(state, index)),
    );
    for (const logic of [...Object.values(implementations.actors), ...invoked]) {
      const child = machineOf(logic as AnyActorLogic | undefined);
      if (child !== undefined) machines.add(providedLogicOf(machine, child));
    }
  }
  return machines;
}

/**
 * Returns a hash of everything that decides how a machine's stored actors are reconciled: the version, states,
 * delays, invocations and eventless transitions of the machine and of the machines that it names or invokes,
 * with their provided implementations and the names of their provided guards. A durable function counts by its text,
 * and by the versions and texts in its `previous`.
 */
export function fingerprintOf(machine: AnyStateMachine): string {
  const parts: unknown[] = [];
  for (const reachable of reachableMachinesOf(machine)) {
    const { root, version } = reachable;
    const states = statesOf(root);
    parts.push(version, ...(providedGuards.get(reachable) ?? []));
    const definition = functionOf(root.machine);
    if (definition)
      parts.push(signatureOf(root.machine), ...definition.previous.map(({ signature }) => signature));
    for (const state of states)
      parts.push(state.id, state.path, state.type, hasOnDone(state), encodedDeclarationOf(state, false));
  }
  return signatureOf(JSON.stringify(parts));
}

/** Returns the states of a machine that invoke the given `id` or named logic. Without either, the code has to look alike. */
export function statesInvoking(
  { root }: AnyStateMachine,
  { id, name, code }: Pick<DeclaredInvocation, 'id' | 'name' | 'code'>,
): AnyStateNode[] {
  if (name === '' && GENERATED_ID.test(id))
    return statesOf(root).filter((state) => codesOf(state).some((other) => hasSameOutline(code, other)));
  // A generated id stands for a position, and so identifies nothing in another state.
  return statesOf(root).filter(({ invoke }) =>
    invoke.some((other) => other.src === name || (other.id === id && !GENERATED_ID.test(id))),
  );
}

/** Returns the profiles of the logic that a state invokes. */
function codesOf(state: AnyStateNode): readonly string[] {
  return invokedCodes.getOrInsertComputed(state, () =>
    state.invoke.map((_, index) => profileOf(invokedLogicOf(state, index))),
  );
}

export function hasOnDone({ config }: AnyStateNode): boolean {
  return config.onDone !== undefined;
}

/** Returns the logic of a state's invocation, or undefined if it has no implementation. */
export function invokedLogicOf({ config, machine }: AnyStateNode, index: number): AnyActorLogic | undefined {
  const { src } = [config.invoke].flat()[index] as { readonly src: string | AnyActorLogic };
  return typeof src === 'string' ? (machine.implementations.actors[src] as AnyActorLogic | undefined) : src;
}

/** Returns the milliseconds of a key in `after`, or the function that computes them. */
export function durationOf({ machine }: AnyStateNode, key: string): unknown {
  return Number.isNaN(Number(key)) ? machine.implementations.delays[key] : Number(key);
}

export function hasComputedDelay({ after, machine }: AnyStateNode): boolean {
  return after.some(({ delay }) => typeof machine.implementations.delays[delay as string] === 'function');
}

function encode(state: AnyStateNode, isDone: boolean): string {
  const { id, after, invoke, always = [] } = state;
  if (after.length + invoke.length + always.length === 0 && !isDone) return '';
  const keys = [...new Set(after.map(({ delay }) => String(delay)))];
  return JSON.stringify([
    id,
    keys.map((key) => encodeDelay(state, key)),
    invoke.map((_, index) => encodeInvocation(state, index)),
    always.length === 0 ? '' : signatureOfAlways(always, state),
    isDone ? 1 : 0,
  ] satisfies Encoded);
}

function encodeDelay(state: AnyStateNode, key: string): EncodedDelay {
  const transitions = state.after.filter(({ delay }) => String(delay) === key);
  return [
    key,
    encodeDuration(durationOf(state, key), state.machine),
    profileOf(partsOf(transitions)),
    transitions.slice(0, 1).some(alwaysExits) ? 1 : 0,
  ];
}

function encodeDuration(duration: unknown, { version }: AnyStateMachine): string {
  if (typeof duration !== 'function') return String(duration);
  const schedule = scheduleOf(duration);
  return schedule === undefined ? `f${signatureOf([duration, version])}` : `c${schedule.name}`;
}

function encodeInvocation(state: AnyStateNode, index: number): EncodedInvocation {
  const { id, src, input } = state.invoke[index]!;
  const logic = invokedLogicOf(state, index);
  const name = String(src).startsWith('xstate.invoke.') ? '' : String(src);
  const code = codesOf(state)[index]!;
  const outcomes = ['done.actor', 'error.actor', 'snapshot'].map(
    (kind) => state.transitions.get(`xstate.${kind}.${id}`) ?? [],
  );
  const encoded: EncodedInvocation = [
    id,
    name,
    logic === undefined ? '' : kindOf(logic),
    code,
    profileOf(input),
    profileOf(outcomes.map(partsOf)),
    statesInvoking(state.machine, { id, name, code }).filter((other) => other !== state).length,
  ];
  if (GENERATED_ID.test(id))
    encoded.push(statesOf(state.machine.root).flatMap(({ invoke }) => invoke).length);
  return encoded;
}

/** The implementations of the machine's named guards count as well. */
function signatureOfAlways(
  transitions: readonly AnyTransitionDefinition[],
  { machine }: AnyStateNode,
): string {
  const guards = transitions.some(({ guard }) => guard !== undefined) && machine.implementations.guards;
  return signatureOf([guards, ...partsOf(transitions)]);
}

function partsOf(transitions: readonly AnyTransitionDefinition[]): unknown[] {
  return transitions.map((item) => [targetsOf(item), item.guard, ...item.actions]);
}

function targetsOf({ target = [] }: AnyTransitionDefinition): string {
  return target.map(({ key }) => key).join();
}
