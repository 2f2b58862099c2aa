import { addressOf } from '../../../../actors/core/address.ts';
import type { LoadProgram, ProgramReference } from '../../../../actors/core/program.ts';
import { COORDINATOR, PARTICIPANT } from '../../../../machines/two-phase-commit/client-messages.ts';
import {
  program as real,
  type TwoPhaseCommitOptions,
} from '../../../../machines/two-phase-commit/program.ts';
import { relay, type TestDoubleInput, testDouble, testOf } from './test-double.ts';

/** The options of a program in which test doubles replace some nodes. Must be plain data. */
export interface DoubleProgramOptions extends TwoPhaseCommitOptions {
  /** The nodes to replace with test doubles. */
  readonly doubles: readonly string[];
}

export function doubleProgram(options: DoubleProgramOptions): ProgramReference {
  return { module: import.meta.url, options };
}

export const program: LoadProgram = (context, given) => {
  const options = given as DoubleProgramOptions;
  const { node } = context;
  if (!options.doubles.includes(node)) return real(context, options);
  const [leader = '', ...followers] = options.nodes;
  const role = node === leader ? COORDINATOR : PARTICIPANT;
  const input: TestDoubleInput = { self: addressOf(node, role), test: testOf(node), leader, followers };
  return { roles: { [role]: testDouble, leader: relay }, start: [{ role, input }] };
};
