import type { AnyStateMachine } from 'xstate';
import type { Effects } from '../../../../actors/core/effects.ts';
import type {
  LoadProgram,
  Program,
  ProgramContext,
  ProgramReference,
} from '../../../../actors/core/program.ts';
import { loadProgram } from '../../../../actors/core/program.ts';

/** A node's program, exposed to instruments that observe it or plant a bug in it. */
export interface OpenProgram {
  readonly node: string;
  readonly roles: Readonly<Record<string, AnyStateMachine>>;
  /** The inputs of the program's initial actors, by role. */
  readonly inputs: object;
  /** The replaced actions and guards, by role. */
  readonly changes: Map<string, RoleChanges>;
}

interface RoleChanges {
  readonly actions: Record<string, (args: Arguments) => Effects>;
  readonly guards: Record<string, (args: Arguments) => boolean>;
}

/** A function that modifies a program before it runs. It is called each time a node starts. */
export type Instrument<Program extends OpenProgram = OpenProgram> = (
  program: Program,
  context: ProgramContext,
) => void;

interface Options {
  readonly instruments: number;
  readonly isComplete: boolean;
}

/** Selects the program each time a node starts. A program whose options are not plain data is given as a function. */
export type ProgramSelector = (
  node: string,
) => ProgramReference | ((context: ProgramContext) => Promise<Program>);

type ProgramSource = ProgramReference | ProgramSelector;

interface Registered {
  readonly program: ProgramSource;
  readonly instruments: readonly Instrument[];
}

/**
 * A registry of instruments by number, needed because a program's options are structured-cloned and cannot
 * contain functions. It is global because this module may be loaded twice: with `require` (Mocha), and with
 * `import` in a host.
 */
const REGISTRY = Symbol.for('synod/instruments');
const globals = globalThis as { [REGISTRY]?: Map<number, Registered> };
globals[REGISTRY] ??= new Map();
const registry = globals[REGISTRY];
let registered = 0;

/**
 * Returns a reference to a program with these instruments applied. Dispose the result once no more nodes will
 * start. Only the program's roles and initial actors are kept unless `isComplete` is set, because recorded
 * seeds depend on running without the other fields, such as `beatMs`.
 */
export function instrumentedProgram(
  program: ProgramSource,
  instruments: readonly Instrument[],
  { isComplete = false }: { readonly isComplete?: boolean } = {},
): { readonly reference: ProgramReference } & Disposable {
  registered += 1;
  const number = registered;
  registry.set(number, { program, instruments });
  return {
    reference: {
      module: import.meta.url,
      options: { instruments: number, isComplete } satisfies Options,
    },
    [Symbol.dispose]: () => void registry.delete(number),
  };
}

export const program: LoadProgram = async (context, options): Promise<Program> => {
  const { instruments, isComplete } = options as Options;
  const known = registry.get(instruments);
  if (known === undefined) throw new Error('a node was started after its cluster was disposed');
  const source = known.program;
  const selected = typeof source === 'function' ? source(context.node) : source;
  const loading =
    typeof selected === 'function' ? selected(context) : loadProgram(structuredClone(selected), context);
  const { roles, start, ...others } = await loading;
  const open = applyInstruments({ roles, start }, known.instruments, context);
  return { ...(isComplete && others), roles: changedRoles(open), start: changedStart(open) };
};

/** Runs the instruments on a loaded program. {@link changedRoles} and {@link changedStart} return the result. */
export function applyInstruments(
  { roles, start }: Program,
  instruments: readonly Instrument[],
  context: ProgramContext,
): OpenProgram {
  const inputs = Object.fromEntries(start.map(({ role, input }) => [role, input]));
  const open: OpenProgram = { node: context.node, roles, inputs, changes: new Map() };
  for (const instrument of instruments) instrument(open, context);
  return open;
}

export function changedStart({ inputs }: OpenProgram): Program['start'] {
  return Object.entries(inputs).map(([role, input]) => ({ role, input }));
}

/** Applies all changes to a role in one step, because each call to `provide` rebuilds the machine. */
export function changedRoles({ roles, changes }: OpenProgram): Record<string, AnyStateMachine> {
  const changed = [...changes].map(([role, implementations]) => {
    const machine = roles[role]!;
    return [role, machine.provide(implementations as unknown as Parameters<typeof machine.provide>[0])];
  });
  return { ...roles, ...Object.fromEntries(changed) };
}

/** Wraps an instrument so that it accepts only programs that start an actor with this role. */
export function forPrograms<Program extends OpenProgram>(
  role: string,
  instrument: Instrument<Program>,
): Instrument {
  return (open, context) => {
    if (!(role in open.inputs))
      throw new TypeError(`this instrument requires a program with the role ${role}`);
    instrument(open as Program, context);
  };
}

// biome-ignore lint/suspicious/noExplicitAny: instruments read the contexts and events of all roles.
export type Arguments = { readonly context: any; readonly event: any };

/** Replaces an action of a role. The replacement can call the previous implementation through `original`. */
export function replaceAction(
  program: OpenProgram,
  role: string,
  action: string,
  replacement: (args: Arguments, original: (args: Arguments) => Effects) => Effects,
): void {
  replace(program, role, 'action', action, replacement);
}

/** Replaces a guard of a role. */
export function replaceGuard(
  program: OpenProgram,
  role: string,
  guard: string,
  replacement: (args: Arguments, original: (args: Arguments) => boolean) => boolean,
): void {
  replace(program, role, 'guard', guard, replacement);
}

function replace<Result>(
  { roles, changes }: OpenProgram,
  role: string,
  kind: 'action' | 'guard',
  name: string,
  replacement: (args: Arguments, original: (args: Arguments) => Result) => Result,
): void {
  const machine = roles[role];
  if (machine === undefined) throw new TypeError(`unknown role ${role}`);
  if (!changes.has(role)) changes.set(role, { actions: {}, guards: {} });
  const replaced = changes.get(role)![`${kind}s`] as Record<string, (args: Arguments) => Result>;
  const original = replaced[name] ?? machine.implementations[`${kind}s`][name];
  if (typeof original !== 'function') throw new TypeError(`${role} has no ${kind} ${name}`);
  const call = (args: Arguments) =>
    (original as (args: Arguments, params: undefined) => Result)(args, undefined);
  replaced[name] = (args) => replacement(args, call);
}

/** Calls `onAction` before each of these actions of a role. */
export function watchActions(
  program: OpenProgram,
  role: string,
  actions: readonly string[],
  onAction: (args: Arguments) => void,
): void {
  for (const action of actions) {
    replaceAction(program, role, action, (args, original) => {
      onAction(args);
      return original(args);
    });
  }
}
