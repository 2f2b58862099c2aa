import type { ExperimentResult } from '../../tools/simulation/experiment.ts';
import { FAULT_NAMES, FAULTS } from '../../tools/simulation/faults/index.ts';
import type { Verdict } from '../../tools/simulation/swarm/examine.ts';
import { UndecidedRuns } from '../../tools/simulation/swarm/undecided-runs.ts';
import { showRecord } from '../../traces/show-record.ts';

/** Running totals for the seeds that have finished. */
export class Tally {
  readonly protocol: string;
  readonly notes = new Set<string>();
  readonly #undecided = new UndecidedRuns();
  readonly #seedsRequired: number;
  readonly #startedMs = performance.now();
  #seeds = 0;
  #violated = 0;
  #virtualMs = 0;
  #injectedFaults = 0;

  /** @param seedsRequired The number of seeds that the user has asked for. */
  constructor(protocol: string, seedsRequired = 0) {
    this.#seedsRequired = seedsRequired;
    this.protocol = protocol;
  }

  add({ result }: Verdict): void {
    this.#seeds += 1;
    for (const note of result?.notes ?? []) this.notes.add(note);
    if (result === undefined) this.#violated += 1;
    else this.#undecided.add(result);
    this.#virtualMs += result?.endMs ?? 0;
    this.#injectedFaults += result?.injected ?? 0;
  }

  get seeds(): number {
    return this.#seeds;
  }

  get violated(): number {
    return this.#violated;
  }

  /** What is missing for a verdict, or undefined if the seeds have passed or failed. */
  get undecided(): string | undefined {
    if (this.#violated > 0) return undefined;
    if (this.#seeds === 0) return 'no run has finished. Allow more time';
    if (this.#seeds < this.#seedsRequired)
      return `only ${this.#seeds} of the ${this.#seedsRequired} seeds have finished. Allow more time, or omit --seeds`;
    return this.#undecided.missing;
  }

  /** The total virtual time of the seeds that passed. */
  get virtualMs(): number {
    return this.#virtualMs;
  }

  /** The number of faults injected in the seeds that passed. */
  get injected(): number {
    return this.#injectedFaults;
  }

  get seconds(): number {
    return (performance.now() - this.#startedMs) / 1000;
  }

  get perSecond(): number {
    return this.#seeds / this.seconds;
  }

  /** Estimates the time until the first of the two limits is reached. */
  secondsLeft(
    seedsMax: number = Number.POSITIVE_INFINITY,
    untilMs: number = Number.POSITIVE_INFINITY,
  ): number {
    return Math.max(0, Math.min((seedsMax - this.#seeds) / this.perSecond, untilMs / 1000 - this.seconds));
  }
}

/** Formats the text beside the progress bar. */
export function showProgress({ protocol, seeds, perSecond, violated }: Tally, leftSeconds: number): string {
  const rate = `${seeds.toLocaleString('en-US')} seeds, ${perSecond.toFixed(1)}/s`;
  const seconds = Math.ceil(leftSeconds);
  const left = seconds < 60 ? `${seconds}s` : `${Math.floor(seconds / 60)}m ${seconds % 60}s`;
  return `${protocol}: ${rate}, ${left} left, ${violated === 0 ? 'no violations' : `${violated} VIOLATED`}`;
}

/** Formats a failing seed. `commandsFor` returns the commands that reproduce and inspect the run. */
export function showFailure(
  verdict: Verdict,
  commandsFor: (seed: number) => readonly [string, string],
  json: boolean,
): string {
  const { seed, failure } = verdict;
  const { invariant, message, stack, lastSteps } = failure!;
  const [replay, inspect] = commandsFor(seed);
  if (json) return JSON.stringify({ seed, invariant, message, again: replay, look: inspect, lastSteps });
  // For an unexpected exception, the stack trace is the most useful part.
  const what = invariant === 'error' ? (stack ?? message) : message;
  const steps = lastSteps.length === 0 ? [] : ['  last steps:', ...lastSteps.map(showRecord)];
  return [
    `seed ${seed} failed`,
    ...indented(what),
    ...steps,
    `  reproduce: ${replay}`,
    `  inspect:   ${inspect}`,
  ].join('\n');
}

/** Formats the summary of a single seed that passed. */
export function showResult(protocol: string, result: ExperimentResult, json: boolean): string {
  const { seed, nodes, faults, injected, ...rest } = result;
  if (json) return JSON.stringify({ protocol, violated: 0, seed, nodes, faults, struck: injected, ...rest });
  const { recoveryMs, endMs, counts } = rest;
  const enabled = FAULT_NAMES.filter((name) => faults[name] !== undefined).map(
    (name) => `  ${name.padEnd(12)} ${faults[name]!.toPrecision(3)} ${FAULTS[name].unit}`,
  );
  return [
    `${protocol}, seed ${seed}: ${nodes} nodes; ${result.undecided === undefined ? 'no violations' : 'undecided'}`,
    ...(enabled.length === 0 ? ['no faults'] : ['faults and their maximum strengths:', ...enabled]),
    `injected ${injected} faults; recovered in ${recoveryMs.toFixed(0)} ms; finished at ${endMs.toFixed(0)} ms of virtual time`,
    Object.entries(counts)
      .map(([what, count]) => `${what}: ${count}`)
      .join(', '),
  ].join('\n');
}

/** Formats the totals of all seeds. */
export function showTally(tally: Tally, json: boolean): string {
  const { protocol, seeds, violated, seconds, perSecond, virtualMs, injected } = tally;
  if (json) {
    return JSON.stringify({
      protocol,
      seeds,
      violated,
      seconds: Number(seconds.toFixed(1)),
      seedsPerSecond: Number(perSecond.toFixed(2)),
      virtualMs: Math.round(virtualMs),
      struck: injected,
      undecided: tally.undecided,
      ...(tally.notes.size > 0 && { notes: [...tally.notes] }),
    });
  }
  const virtualMinutes = (virtualMs / 60_000).toFixed(1);
  return `${protocol}: ${seeds.toLocaleString('en-US')} seeds, ${violated} violated; ${injected.toLocaleString('en-US')} faults injected in ${virtualMinutes} virtual minutes; ${seconds.toFixed(1)} s, ${perSecond.toFixed(1)} seeds/s`;
}

/** Formats the notes, and what is missing for a verdict. */
export function showRemarks({ notes, undecided }: Tally): string[] {
  const lines = [...notes].map((note) => `note: ${note}`);
  return undecided === undefined ? lines : [...lines, `undecided: ${undecided}`];
}

function indented(text: string): string[] {
  return text.split('\n').map((line) => `  ${line}`);
}
