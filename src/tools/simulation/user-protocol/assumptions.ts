import { BadOptionError } from '../../../errors.ts';
import { COMMON_FAULTS, FILE_LOSSES } from '../experiment-defaults.ts';
import type { FaultName } from '../faults/index.ts';
import type { ProtocolDefinition } from './definition.ts';

/** The other faults need to know when a protocol can afford to lose a node's files, or how it changes members. */
export const SUPPORTED_FAULTS = COMMON_FAULTS.filter(
  (name) => name !== 'members' && !FILE_LOSSES.includes(name),
);

/** The faults that delay messages, nodes, disks or clocks. */
const DELAYS: readonly FaultName[] = [
  'delay',
  'reordering',
  'late',
  'slow-node',
  'slow-disk',
  'pause',
  'drift',
];

/**
 * Returns the faults that a protocol claims to tolerate.
 * @throws BadOptionError if they contradict its assumptions.
 */
export function faultsOf({ faults, assumes }: ProtocolDefinition): readonly FaultName[] {
  const excluded = assumes?.timelyMessages ? DELAYS : [];
  if (faults === undefined) return SUPPORTED_FAULTS.filter((name) => !excluded.includes(name));
  const contradicting = faults.filter((name) => excluded.includes(name));
  if (contradicting.length > 0)
    throw new BadOptionError(
      'faults',
      faults,
      `a list without ${contradicting.join(', ')}, because the protocol assumes timelyMessages`,
    );
  return faults;
}

/** Returns whether a protocol claims to tolerate any of these faults. */
export function tolerates(definition: ProtocolDefinition, names: readonly FaultName[]): boolean {
  return faultsOf(definition).some((name) => names.includes(name));
}

/** Returns whether the simulator may abandon an operation that waits for a node, which leaves its call open. */
export function mayAbandon({ assumes, slowWorld }: ProtocolDefinition): boolean {
  return Boolean(assumes?.crashStop) || slowWorld !== undefined;
}
