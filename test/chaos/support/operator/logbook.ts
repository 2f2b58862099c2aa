import { Violation } from '../../../../src/tools/simulation/violation.ts';
import type { Site } from './site.ts';

/**
 * Timeout for a condition that must eventually hold. It is generous, because real processes share a busy
 * machine.
 */
export const EVENTUALLY_TIMEOUT_MS = 90_000;

/** Records an operator's actions, and reports a violation together with them and with the logs of the nodes. */
export class Logbook {
  readonly lines: string[] = [];
  readonly #site: Pick<Site, 'reports' | 'now' | 'pause'>;
  #reportsBefore = 0;

  constructor(site: Pick<Site, 'reports' | 'now' | 'pause'>) {
    this.#site = site;
  }

  /** What the nodes have logged in the current round. */
  get reports(): Site['reports'] {
    return this.#site.reports.slice(this.#reportsBefore);
  }

  beginRound(): void {
    this.#reportsBefore = this.#site.reports.length;
  }

  record(line: string): void {
    this.lines.push(`${Math.round(this.#site.now())} ms: ${line}`);
  }

  /** Waits until the condition holds. @throws Violation if it does not hold in time. */
  async eventually(invariant: string, holds: () => Promise<boolean>): Promise<void> {
    const deadlineMs = this.#site.now() + EVENTUALLY_TIMEOUT_MS;
    while (!(await holds())) {
      if (this.#site.now() > deadlineMs)
        throw this.violation(invariant, `not within ${EVENTUALLY_TIMEOUT_MS} ms`);
      await this.#site.pause(200);
    }
  }

  violation(invariant: string, what: string): Violation {
    const reports = this.reports.map(({ host, message }) => `${host}: ${message}`);
    return new Violation(invariant, [what, ...this.lines.slice(-40), ...new Set(reports)].join('\n'));
  }
}
