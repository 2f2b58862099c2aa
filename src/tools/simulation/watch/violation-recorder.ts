import { unlessOff } from '../violation.ts';

/**
 * Runs a check and records any error, so that the error is not mistaken for a failure of the node that is
 * currently running.
 */
export type RunCheck = (check: () => void) => void;

/** Records the first violation. */
export class ViolationRecorder {
  /** The names of the invariants whose violations are not recorded. */
  off: ReadonlySet<string> = new Set();
  #first: { readonly error: unknown } | undefined;

  readonly runCheck: RunCheck = (check) => {
    try {
      check();
    } catch (error) {
      this.record(error);
    }
  };

  record(error: unknown): void {
    this.#first ??= unlessOff(error, this.off);
  }

  /** Records a violation, even if an invariant of its name is turned off. */
  recordAlways(error: unknown): void {
    this.#first ??= { error };
  }

  /** Records the rejection of a promise that is not awaited yet. */
  watch<Result>(work: Promise<Result>): Promise<Result> {
    work.catch((error: unknown) => this.record(error));
    return work;
  }

  get hasViolation(): boolean {
    return this.#first !== undefined;
  }

  /** Throws the first recorded violation, if any. */
  throwFirst(): void {
    if (this.#first !== undefined) throw this.#first.error;
  }
}
