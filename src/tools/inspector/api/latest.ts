import { checkOption, oneOf, required, text, whole } from '../../../../actors/support/options.ts';
import { firstFailureOf } from '../../../durable/logic/actor-errors.ts';
import type { StepsContext } from '../../../durable/logic/steps/types.ts';
import { keyOf } from '../../../durable/messages/addresses.ts';
import type { ActorReader } from '../../../durable/operating/actor-reader.ts';
import { forEachActor } from '../../../durable/operating/for-each-actor.ts';
import { latestFirst } from '../../../durable/operating/latest-actors.ts';
import type { ActorDescription, ActorFilter, ActorSummary } from '../../../durable/operating/types.ts';
import { shortened } from '../../../support/text.ts';
import { patternOf } from './failure-patterns.ts';
import { toJson } from './json-values.ts';

/* The latest actors of a machine, and the causes of its latest failures. Neither loads an actor. */

const ROWS_MAX = 1000;
/** Searches have no order of time, so their matches must be sorted here. */
const SORTED_MAX = 10_000;
const MESSAGE_LENGTH_MAX = 500;
const INPUT_LENGTH_MAX = 200;
/** A page reads this much of snapshots at most. A run that exceeds its share has neither an activity nor an input. */
const PAGE_BYTES_MAX = 16 * 1024 * 1024;
/** The first that applies to any step describes the run. */
const ACTIVITIES = ['running', 'backingOff', 'waiting', 'sleeping'] as const;

export interface LatestRequest extends ActorFilter {
  /** Continues after the actor that has this id and the time `enteredBefore`. */
  readonly afterId?: string;
  /** Selects the actors of one `FailureGroup`. */
  readonly pattern?: string;
}

export interface ActorRow extends ActorSummary {
  /** The message of the error, if the actor has failed. */
  readonly message?: string | undefined;
  readonly isStranded?: true;
  /** What an active function is doing. */
  readonly activity?: (typeof ACTIVITIES)[number] | undefined;
  /** The beginning of a function's input, as JSON. */
  readonly input?: string | undefined;
}

export interface LatestActors {
  readonly actors: readonly ActorRow[];
  /** Set if a search has too many matches to sort them all. */
  readonly isPartial?: true;
}

export interface FailureGroup {
  /** The message of all these actors, or if they differ, the `pattern`. */
  readonly message: string;
  /** Their message without its numbers, ids and addresses. */
  readonly pattern: string;
  readonly actors: readonly ActorSummary[];
}

export async function latestOf(
  reader: ActorReader,
  { pattern, ...request }: LatestRequest,
  signal: AbortSignal,
): Promise<LatestActors> {
  const { limit = 50 } = request;
  checkOption(whole(1, ROWS_MAX), limit, 'limit');
  const found =
    pattern === undefined
      ? await findLatest(reader, request, signal)
      : { actors: (await findFailures(reader, { ...request, limit: ROWS_MAX }, signal)).get(pattern) ?? [] };
  const actors = found.actors.slice(0, limit);
  await forEachActor(actors.entries(), async ([index, actor]) => {
    const described = await reader.tryDescribe(keyOf(actor), { signal }, PAGE_BYTES_MAX / actors.length);
    if (described !== undefined) actors[index] = { ...actor, ...detailsOf(described) };
  });
  return { ...found, actors };
}

function detailsOf({
  status,
  error,
  isStranded,
  isPaused,
  steps,
  context,
}: ActorDescription): Partial<ActorRow> {
  const open = (steps ?? []).filter((step) => step.status === 'running');
  const doing = open.map(({ kind, phase }) => phase ?? (kind === 'sleep' ? 'sleeping' : 'waiting'));
  const input = steps && (context as StepsContext).input;
  return {
    ...(isStranded && status !== 'done' && { isStranded }),
    ...(status === 'error' && { message: reasonOf(error) }),
    ...(status === 'active' &&
      !isStranded &&
      !isPaused && { activity: ACTIVITIES.find((one) => doing.includes(one)) }),
    ...(input !== undefined && {
      input: shortened(JSON.stringify(toJson(input, 10 * INPUT_LENGTH_MAX)), INPUT_LENGTH_MAX),
    }),
  };
}

async function findLatest(
  reader: ActorReader,
  { afterId, limit = 50, ...given }: LatestRequest,
  signal: AbortSignal,
): Promise<LatestActors> {
  checkOption(required(text), given.machine, 'machine');
  checkOption(whole(1, ROWS_MAX), limit, 'limit');
  if (afterId !== undefined) checkOption(required(whole(0)), given.enteredBefore, 'enteredBefore');
  const after = afterId === undefined ? undefined : { id: afterId, enteredAt: Number(given.enteredBefore) };
  const filter = { ...given, ...(after && { enteredBefore: after.enteredAt + 1 }) };
  const needsSorting = (filter.idPrefix ?? filter.attributes ?? filter.isStranded) !== undefined;
  const found: ActorSummary[] = [];
  for await (const actor of needsSorting
    ? reader.list(filter, { signal })
    : reader.latest(filter, limit, { signal })) {
    if (after === undefined || latestFirst(after, actor) < 0) found.push(actor);
    if (found.length === (needsSorting ? SORTED_MAX + 1 : limit)) break;
  }
  const actors = found.sort(latestFirst).slice(0, limit);
  return { actors, ...(found.length > SORTED_MAX && { isPartial: true }) };
}

/** Groups the latest failures that match a filter by the pattern of their message. The largest group comes first. */
export async function* failuresOf(
  reader: ActorReader,
  filter: ActorFilter,
  signal: AbortSignal,
): AsyncGenerator<FailureGroup> {
  checkOption(oneOf(['error']), filter.status, 'status');
  const groups = Array.from(
    await findFailures(reader, { limit: ROWS_MAX, ...filter }, signal),
    ([pattern, rows]) => ({
      message: new Set(rows.map(({ message }) => message)).size === 1 ? rows[0]!.message! : pattern,
      pattern,
      actors: rows.map(({ message, ...actor }) => actor),
    }),
  );
  yield* groups.sort((a, b) => b.actors.length - a.actors.length);
}

/** Resolves with the latest failed actors, by their pattern. It transfers no snapshot. */
async function findFailures(
  reader: ActorReader,
  request: LatestRequest,
  signal: AbortSignal,
): Promise<Map<string, ActorRow[]>> {
  const rows = [...(await findLatest(reader, { ...request, status: 'error' }, signal)).actors];
  await forEachActor(rows.entries(), async ([index, actor]) => {
    const { isStranded, ...failure } = await reader.problemsOf(keyOf(actor), { signal });
    if ('error' in failure)
      rows[index] = { ...actor, ...(isStranded && { isStranded }), message: reasonOf(failure.error) };
  });
  const groups = new Map<string, ActorRow[]>();
  for (const row of rows) {
    const pattern = row.message && patternOf(row.message, row.id);
    if (pattern !== undefined && !groups.get(pattern)?.push(row)) groups.set(pattern, [row]);
  }
  return groups;
}

/** The message about a failed callee has that callee's id, which would give each caller a group of its own. */
export function reasonOf(thrown: unknown): string {
  const cause = firstFailureOf(thrown);
  return shortened(
    `${Object.is(cause, thrown) ? '' : 'another actor has failed: '}${messageOf(cause)}`,
    MESSAGE_LENGTH_MAX,
  );
}

function messageOf(thrown: unknown): string {
  const { message, name } = Object(thrown) as Partial<Error>;
  const found = [thrown, message, name].find((one): one is string => typeof one === 'string' && one !== '');
  return found ?? (thrown === undefined ? 'undefined' : JSON.stringify(toJson(thrown, MESSAGE_LENGTH_MAX)));
}
