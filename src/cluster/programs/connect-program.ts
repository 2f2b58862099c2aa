import { programNameIn } from '../../../actors/core/user-programs.ts';
import { BadOptionError } from '../../../actors/support/errors.ts';
import { checkOptions, optionsOf, required } from '../../../actors/support/options.ts';
import type { ConnectClusterOptions } from '../connect-cluster.ts';
import { connectAny, connectRules } from '../connect-cluster.ts';
import type { ProgramCluster } from './program-cluster.ts';
import { PROGRAM_RULES } from './start-program.ts';

/** Options for {@link connectProgram}. */
export interface ConnectProgramOptions extends Omit<ConnectClusterOptions, 'protocol'> {
  /** The name of the program that the cluster must run. By default, any program is accepted. */
  readonly name?: string;
}

/**
 * Connects to nodes that run your own roles in other processes. One running node is enough, because only the
 * protocol knows how many it needs.
 *
 * @throws NotReachedError if no node can be reached within `timeoutMs`.
 * @throws BadOptionError if an option is invalid, or if the cluster runs another program or a built-in protocol.
 */
export async function connectProgram(options: ConnectProgramOptions): Promise<ProgramCluster> {
  const { protocol: _, ...rules } = connectRules(options);
  const name = { ...PROGRAM_RULES.name, isRequired: false };
  checkOptions(required(optionsOf<ConnectProgramOptions>({ ...rules, name })), options);
  const check = (protocol: string): void => assertProgram(options.name, protocol);
  return (await connectAny(options, { check })) as ProgramCluster;
}

function assertProgram(expected: string | undefined, protocol: string): void {
  const found = programNameIn(protocol);
  if (found === undefined) {
    const message = `the cluster runs the built-in protocol ${protocol}, not a program of yours. Check the addresses, or use connectCluster`;
    throw new BadOptionError('name', expected, '', message);
  }
  if (expected === undefined || expected === found) return;
  const message = `the cluster runs the program ${found}, not ${expected}. Check the addresses and the name`;
  throw new BadOptionError('name', expected, '', message);
}
