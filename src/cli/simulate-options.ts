import { isError } from '../../actors/support/realms.ts';
import { UsageError } from '../support/exit-status.ts';
import { SIMULATED_PROTOCOL_NAMES } from '../tools/built-in-protocols.ts';
import { FAULT_NAMES, FAULTS, type FaultName, type Strengths } from '../tools/simulation/faults/index.ts';
import { loadProtocol } from '../tools/simulation/load-protocol.ts';
import type { SimulatedProtocol } from '../tools/simulation/system.ts';
import { partsOf } from '../traces/protocol-reference.ts';
import { protocolAmong } from './protocol-option.ts';

/** Parses `--protocol` into the name of a built-in protocol or the URL of a module. */
export function protocolReference(text: string): string {
  return protocolAmong(SIMULATED_PROTOCOL_NAMES, text);
}

/**
 * Parses a list of faults to enable, each with an optional maximum strength. All other faults are disabled.
 */
export function faultList(text: string): Strengths {
  const strengths: Partial<Record<FaultName, number>> = Object.fromEntries(
    FAULT_NAMES.map((name) => [name, 0]),
  );
  for (const part of text.split(',')) {
    const [name, strength] = part.trim().split('=');
    const known = FAULT_NAMES.find((fault) => fault === name);
    if (known === undefined)
      throw new UsageError(`--faults: "${name}" is not one of ${FAULT_NAMES.join(', ')}`);
    const value = strength === undefined ? FAULTS[known].strengthMax : Number(strength);
    if (!(value > 0 && Number.isFinite(value)) || strength === '')
      throw new UsageError(`--faults: the strength of ${known} must be a number above 0, not "${strength}"`);
    strengths[known] = value;
  }
  return strengths;
}

/** Parses a list of `name=value` pairs. The protocol validates the names and the values. */
export function settingList(text: string): Record<string, unknown> {
  const settings = text.split(',').map((part) => {
    const [, name, value] = /^(\w+)=(.+)$/.exec(part.trim()) ?? [];
    if (name === undefined || value === undefined)
      throw new UsageError(`--settings must be a list such as mode=raft,threads=2, not "${text}"`);
    if (value === 'true' || value === 'false') return [name, value === 'true'];
    return [name, Number.isNaN(Number(value)) ? value : Number(value)];
  });
  return Object.fromEntries(settings);
}

/**
 * Loads a protocol by name or module URL.
 * @throws UsageError if the protocol cannot be loaded.
 */
export async function protocolOf(reference: string): Promise<SimulatedProtocol> {
  try {
    return await loadProtocol(reference);
  } catch (error) {
    const options = partsOf(reference).application === undefined ? '--protocol: ' : '';
    throw new UsageError(`${options}${isError(error) ? error.message : String(error)}`);
  }
}
