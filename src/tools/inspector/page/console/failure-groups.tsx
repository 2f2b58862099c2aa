import { changeRoute } from '../route.ts';
import { Failure, Paged } from './parts.tsx';
import type { ListSelection } from './selection.ts';

/** Lists the messages of the latest failures. Choosing one narrows the list and "Retry all" to its actors. */
export function FailureGroups({
  selection: { failures, group, countOf, isSearch },
}: {
  readonly selection: ListSelection;
}) {
  const groups = [...(group?.actors.length === 0 ? [group] : []), ...(failures.data ?? [])];
  const grouped = groups.reduce((sum, { actors }) => sum + actors.length, 0);
  const total = countOf('error');
  return (
    <section class="failure-groups" aria-label="Failures">
      <Failure failure={failures.failure} />
      {groups.length === 0 && (total === 0 || failures.data) ? (
        <p class="hint">There are no failures.</p>
      ) : null}
      {grouped > 0 && grouped < total && !isSearch ? (
        <p class="hint">
          The latest {grouped.toLocaleString()} of {total.toLocaleString()} failures
        </p>
      ) : null}
      <Paged items={groups} step={20}>
        {({ message, actors }) => (
          <button
            key={message}
            type="button"
            aria-pressed={message === group?.message}
            onClick={() =>
              changeRoute({ status: 'error', error: message === group?.message ? undefined : message })
            }
          >
            <span>{message}</span> <span class="status status-error">{actors.length.toLocaleString()}</span>
          </button>
        )}
      </Paged>
    </section>
  );
}
