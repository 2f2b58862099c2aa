import { SIMULATED_PROTOCOLS } from '../../../../../src/protocols/index.ts';
import type { SimulatedProtocolName } from '../../../../../src/tools/built-in-protocols.ts';
import { experiment } from '../../../../../src/tools/simulation/experiment.ts';

/** Runs an experiment and returns its trace, followed by its result, as JSON lines. */
export async function traceOf(protocol: SimulatedProtocolName, seed: number): Promise<string[]> {
  const lines: string[] = [];
  const result = await experiment({
    protocol: SIMULATED_PROTOCOLS[protocol],
    seed,
    faultPhaseMs: 600,
    trace: (record) => lines.push(JSON.stringify(record)),
  });
  lines.push(JSON.stringify(result));
  return lines;
}
