import { rmSync } from 'node:fs';
import { isOfKind } from '../support/output-file.ts';
import type { Explored } from '../tools/model-checker/explore.ts';
import { type Explained, type ExplainOptions, explain } from '../tools/simulation/search/explain.ts';
import type { Failing } from '../tools/simulation/search/shrink.ts';
import { replayCommandFor } from '../tools/simulation/swarm/commands.ts';
import { counted } from './output/explore-report.ts';
import { SAVED_RUN, savedRunOf, writeSavedRun } from './saved-run.ts';

/** A violation as the command reports it. */
export interface Reported {
  readonly violation: Pick<Explained, 'message' | 'lines'>;
  readonly text: readonly string[];
}

/** Shrinks a run and writes its trace. */
export async function reportSimulation(failing: Failing, options: ExplainOptions): Promise<Reported> {
  const { protocol, file } = options;
  if (isOfKind(file, SAVED_RUN)) rmSync(file);
  const explained = await explain(failing, options);
  const { injections, injectionsBefore, isAfterRestarts } = explained;
  const replay = replayCommandFor(protocol, file);
  const text = [
    ...stepsOf(explained),
    ...(isAfterRestarts
      ? ['the last crashes are not injected faults: every run ends by restarting all nodes']
      : []),
    `inspect: ${replay} --inspect`,
    `${injections} of ${injectionsBefore} injected faults are needed; reproduce: ${replay}`,
  ];
  return { violation: explained, text };
}

/** Saves the counterexample of a walk. */
export function reportWalk(protocol: string, explored: Explored, file: string): Reported {
  const { story, events } = explored.found!;
  writeSavedRun('--trace', file, savedRunOf({ protocol }, explored));
  const violation = { message: story.violation!.message, lines: story.lines };
  const replay = replayCommandFor(protocol, file);
  const text = [
    ...stepsOf(violation),
    ...explored.caveats.map((note) => `note: ${note}`),
    `inspect: ${replay} --inspect`,
    `found by a random walk, shortened to ${counted(events.length, 'event')}; reproduce: ${replay}`,
  ];
  return { violation, text };
}

function stepsOf({ message, lines }: Reported['violation']): string[] {
  return [
    message.trimEnd(),
    ...(message.includes('\n') && lines.length > 0 ? ['last steps:'] : []),
    ...lines.map((line) => `  ${line}`),
  ];
}

/** The result, as `--json` prints it. */
export interface Report extends Record<'runs' | 'states' | 'kept' | 'seconds', number> {
  readonly protocol: string;
  readonly walks: number | undefined;
  readonly violation?: Reported['violation'] & { readonly trace: string };
  readonly undecided?: string | undefined;
  readonly notes?: readonly string[];
}

export function linesOf({
  protocol,
  runs,
  states,
  kept,
  walks,
  seconds,
  violation,
  undecided,
  notes = [],
}: Report): string[] {
  const [runCount, reached] = [runs, states].map((number) => number.toLocaleString('en-US'));
  const walked = walks === undefined ? '' : `, ${counted(walks, 'random walk')}`;
  let end = violation === undefined ? 'no violations' : 'stopped at a violation';
  if (undecided !== undefined) end = 'undecided';
  return [
    `${protocol}: ${runCount} runs reached ${reached} states, ${kept} runs kept${walked}; ${end}; ${seconds.toFixed(1)} s`,
    ...(undecided === undefined ? [] : [`undecided: ${undecided}`]),
    ...notes.map((note) => `note: ${note}`),
  ];
}
