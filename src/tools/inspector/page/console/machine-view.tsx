import { useMemo } from 'preact/hooks';
import type { Chart } from '../../../../../actors/core/inspection/chart.ts';
import type { ActorGroup } from '../../api/operator.ts';
import { StateChart } from '../chart/state-chart.tsx';
import { changeRoute, linkTo, route } from '../route.ts';
import { ActorList } from './actor-list.tsx';
import { DeadLetters } from './dead-letters.tsx';
import { FailureGroups } from './failure-groups.tsx';
import { Paged } from './parts.tsx';
import { useSelection } from './selection.ts';
import { countStates, parsePath, pathTo, stateAt } from './states.ts';

interface MachineViewProps {
  readonly machine: string;
  /** Undefined if the code does not have the machine. */
  readonly chart: Chart | undefined;
  readonly isFunction: boolean | undefined;
  readonly groups: readonly ActorGroup[];
}

/** Shows how the actors of a machine are distributed over its states or steps, and lists them. */
export function MachineView({ machine, chart, isFunction = false, groups }: MachineViewProps) {
  const { known, unknown } = useMemo(
    () => countStates(isFunction ? undefined : chart, groups),
    [chart, groups],
  );
  const { view, state } = route.value;
  const select = (path: string) =>
    changeRoute({ view: undefined, state: path === route.value.state || path === '[]' ? undefined : path });
  const unknownTitle = isFunction ? 'Step' : 'States that only stored actors have';
  const chips =
    unknown.size === 0 ? null : (
      <section class="stored-states chips" aria-label={unknownTitle}>
        <h2>{unknownTitle}</h2>
        <Paged items={[...unknown].sort(([a], [b]) => a.localeCompare(b))}>
          {([path, { total, failed }]) => (
            <button key={path} type="button" aria-pressed={path === state} onClick={() => select(path)}>
              {parsePath(path).join('.')} <b>{total.toLocaleString()}</b>{' '}
              {failed > 0 ? (
                <span class="status status-error">{failed.toLocaleString()} in error</span>
              ) : null}
            </button>
          )}
        </Paged>
      </section>
    );
  const selection = useSelection(machine, groups, isFunction);
  const failures = <FailureGroups selection={selection} />;
  return (
    <>
      <main>
        {isFunction ? (
          <ActorList selection={selection} isFunction>
            {chips}
          </ActorList>
        ) : (
          <>
            <div class="canvas">
              {chart === undefined ? (
                <p class="hint blank">The machines module does not export {machine}.</p>
              ) : (
                <StateChart
                  chart={chart}
                  counts={known}
                  selected={state === undefined ? undefined : stateAt(chart, parsePath(state))?.id}
                  onSelectState={(id: string) => select(JSON.stringify(pathTo(chart, id) ?? []))}
                />
              )}
            </div>
            {chips}
          </>
        )}
      </main>
      <aside>
        <nav class="panel-tabs" aria-label="List">
          <a href={linkTo({ view: undefined })} aria-current={view !== 'dead-letters'}>
            {isFunction ? 'Failures' : 'Actors'}
          </a>
          <a href={linkTo({ view: 'dead-letters' })} aria-current={view === 'dead-letters'}>
            Dead letters
          </a>
        </nav>
        {view === 'dead-letters' ? (
          <DeadLetters />
        ) : isFunction ? (
          failures
        ) : (
          <ActorList selection={selection} isFunction={false}>
            {route.value.status === 'error' && failures}
          </ActorList>
        )}
      </aside>
    </>
  );
}
