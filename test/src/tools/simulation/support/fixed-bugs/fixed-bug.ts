import type { SimulatedProtocolName } from '../../../../../../src/tools/built-in-protocols.ts';
import type { ExperimentOptions } from '../../../../../../src/tools/simulation/experiment.ts';
import { FAULT_NAMES, type Strengths } from '../../../../../../src/tools/simulation/faults/index.ts';
import type { Instrument } from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';

/** A bug that Synod has had. It is planted again to prove that the simulator finds its kind. */
export interface FixedBug {
  readonly what: string;
  readonly protocol: SimulatedProtocolName;
  /** Plants the bug in the actions and guards of a role. */
  readonly instrument?: Instrument;
  /** Plants the bug in a class, for the whole thread, until the result is disposed. */
  readonly patch?: () => Disposable;
  /** Makes the test suite find the bug sooner. `time-fixed-bugs.ts` measures the search without this help. */
  readonly tuning?: Pick<ExperimentOptions, 'faults' | 'settings' | 'nodes' | 'faultPhaseMs'>;
}

/** Returns strengths that disable all faults but these. */
export function only(faults: Strengths): Strengths {
  return { ...Object.fromEntries(FAULT_NAMES.map((name) => [name, 0])), ...faults };
}
