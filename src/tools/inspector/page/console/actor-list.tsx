import { useState } from 'preact/hooks';
import type { ActorSummary } from '../../../../actor-system/operating/types.ts';
import { attributesIn, CONDITION_SYNTAX, quotingHint } from '../../api/attribute-text.ts';
import type { ActorGroup } from '../../api/operator.ts';
import { changeRoute, linkTo, route } from '../route.ts';
import { usePolledLines } from './api.ts';
import { Failure, More, Status, Time } from './parts.tsx';
import { leavesOf, matchesOf, parsePath, stateText } from './states.ts';

const PAGE_ACTORS = 50;
const ACTORS_MAX = 500;
const STATUS_FILTERS = [undefined, 'active', 'done', 'error'] as const;
/** Spaces separate conditions, except within quotes. */
const CONDITION = /(?:"(?:\\.|[^"\\])*"|\S)+/g;

/** Lists the actors that match the filters in the URL. */
export function ActorList({
  machine,
  groups,
}: {
  readonly machine: string;
  readonly groups: readonly ActorGroup[];
}) {
  const { state, status, prefix, attributes: conditions, paused, stranded } = route.value;
  const attributes = conditions === undefined ? undefined : attributesIn(conditions.match(CONDITION) ?? []);
  // The counts of the groups ignore these conditions.
  const hasCounts = (prefix ?? conditions ?? stranded) === undefined;
  const path = parsePath(state);
  const inState = groups.filter(
    ({ value }) =>
      path.length === 0 || leavesOf(value).some((leaf) => path.every((key, index) => leaf[index] === key)),
  );
  const counted = paused === undefined ? inState : inState.filter((group) => group.isPaused);
  const countOf = (wanted: string | undefined) =>
    counted.reduce((sum, group) => sum + ((wanted ?? group.status) === group.status ? group.count : 0), 0);
  const filter = {
    machine,
    matches: matchesOf(path),
    status,
    isPaused: paused && 'true',
    idPrefix: prefix,
    attributes: attributes && JSON.stringify(attributes),
    isStranded: stranded,
  };
  return (
    <>
      <div class="filters">
        <input
          type="search"
          aria-label="Search by id"
          placeholder="Search by the beginning of an id"
          spellcheck={false}
          value={prefix ?? ''}
          onInput={(event) => changeRoute({ prefix: event.currentTarget.value })}
        />
        <input
          type="search"
          aria-label="Search by attribute"
          placeholder="Search by attribute, such as customer=c-7"
          spellcheck={false}
          value={conditions ?? ''}
          onInput={(event) => changeRoute({ attributes: event.currentTarget.value })}
        />
        <fieldset class="segments" aria-label="Status">
          {STATUS_FILTERS.map((one) => (
            <button
              key={one ?? 'all'}
              type="button"
              class={one === 'error' && countOf(one) > 0 ? 'failing' : ''}
              aria-pressed={one === status}
              onClick={() => changeRoute({ status: one })}
            >
              {one ?? 'all'} {hasCounts ? <b>{countOf(one).toLocaleString()}</b> : null}
            </button>
          ))}
        </fieldset>
        <div class="chips">
          <button
            type="button"
            aria-pressed={paused !== undefined}
            onClick={() => changeRoute({ paused: paused === undefined ? 'true' : undefined })}
          >
            Only paused
          </button>
          <button
            type="button"
            title="Show only the actors that the deployed code cannot load"
            aria-pressed={stranded !== undefined}
            onClick={() => changeRoute({ stranded: stranded === undefined ? 'true' : undefined })}
          >
            Only stranded
          </button>
          {path.length === 0 ? null : (
            <button
              type="button"
              title="Show all states"
              aria-pressed
              onClick={() => changeRoute({ state: undefined })}
            >
              In {path.join('.')} ✕
            </button>
          )}
        </div>
      </div>
      {conditions !== undefined && attributes === undefined ? (
        <section class="rows" aria-label="Actors">
          <p class="hint">Write {CONDITION_SYNTAX}.</p>
        </section>
      ) : (
        <Rows key={JSON.stringify(filter)} filter={filter} hint={quotingHint(attributes)} />
      )}
    </>
  );
}

interface RowsProps {
  readonly filter: Readonly<Record<string, string | undefined>>;
  /** Explains an empty result. */
  readonly hint: string | undefined;
}

function Rows({ filter, hint }: RowsProps) {
  const [count, setCount] = useState(PAGE_ACTORS);
  // Reading one further actor shows whether there are more, without counting them.
  const { data: actors, failure } = usePolledLines<ActorSummary>('list', { ...filter, limit: count + 1 });
  const hasMore = actors !== undefined && actors.length > count;
  return (
    <section class="rows" aria-label="Actors">
      <Failure failure={failure} />
      {actors?.length === 0 ? <p class="hint">No actor matches.{hint && ` ${hint}.`}</p> : null}
      {actors?.slice(0, count).map(({ id, status, isPaused, value, enteredAt }) => (
        <a key={id} class={`row row-${status}`} href={linkTo({ id })}>
          <b>{id}</b>
          <Status status={status} isPaused={isPaused} />
          <span>{stateText(value)}</span>
          <Time at={enteredAt} />
        </a>
      ))}
      {hasMore && count < ACTORS_MAX ? <More onClick={() => setCount(count + PAGE_ACTORS)} /> : null}
      {hasMore && count >= ACTORS_MAX ? (
        <p class="hint">There are more actors. Search or filter to find them.</p>
      ) : null}
    </section>
  );
}
