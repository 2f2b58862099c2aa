import { Violation } from '../../../tools/simulation/violation.ts';
import type { Evidence } from '../recorder/evidence.ts';

/** A guarantee of actor systems, checked against the history once the system is idle. */
export interface ActorInvariant<Observations = Evidence> {
  readonly name: string;
  /** Yields a description of each violation. */
  violations(evidence: Observations): Iterable<string>;
}

/** @throws Violation for the first invariant that does not hold. */
export function assertInvariants<Observations>(
  invariants: readonly ActorInvariant<Observations>[],
  observations: Observations,
): void {
  for (const invariant of invariants)
    for (const description of invariant.violations(observations))
      throw new Violation(invariant.name, description);
}
