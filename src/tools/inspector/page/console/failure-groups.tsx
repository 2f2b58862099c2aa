import { changeRoute } from '../route.ts';
import { Failure, Paged } from './parts.tsx';
import type { ListSelection } from './selection.ts';
import { GROUPED_MAX } from './selection.ts';

/** Lists the messages of the latest failures. Choosing one narrows the list and "Retry all" to its actors. */
export function FailureGroups({
  selection: { failures, group, countOf, hasUngrouped },
}: {
  readonly selection: ListSelection;
}) {
  const groups = [...(group?.actors.length === 0 ? [group] : []), ...(failures.data ?? [])];
  const total = countOf('error');
  return (
    <section class="failure-groups" aria-label="Failures">
      <Failure failure={failures.failure} />
      {groups.length === 0 && (total === 0 || failures.data) ? (
        <p class="hint">There are no failures.</p>
      ) : null}
      {hasUngrouped ? (
        <p class="hint">Only the latest {GROUPED_MAX.toLocaleString()} failures are grouped.</p>
      ) : null}
      <Paged items={groups} step={20}>
        {({ message, pattern, actors }) => (
          <button
            key={pattern}
            type="button"
            aria-pressed={pattern === group?.pattern}
            onClick={() =>
              changeRoute({ status: 'error', error: pattern === group?.pattern ? undefined : pattern })
            }
          >
            <span>{message}</span> <span class="status status-error">{actors.length.toLocaleString()}</span>
          </button>
        )}
      </Paged>
    </section>
  );
}
