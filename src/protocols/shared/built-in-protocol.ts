import type { Program } from '../../../actors/core/program.ts';
import type { ViewedProtocol } from '../../tools/inspector/protocol-display.ts';
import type { ModelledProtocol } from '../../tools/model-checker/protocol-model.ts';

/** Everything that the simulator, the model checker and the inspector know about a protocol of clusters. */
export interface BuiltInProtocol extends ModelledProtocol, ViewedProtocol {
  readonly variable: Variable;
}

/** What a variant may change. */
export interface Variable {
  /** The roles of all nodes. */
  readonly roles: Program['roles'];
  /** The invariants of the algorithm. The checks of what clients see are not among them, and so always stay on. */
  readonly invariants: readonly string[];
  /** For the invariants that the model checker expresses as claims, the start of their subjects. */
  readonly claims?: Readonly<Record<string, string>>;
}
