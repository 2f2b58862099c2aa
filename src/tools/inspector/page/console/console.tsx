import { useEffect, useMemo } from 'preact/hooks';
import type { MachineCharts } from '../../api/machine-charts.ts';
import type { ActorGroup, GroupedCounts } from '../../api/operator.ts';
import { features } from '../features.ts';
import { currentPage, defaultToMachine, route } from '../route.ts';
import { Theme } from '../theme.tsx';
import { ViewTabs } from '../view-tabs.tsx';
import { ActorView } from './actor-view.tsx';
import { isConnectionLost, overduePolls, usePolled, usePolledFeatures } from './api.ts';
import { hostedCharts, machineChart } from './charts.ts';
import { MachineView } from './machine-view.tsx';
import { MachineLinks } from './system/machine-links.tsx';
import { Overview } from './system/overview.tsx';
import { ProcessList } from './system/processes.tsx';
import { QueueList } from './system/queues.tsx';
import { ScheduleList } from './system/schedules.tsx';

/** Charts change only when the system restarts. */
const CHARTS_INTERVAL_MS = 30_000;

/** Finds, explains and repairs the actors of a system, through its HTTP API. */
export function Console() {
  usePolledFeatures();
  const machines = usePolled<MachineCharts>('machines', {}, CHARTS_INTERVAL_MS);
  const charts = useMemo(() => machines.data && hostedCharts(machines.data), [machines.data]);
  const counts = usePolled<GroupedCounts>('count', {});
  const groups = counts.data?.groups;
  // Stored actors can belong to a machine that the code no longer has.
  const names = [
    ...new Set([...Object.keys(charts?.machines ?? {}), ...(groups ?? []).map((group) => group.machine)]),
  ];
  const groupsOf = (name: string) => groups?.filter((group) => group.machine === name) ?? [];
  const { view, machine, id } = route.value;
  const first = charts && groups && (names.find((name) => groupsOf(name).length > 0) ?? names[0]);
  useEffect(() => {
    if (machine === undefined && first !== undefined) defaultToMachine(first);
    document.title = `${[machine ?? 'Actors', id ?? []].flat().join(' ')} · Synod`;
  }, [view, machine, id, first]);
  const problem = connectionProblem() ?? (counts.failure ?? machines.failure)?.message;
  // The page of processes explains why the counts are missing.
  const explainsProblem = view === 'processes' && !isConnectionLost.value;
  const isStale = problem !== undefined && !explainsProblem;
  const mode = features.value.isReadOnly ? 'read-only' : 'live';
  return (
    <>
      <header class="console-header">
        <h1>
          Actors <small>{problem === undefined ? mode : 'stale'}</small>
        </h1>
        <ViewTabs />
        {currentPage() === 'overview' ? (
          <span class="machines" />
        ) : (
          <MachineLinks class="machines" names={names} groups={groups} />
        )}
        {problem === undefined ? null : <em role="alert">{problem}</em>}
        <Theme />
      </header>
      <div class={isStale ? 'console stale' : 'console'}>
        <CurrentView names={names} charts={charts} groups={groups} hasProblem={problem !== undefined} />
      </div>
    </>
  );
}

function connectionProblem(): string | undefined {
  if (isConnectionLost.value) return 'Connection lost. Retrying…';
  if (overduePolls.value > 0) return 'Waiting for the system. The data may be out of date.';
  return undefined;
}

/** Shows the view that the route selects, or a hint until the data for that view has arrived. */
function CurrentView({
  names,
  charts,
  groups,
  hasProblem,
}: {
  readonly charts: ReturnType<typeof hostedCharts> | undefined;
  readonly groups: readonly ActorGroup[] | undefined;
  readonly hasProblem: boolean;
  readonly names: readonly string[];
}) {
  const { view, machine, id } = route.value;
  if (view === 'schedules') return <ScheduleList />;
  if (view === 'queues') return <QueueList />;
  if (view === 'processes') return <ProcessList />;
  const hint = (
    <p class="hint blank">{hasProblem ? 'The actors cannot be read. See Processes.' : 'Loading…'}</p>
  );
  if (currentPage() === 'overview')
    return groups === undefined ? hint : <Overview names={names} groups={groups} />;
  if (charts === undefined || machine === undefined) return hint;
  if (id !== undefined)
    return <ActorView key={JSON.stringify([machine, id])} machine={machine} id={id} charts={charts} />;
  if (groups === undefined) return hint;
  return (
    <MachineView
      key={machine}
      machine={machine}
      chart={machineChart(charts, machine)?.chart}
      isFunction={machineChart(charts, machine)?.isFunction}
      groups={groups.filter((group) => group.machine === machine)}
    />
  );
}
