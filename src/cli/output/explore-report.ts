import type { Explanation } from '../../tools/model-checker/counterexamples/explanation.ts';
import type { Explored, WorldBounds } from '../../tools/model-checker/explore.ts';
import type { SearchProgress } from '../../tools/model-checker/search/search.ts';
import { COUNTS, type Counts } from '../../tools/model-checker/world-state.ts';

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
    walks,
    bounds: { nodes, operations },
  } = explored;
  const { protocol, seconds } = world;
  if (json) return jsonOf(explored, world);
  const size = `${protocol}, ${counted(nodes, 'node')}, ${counted(operations, 'operation')}`;
  const seen = `${counted(states, 'state')}, ${counted(events, 'event')}, maximum depth ${depth}`;
  const lines = [`${size}: ${seen}; ${seconds.toFixed(1)} s`];
  const bounds = explored.walks?.hasFound
    ? 'found by a random walk, which has no bounds on timers and faults'
    : `bounds: ${flagsOf(explored.bounds)}`;
  const notes = explored.caveats.map((caveat) => `note: ${caveat}`);
  if (found !== undefined) return [...lines, showExplanation(found.story), bounds, ...notes].join('\n');
  return [
    ...lines,
    showVerdict(explored.undecided),
    coverageOf(explored, world),
    ...passesOf(explored, world),
    ...(walks?.count ? [`  ${counted(walks.count, 'random walk')} (${counted(walks.events, 'event')})`] : []),
    ...leftOutOf(explored),
    bounds,
    ...notes,
  ].join('\n');
}

function showVerdict(undecided: string | undefined): string {
  return undecided === undefined ? 'no violations' : `undecided: ${undecided}`;
}

export function showExplanation({ violation, lines }: Explanation): string {
  const title = violation === undefined ? 'no violations' : `VIOLATED: ${violation.message}`;
  const heading = title.includes('\n') && lines.length > 0 ? ['', 'steps:'] : [];
  return [title, ...heading, ...lines.map((line) => `  ${line}`)].join('\n');
}

function flagsOf(bounds: WorldBounds, names: readonly (keyof Counts)[] = COUNTS): string {
  return names.flatMap((name) => (bounds[name] === undefined ? [] : [`--${name} ${bounds[name]}`])).join(' ');
}

/** Lists the searches, unless the result includes them all. */
function passesOf({ passes, isWhole }: Explored, world: World): string[] {
  if (isWhole && passes.every(({ anyOrder }) => anyOrder === world.anyOrder)) return [];
  return passes.map(({ isBasic, anyOrder, isWhole, bySurprises: { length }, bounds, states }) => {
    const flags = flagsOf(
      bounds,
      COUNTS.filter((name) => name === 'timers' || bounds[name] !== 0),
    );
    const runs = `${isBasic ? 'basic' : 'all'} runs ${anyOrder ? 'in any order' : 'by surprises'}`;
    const partly = length === 0 ? 'unfinished' : `done up to ${counted(length - 1, 'surprise')}`;
    return `  ${runs}, ${flags}: ${isWhole ? 'done' : partly} (${counted(states, 'state')})`;
  });
}

function coverageOf({ isWhole, bySurprises }: Explored, { anyOrder }: World): string {
  if (anyOrder)
    return isWhole ? 'complete: every order within the bounds' : 'incomplete: some orders were not explored';
  if (bySurprises.length === 0) return 'incomplete: some runs without surprises were not explored';
  const each = bySurprises.map((states) => states.toLocaleString('en-US')).join(' + ');
  const done = `every run with at most ${counted(bySurprises.length - 1, 'surprise')} (${each} states)`;
  return isWhole ? `complete: ${done}` : `incomplete: only ${done}, and some runs with more`;
}

function leftOutOf({ leftOut, bounds }: Explored): string[] {
  const reached = COUNTS.filter((bound) => leftOut[bound] > 0);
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
