import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import { isSynodError } from '../../../actors/support/errors.ts';
import type { ViolationRecorder } from './watch/violation-recorder.ts';

/** Compares codes, because the host of a user's protocol may come from a second copy of Synod's modules. */
function isOutOfTime(error: unknown): boolean {
  return isSynodError(error) && ['SYNOD_SIMULATION_LIMIT', 'SYNOD_SIMULATION_STUCK'].includes(error.code);
}

/** Runs a simulated world and stops as soon as a violation is recorded. */
export class Runner {
  readonly host: SimulatedHost;
  readonly violations: ViolationRecorder;

  constructor(host: SimulatedHost, violations: ViolationRecorder) {
    this.host = host;
    this.violations = violations;
  }

  /**
   * Advances virtual time by `ms`, or until `isOver` returns true.
   * @throws The first violation, as soon as it is recorded.
   */
  async run(ms: number, isOver?: () => boolean): Promise<void> {
    try {
      await this.host.runUntil(() => this.violations.hasViolation || isOver?.() === true, ms);
    } catch (error) {
      // The event queue is empty if all nodes are down and no client is waiting.
      if (!isOutOfTime(error)) throw error;
    }
    this.violations.throwFirst();
  }

  /**
   * Runs until a promise settles, and returns its result.
   * @throws The first violation, as soon as it is recorded.
   * @throws SimulationLimitError if the promise does not settle within `limitMs`.
   */
  async runWhile<Result>(promise: Promise<Result>, limitMs: number): Promise<Result> {
    let settled = false;
    const settle = () => {
      settled = true;
    };
    promise.then(settle, settle);
    await this.host.runUntil(() => settled || this.violations.hasViolation, limitMs);
    this.violations.throwFirst();
    return promise;
  }

  /**
   * Runs a single event.
   * @throws The first recorded violation, if any.
   */
  async step(): Promise<void> {
    await this.host.step();
    this.violations.throwFirst();
  }
}
