import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ActorSummary } from '../../../../durable/operating/types.ts';
import { CONDITION_SYNTAX, quotingHint } from '../../api/attribute-text.ts';
import { changeRoute, linkTo, route } from '../route.ts';
import { usePolledLines } from './api.ts';
import { BulkActions } from './bulk-actions.tsx';
import { Failure, More, Status, Time } from './parts.tsx';
import { RunTable } from './runs/run-table.tsx';
import type { ListSelection, RowsProps } from './selection.ts';
import { parsePath, stateText } from './states.ts';

const PAGE_ACTORS = 50;
const ACTORS_MAX = 500;
const STATUS_FILTERS = [undefined, 'active', 'done', 'error'] as const;

interface ActorListProps {
  readonly selection: ListSelection;
  readonly isFunction: boolean;
  /** Appears between the filters and the actors. */
  readonly children: ComponentChildren;
}

/** Lists the actors that match the filters in the URL. */
export function ActorList({ selection, isFunction, children }: ActorListProps) {
  const { state, status, prefix, attributes: conditions, paused, stranded, error } = route.value;
  const { filter, group, isSearch, countOf } = selection;
  const path = parsePath(state);
  const Listing = isFunction ? RunTable : Rows;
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
              onClick={() => changeRoute({ status: one, error: undefined })}
            >
              {one ?? 'all'} {isSearch ? null : <b>{countOf(one).toLocaleString()}</b>}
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
        <BulkActions selection={selection} noun={isFunction ? 'run' : 'actor'} />
      </div>
      {children}
      {filter === undefined ? (
        <section class="rows" aria-label="Actors">
          <p class="hint">Write {CONDITION_SYNTAX}.</p>
        </section>
      ) : (
        <Listing
          key={JSON.stringify([filter, error])}
          filter={filter}
          group={group}
          hint={quotingHint(filter.attributes)}
        />
      )}
    </>
  );
}

function Rows({ filter, group, hint }: RowsProps) {
  const [count, setCount] = useState(PAGE_ACTORS);
  // Reading one further actor shows whether there are more, without counting them.
  const { data, failure } = usePolledLines<ActorSummary>(
    'list',
    group ? undefined : { ...filter, limit: count + 1 },
  );
  const actors = group?.actors ?? data;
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
