import { fileURLToPath } from 'node:url';
import type { SimulatedProtocolName } from '../../../../../src/tools/built-in-protocols.ts';
import { ROOT } from '../../../../files.ts';

/** Returns the path of the protocol's corpus: the kept runs that a guided search starts from. */
export function keptRunsOf(protocol: SimulatedProtocolName): string {
  return fileURLToPath(new URL(`test/src/tools/simulation/kept-runs/${protocol}.jsonl`, ROOT));
}
