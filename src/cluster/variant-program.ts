/* Runs a built-in program with the guards and actions of a variant, on any kind of host. */
import {
  type LoadProgram,
  loadProgram,
  type Program,
  type ProgramContext,
  type ProgramReference,
} from '../../actors/core/program.ts';
import { importModule } from '../../actors/support/import-module.ts';

/** What a node needs from the `protocol` that the module of a variant exports. */
export interface RoleVariation {
  /** Returns the roles of a loaded program, with the replaced rules. */
  vary(program: Program, context: ProgramContext): Program['roles'];
}

/** These lie beside the options of the built-in program, to which the simulator adds others. */
interface VariantOptions {
  readonly variant: string;
  readonly builtIn: string;
}

/** @param variant The URL of a variant's module. If it is undefined, the program stays as it is. */
export function varied(program: ProgramReference, variant: string | undefined): ProgramReference {
  if (variant === undefined) return program;
  const added: VariantOptions = { variant, builtIn: program.module };
  return { module: import.meta.url, options: { ...(program.options as object), ...added } };
}

export const program: LoadProgram = async (context, given) => {
  const { variant, builtIn, ...options } = given as VariantOptions;
  const { protocol } = await importModule(variant);
  const loaded = await loadProgram({ module: builtIn, options }, context);
  return { ...loaded, roles: (protocol as RoleVariation).vary(loaded, context) };
};
