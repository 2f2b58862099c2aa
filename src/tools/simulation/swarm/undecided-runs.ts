import { NOTHING_SUCCEEDED } from '../../checks/verdict.ts';
import type { ExperimentResult } from '../experiment.ts';

/** Why a run with a user's application is undecided. */
export const NOTHING_ACCEPTED = 'the application accepted no operation';

/** Decides whether runs without a violation have checked enough to pass. */
export class UndecidedRuns {
  #runs = 0;
  #withoutSuccess = 0;
  #withoutAcceptance = 0;
  /** The number of runs whose history check has reached a limit, and the least of their seeds. */
  #tooHard = 0;
  #tooHardSeed = Number.POSITIVE_INFINITY;

  add({ seed, undecided }: Pick<ExperimentResult, 'seed' | 'undecided'>): void {
    this.#runs += 1;
    if (undecided === undefined) return;
    if (undecided === NOTHING_SUCCEEDED) {
      this.#withoutSuccess += 1;
      return;
    }
    if (undecided === NOTHING_ACCEPTED) {
      this.#withoutAcceptance += 1;
      return;
    }
    this.#tooHard += 1;
    this.#tooHardSeed = Math.min(this.#tooHardSeed, seed);
  }

  /** What is missing, with a remedy. The faults of a run may keep every operation from succeeding, but not those of all runs. */
  get missing(): string | undefined {
    if (this.#tooHard > 0)
      return `in ${this.#tooHard} of ${this.#runs} runs, first with seed ${this.#tooHardSeed}, the history had too many possible orders to be checked. Use fewer clients, several keys, or a model with fewer states`;
    if (this.#runs > 0 && this.#withoutAcceptance === this.#runs)
      return 'the application accepted no operation in any run, so its invariants were never checked. Add operations to the workload that succeed in an empty state';
    if (this.#runs > 0 && this.#withoutSuccess === this.#runs)
      return "no operation succeeded in any run, so the model has checked nothing. Check that the nodes respond, and that the workload calls `invoke` and ends each success with 'ok'";
    return undefined;
  }
}
