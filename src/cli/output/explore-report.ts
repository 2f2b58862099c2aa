import type { Explanation } from '../../tools/simulation/small-worlds/explanation.ts';
import type { Explored } from '../../tools/simulation/small-worlds/explore.ts';
import type { SearchProgress } from '../../tools/simulation/small-worlds/search.ts';

interface World {
  readonly protocol: string;
  readonly anyOrder: boolean;
  readonly seconds: number;
}

/** Formats the text beside the progress bar. */
export function showProgress(protocol: string, { states, depth, bySurprises }: SearchProgress): string {
  const done = bySurprises.length === 0 ? '' : `, complete up to ${bySurprises.length - 1} surprises`;
  return `${protocol}: ${states.toLocaleString('en-US')} states${done}, ${depth} events deep`;
}

/** Formats the result of an exploration: its size, whether it was complete, and what the bounds excluded. */
export function showExplored(explored: Explored, world: World, json: boolean): string {
  const {
    states,
    events,
    depth,
    found,
    bounds: { nodes, operations, ...limits },
  } = explored;
  const { protocol, seconds } = world;
  if (json) return jsonOf(explored, world);
  const size = `${protocol}, ${counted(nodes, 'node')}, ${counted(operations, 'operation')}`;
  const seen = `${counted(states, 'state')}, ${counted(events, 'event')}, maximum depth ${depth}`;
  const lines = [`${size}: ${seen}; ${seconds.toFixed(1)} s`];
  const flags = Object.entries(limits).flatMap(([name, max]) =>
    max === undefined ? [] : [`--${name} ${max}`],
  );
  const bounds = `bounds: ${flags.join(' ')}`;
  const notes = explored.caveats.map((caveat) => `note: ${caveat}`);
  if (found !== undefined) return [...lines, showExplanation(found.story), bounds, ...notes].join('\n');
  return [
    ...lines,
    'no violations',
    coverageOf(explored, world),
    ...leftOutOf(explored),
    bounds,
    ...notes,
  ].join('\n');
}

export function showExplanation({ violation, lines }: Explanation): string {
  const title = violation === undefined ? 'no violations' : `VIOLATED: ${violation.message}`;
  const heading = title.includes('\n') && lines.length > 0 ? ['', 'steps:'] : [];
  return [title, ...heading, ...lines.map((line) => `  ${line}`)].join('\n');
}

function coverageOf({ isWhole, bySurprises }: Explored, { anyOrder }: World): string {
  if (anyOrder)
    return isWhole ? 'complete: every order within the bounds' : 'incomplete: some orders were not explored';
  if (bySurprises.length === 0) return 'incomplete: some runs without surprises were not explored';
  const each = bySurprises.map((states) => states.toLocaleString('en-US')).join(' + ');
  const done = `every run with at most ${counted(bySurprises.length - 1, 'surprise')} (${each} states)`;
  return isWhole ? `complete: ${done}` : `incomplete: ${done}, and some runs with more`;
}

function leftOutOf({ leftOut, bounds }: Explored): string[] {
  const reached = (['timers', 'crashes', 'cuts', 'reorders'] as const).filter((bound) => leftOut[bound] > 0);
  return reached.map(
    (bound) =>
      `limited by --${bound} ${bounds[bound]}: events were skipped in ${counted(leftOut[bound], 'state')}`,
  );
}

function jsonOf({ found, ...explored }: Explored, { protocol, anyOrder, seconds }: World): string {
  const bounds = { ...explored.bounds, anyOrder };
  const violation = found && { message: found.story.violation?.message, story: found.story.lines };
  return JSON.stringify({ protocol, ...explored, bounds, seconds: Number(seconds.toFixed(1)), violation });
}

/** Formats a number with its noun, such as `1,000 states`. */
export function counted(number: number, noun: string): string {
  return `${number.toLocaleString('en-US')} ${noun}${number === 1 ? '' : 's'}`;
}
