import { checkOption, oneOf, required, text, whole } from '../../../../actors/support/options.ts';
import { keyOf } from '../../../../machines/actor-system/messages/addresses.ts';
import type { ActorReader } from '../../../actor-system/operating/actor-reader.ts';
import { forEachActor } from '../../../actor-system/operating/for-each-actor.ts';
import { latestFirst } from '../../../actor-system/operating/latest-actors.ts';
import type { ActorFilter, ActorSummary } from '../../../actor-system/operating/types.ts';
import { shortened } from '../../../support/text.ts';
import { toJson } from './json-values.ts';

/* The latest actors of a machine, and the causes of its latest failures. Neither loads an actor. */

const ROWS_MAX = 1000;
/** Searches have no order of time, so their matches must be sorted here. */
const SORTED_MAX = 10_000;
const MESSAGE_LENGTH_MAX = 500;

export interface LatestRequest extends ActorFilter {
  /** Continues after the actor that has this id and the time `enteredBefore`. */
  readonly afterId?: string;
}

export interface ActorRow extends ActorSummary {
  /** The message of the error, if the actor has failed. */
  readonly message?: string | undefined;
  readonly isStranded?: true;
}

export interface LatestActors {
  readonly actors: readonly ActorRow[];
  /** Set if a search has too many matches to sort them all. */
  readonly isPartial?: true;
}

export interface FailureGroup {
  readonly message: string;
  readonly actors: readonly ActorSummary[];
}

export async function latestOf(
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
  const actors: ActorRow[] = found.sort(latestFirst).slice(0, limit);
  await forEachActor(actors.entries(), async ([index, actor]) => {
    if (actor.status === 'done') return;
    const { isStranded, ...failure } = await reader.problemsOf(keyOf(actor), { signal });
    actors[index] = {
      ...actor,
      ...(isStranded && { isStranded }),
      ...('error' in failure && { message: reasonOf(failure.error) }),
    };
  });
  return { actors, ...(found.length > SORTED_MAX && { isPartial: true }) };
}

/** Groups the latest failures that match a filter by their message. The largest group comes first. */
export async function* failuresOf(
  reader: ActorReader,
  filter: ActorFilter,
  signal: AbortSignal,
): AsyncGenerator<FailureGroup> {
  checkOption(oneOf(['error']), filter.status, 'status');
  const latest = await latestOf(reader, { limit: ROWS_MAX, ...filter, status: 'error' }, signal);
  const groups = new Map<string, ActorSummary[]>();
  for (const { message, ...actor } of latest.actors)
    if (message !== undefined && !groups.get(message)?.push(actor)) groups.set(message, [actor]);
  yield* Array.from(groups, ([message, actors]) => ({ message, actors })).sort(
    (a, b) => b.actors.length - a.actors.length,
  );
}

/** The message about a failed callee has that callee's id, which would give each caller a group of its own. */
function reasonOf(thrown: unknown): string {
  const wrappers = new Set<unknown>();
  let cause = thrown;
  while (Object(cause).code === 'SYNOD_ACTOR_FAILED' && 'cause' in Object(cause) && !wrappers.has(cause)) {
    wrappers.add(cause);
    cause = Object(cause).cause;
  }
  return shortened(
    `${wrappers.size > 0 ? 'another actor has failed: ' : ''}${messageOf(cause)}`,
    MESSAGE_LENGTH_MAX,
  );
}

function messageOf(thrown: unknown): string {
  const { message, name } = Object(thrown) as Partial<Error>;
  const found = [thrown, message, name].find((one): one is string => typeof one === 'string' && one !== '');
  return found ?? (thrown === undefined ? 'undefined' : JSON.stringify(toJson(thrown, MESSAGE_LENGTH_MAX)));
}
