import { useEffect, useMemo } from 'preact/hooks';
import type { MachineCharts } from '../../api/machine-charts.ts';
import type { ActorGroup, GroupedCounts } from '../../api/operator.ts';
import { features } from '../features.ts';
import { defaultToMachine, route } from '../route.ts';
import { Theme } from '../theme.tsx';
import { ViewTabs } from '../view-tabs.tsx';
import { ActorView } from './actor-view.tsx';
import { isConnectionLost, overduePolls, usePolled, usePolledFeatures } from './api.ts';
import { hostedCharts, machineChart } from './charts.ts';
import { Overview } from './overview.tsx';
import { ProcessList } from './system/processes.tsx';
import { QueueList } from './system/queues.tsx';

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
  }, [machine, id, first]);
  const problem = connectionProblem() ?? (counts.failure ?? machines.failure)?.message;
  // The page of processes explains why the counts are missing.
  const explainsProblem = view === 'processes' && !isConnectionLost.value;
  const isStale = problem !== undefined && !explainsProblem;
  const mode = features.value.isReadOnly ? 'read-only' : 'live';
  return (
    <>
      <header>
        <h1>
          Actors <small>{problem === undefined ? mode : 'stale'}</small>
        </h1>
        <ViewTabs />
        <nav class="machines" aria-label="Machine">
          {names.map((name) => (
            <MachineLink key={name} name={name} groups={groups && groupsOf(name)} />
          ))}
        </nav>
        {problem === undefined ? null : <em role="alert">{problem}</em>}
        <Theme />
      </header>
      <div class={isStale ? 'console stale' : 'console'}>
        <CurrentView charts={charts} groups={groups} hasProblem={problem !== undefined} />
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
  charts,
  groups,
  hasProblem,
}: {
  readonly charts: ReturnType<typeof hostedCharts> | undefined;
  readonly groups: readonly ActorGroup[] | undefined;
  readonly hasProblem: boolean;
}) {
  const { view, machine, id } = route.value;
  if (view === 'queues') return <QueueList />;
  if (view === 'processes') return <ProcessList />;
  const hint = (
    <p class="hint blank">{hasProblem ? 'The actors cannot be read. See Processes.' : 'Loading…'}</p>
  );
  if (charts === undefined || machine === undefined) return hint;
  if (id !== undefined)
    return <ActorView key={JSON.stringify([machine, id])} machine={machine} id={id} charts={charts} />;
  if (groups === undefined) return hint;
  return (
    <Overview
      key={machine}
      machine={machine}
      chart={machineChart(charts, machine)?.chart}
      isFunction={machineChart(charts, machine)?.isFunction}
      groups={groups.filter((group) => group.machine === machine)}
    />
  );
}

function MachineLink({
  name,
  groups,
}: {
  readonly name: string;
  readonly groups: readonly ActorGroup[] | undefined;
}) {
  const total = groups?.reduce((sum, { count }) => sum + count, 0);
  const failed = groups?.reduce((sum, { status, count }) => sum + (status === 'error' ? count : 0), 0);
  const paused = groups?.reduce((sum, { isPaused, count }) => sum + (isPaused ? count : 0), 0);
  return (
    <a
      href={`#${new URLSearchParams({ machine: name })}`}
      aria-current={name === route.value.machine && !['queues', 'processes'].includes(route.value.view ?? '')}
    >
      <b>{name}</b> <span>{total?.toLocaleString()}</span>{' '}
      {paused ? <span class="status status-paused">{paused.toLocaleString()} paused</span> : null}{' '}
      {failed ? <span class="status status-error">{failed.toLocaleString()} in error</span> : null}
    </a>
  );
}
