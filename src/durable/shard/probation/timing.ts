/** The resolution with which a shard measures how long marked code has run. */
export const TICK_MS = 250;

/** A run that lasts this long makes the shard forget earlier ends. No code is marked or held back for longer. */
export const STEADY_MS = 64_000;

/**
 * For each number of repeats, how long running code is held back, in tolerances. The delays differ by more than a
 * tolerance, so a death can only repeat if it follows the code. The last delay is short, so that kills from outside
 * cannot imitate this by coming later and later.
 */
const HOLDS = [0, 0, 3, 6, 12, 3];

/** An actor fails after this many deaths in the same load or event, or this many repeats of its running code. */
export const DEATHS_MAX = 3;
export const REPEATS_MAX: number = HOLDS.length;

/** What speaks against an actor. */
export interface Evidence {
  /** The number of deaths during the same load or event, and the longest time for which it had run. */
  readonly deaths: number;
  readonly stepAgeMs: number;
  /**
   * The number of consecutive deaths that came equally long after the start of the actor's promises and callbacks, and
   * that time. A death before they have started neither counts nor interrupts the series.
   */
  readonly repeats: number;
  readonly codeAgeMs: number;
}

export interface Timing {
  /** A death is a repeat if the age of the running code is within this distance of `codeAgeMs`. */
  readonly toleranceMs: number;
  /** How long after the start of the run the actor's code may start. */
  readonly holdMs: number;
  /** How long after that the next suspect may start. Undefined if the actor need not take turns with them. */
  readonly gapMs: number | undefined;
}

/**
 * Returns the timing of an actor's trials.
 * @param uncleanEnds The tolerance grows with this number, so that code that kills at varying times is found too.
 * @param rivals The number of suspects that take turns in the process.
 */
export function timingOf(evidence: Evidence, uncleanEnds: number, rivals = 1): Timing {
  const { deaths, stepAgeMs, repeats, codeAgeMs } = evidence;
  const toleranceMs = Math.max(TICK_MS, (Math.sqrt(codeAgeMs * TICK_MS) * uncleanEnds) / 8);
  const codeHoldMs = (HOLDS[repeats] ?? 0) * toleranceMs;
  const stepHoldMs = deaths === 0 || deaths >= DEATHS_MAX ? 0 : 2 ** deaths * (stepAgeMs + 2 * TICK_MS);
  const holdMs = Math.min(Math.max(codeHoldMs, stepHoldMs), STEADY_MS);
  // A load or an event is rarely hit twice by chance, so only its last trial keeps clear of the promises of
  // other suspects.
  if (codeHoldMs === 0) return { toleranceMs, holdMs, gapMs: deaths === DEATHS_MAX - 1 ? 0 : undefined };
  // Spreading the starts leaves fewer suspects after each death. In the last trial, an actor runs alone.
  const aloneMs = codeAgeMs + 2 * toleranceMs + TICK_MS;
  const spreadMs = (repeats - 1) ** 3 * toleranceMs;
  const isLast = repeats === REPEATS_MAX - 1;
  return { toleranceMs, holdMs, gapMs: isLast ? aloneMs : Math.min(aloneMs, spreadMs / Math.max(1, rivals)) };
}
