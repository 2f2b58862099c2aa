import { note, type Terminal } from './terminal.ts';
import { ageText } from './wording.ts';

/**
 * Formats times in the local time zone. At a terminal, each has its offset from UTC. Programs read the columns of piped
 * output, so there the zone is named once, on standard error.
 */
export class Times {
  readonly #terminal: Terminal;
  #isZoneOwed = false;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  /** Formats a time as `2030-01-01 09:00:00 +01:00`. */
  clock(timeMs: number | undefined): string {
    if (timeMs === undefined) return '-';
    const offsetMinutes = -new Date(timeMs).getTimezoneOffset();
    const local = new Date(timeMs + offsetMinutes * 60_000);
    if (Number.isNaN(local.getTime())) return String(timeMs);
    const text = local.toISOString().slice(0, -5).replace('T', ' ');
    if (this.#terminal.stdout.isTTY) return `${text} ${offsetText(offsetMinutes)}`;
    this.#isZoneOwed = true;
    return text;
  }

  /** Like {@link clock}, followed by the distance from now. */
  withAge(timeMs: number): string {
    const age = timeMs > Date.now() ? `in ${ageText(timeMs)}` : `${ageText(timeMs)} ago`;
    return `${this.clock(timeMs)} (${age})`;
  }

  /** Names the zone of the times that were formatted without it, if there are any. */
  noteZone(): void {
    if (!this.#isZoneOwed) return;
    // `Intl` has no name for a value of TZ such as `CET-1`.
    const { timeZone = offsetText(-new Date().getTimezoneOffset()) } =
      new Intl.DateTimeFormat().resolvedOptions();
    note(this.#terminal, `Times are in ${timeZone}.`);
  }
}

function offsetText(minutes: number): string {
  if (minutes === 0) return 'UTC';
  return `${minutes < 0 ? '-' : '+'}${new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16)}`;
}
