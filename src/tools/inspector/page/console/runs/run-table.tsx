import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { ActorRow, LatestActors } from '../../../api/latest.ts';
import { linkTo } from '../../route.ts';
import { usePolled } from '../api.ts';
import { Age, Failure, Status, Table } from '../parts.tsx';
import { FAILURES_INTERVAL_MS, type RowsProps } from '../selection.ts';
import { stateText } from '../states.ts';

const PAGE_RUNS = 50;
const STRANDED = 'stranded: does not fit the deployed code';

/** The last run of each earlier page. It outlives the table, so that the user returns from a run to the same page. */
const paging = signal<{ readonly list: string; readonly ends: readonly ActorRow[] }>({ list: '', ends: [] });

/** Shows the runs that match a filter, or those of a group of failures, latest first. */
export function RunTable({ filter, group, hint }: RowsProps) {
  const list = JSON.stringify([filter, group?.pattern]);
  const ends = paging.value.list === list ? paging.value.ends : [];
  const setEnds = (next: readonly ActorRow[]): void => {
    paging.value = { list, ends: next };
  };
  useEffect(() => setEnds(ends), [list]);
  const after = ends.at(-1);
  // Reading one further run shows whether there is another page.
  const query = {
    ...filter,
    enteredBefore: after?.enteredAt,
    afterId: after?.id,
    pattern: group?.pattern,
    limit: PAGE_RUNS + 1,
  };
  const { data, failure } = usePolled<LatestActors>('latest', query, group && FAILURES_INTERVAL_MS);
  const runs = data?.actors;
  const hasOlder = runs !== undefined && runs.length > PAGE_RUNS;
  return (
    <>
      <section key={ends.length} class="sheet" aria-label="Runs">
        <Failure failure={failure} />
        {data?.isPartial && (
          <p class="notice">Too many runs match to sort them all, so some are missing. Narrow the search.</p>
        )}
        <Table
          class="runs"
          columns={['Id', 'Step', 'Status', 'Changed', 'Input', 'Error']}
          empty={`No run matches.${hint ? ` ${hint}.` : ''}`}
        >
          {runs
            ?.slice(0, PAGE_RUNS)
            .map(
              ({
                id,
                value,
                status,
                isPaused,
                enteredAt,
                isStranded,
                activity,
                input,
                message = isStranded && STRANDED,
              }) => (
                <tr key={id}>
                  <td class="clipped" title={id}>
                    <a href={linkTo({ id })}>{id}</a>
                  </td>
                  <td class="clipped" title={stateText(value)}>
                    {stateText(value)}
                  </td>
                  <td>
                    {activity ? (
                      <Activity activity={activity} />
                    ) : (
                      <Status status={status} isPaused={isPaused} />
                    )}
                  </td>
                  <td>
                    <Age at={enteredAt} />
                  </td>
                  <td class="clipped" title={input}>
                    {input}
                  </td>
                  <td class="clipped failing" title={message}>
                    {message}
                  </td>
                </tr>
              ),
            )}
        </Table>
      </section>
      {/* A disabled button would lose the focus. */}
      <nav class="toolbar pager" aria-label="Pages">
        <button
          type="button"
          class="command"
          aria-disabled={ends.length === 0}
          onClick={() => setEnds(ends.slice(0, -1))}
        >
          Newer
        </button>
        Page {ends.length + 1}
        <button
          type="button"
          class="command"
          aria-disabled={!hasOlder}
          onClick={() => hasOlder && setEnds([...ends, runs[PAGE_RUNS - 1]!])}
        >
          Older
        </button>
      </nav>
    </>
  );
}

function Activity({ activity }: Pick<ActorRow, 'activity'>) {
  if (activity === 'backingOff') return <span class="status status-paused">backing off</span>;
  return <span class="status status-active">{activity}</span>;
}
