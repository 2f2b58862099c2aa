import type { Explanation } from '../../tools/simulation/small-worlds/explanation.ts';
import type { Explored } from '../../tools/simulation/small-worlds/explore.ts';
import type { SearchProgress } from '../../tools/simulation/small-worlds/search.ts';

interface World {
  readonly protocol: string;
  readonly nodes: number;
  readonly operations: number;
  readonly timers: number;
  readonly crashes: number;
  readonly cuts: number;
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
  const { states, events, depth, found } = explored;
  const { protocol, nodes, operations, seconds } = world;
  if (json) return jsonOf(explored, world);
  const size = `${protocol}, ${counted(nodes, 'node')}, ${counted(operations, 'operation')}`;
  const seen = `${counted(states, 'state')}, ${counted(events, 'event')}, maximum depth ${depth}`;
  const lines = [`${size}: ${seen}; ${seconds.toFixed(1)} s`];
  if (found !== undefined) return [...lines, showExplanation(found.story)].join('\n');
  return [...lines, 'no violations', coverageOf(explored, world), ...leftOutOf(explored, world)].join('\n');
}

export function showExplanation({ violation, lines }: Explanation): string {
  const title = violation === undefined ? 'no violations' : `VIOLATED: ${violation.message}`;
  return [title, ...lines.map((line) => `  ${line}`)].join('\n');
}

function coverageOf({ isWhole, bySurprises }: Explored, { anyOrder }: World): string {
  if (anyOrder)
    return isWhole ? 'complete: every order within the bounds' : 'incomplete: some orders were not explored';
  if (bySurprises.length === 0) return 'incomplete: some runs without surprises were not explored';
  const each = bySurprises.map((states) => states.toLocaleString('en-US')).join(' + ');
  const done = `every run with at most ${counted(bySurprises.length - 1, 'surprise')} (${each} states)`;
  return isWhole ? `complete: ${done}` : `incomplete: ${done}, and some runs with more`;
}

function leftOutOf({ leftOut }: Explored, world: World): string[] {
  const bounds = (['timers', 'crashes', 'cuts'] as const).filter((bound) => leftOut[bound] > 0);
  return bounds.map(
    (bound) =>
      `limited by --${bound} ${world[bound]}: events were skipped in ${counted(leftOut[bound], 'state')}`,
  );
}

function jsonOf({ found, ...explored }: Explored, { anyOrder, seconds, ...world }: World): string {
  const { protocol, nodes, operations, timers, crashes, cuts } = world;
  const bounds = { nodes, operations, timers, crashes, cuts, anyOrder };
  const violation = found && { message: found.story.violation?.message, story: found.story.lines };
  return JSON.stringify({ protocol, bounds, ...explored, seconds: Number(seconds.toFixed(1)), violation });
}

/** Formats a number with its noun, such as `1,000 states`. */
export function counted(number: number, noun: string): string {
  return `${number.toLocaleString('en-US')} ${noun}${number === 1 ? '' : 's'}`;
}
