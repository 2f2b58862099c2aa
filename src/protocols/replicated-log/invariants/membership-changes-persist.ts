import { Violation } from '../../../tools/simulation/violation.ts';

/**
 * After a membership change is reported as complete, the voters stay the same until another change is
 * requested. A change that timed out may still take effect until a later change completes.
 */
export class MembershipChangesPersist {
  #inFlight = 0;
  #settled: readonly string[] | undefined;

  changeRequested(): void {
    this.#inFlight += 1;
    this.#settled = undefined;
  }

  /** Records the end of a change. `voters` are the resulting voters, or undefined if the change timed out. */
  ended(voters: readonly string[] | undefined): void {
    this.#inFlight -= 1;
    this.#settled = this.#inFlight === 0 ? voters : undefined;
  }

  check(voters: readonly string[]): void {
    if (this.#settled === undefined || show(voters) === show(this.#settled)) return;
    throw new Violation(
      'membership changes persist',
      `the voters were changed to ${show(this.#settled)}, but are now ${show(voters)}`,
    );
  }
}

function show(voters: readonly string[]): string {
  return [...voters].sort().join(' ');
}
