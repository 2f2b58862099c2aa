import { useSignal } from '@preact/signals';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { MachineCharts } from '../../api/machine-charts.ts';
import type { ActorName, JsonDescription, JsonHistoryEntry } from '../../api/operator.ts';
import { withoutInternals } from '../../api/step-text.ts';
import { StateChart } from '../chart/state-chart.tsx';
import { features } from '../features.ts';
import { linkTo } from '../route.ts';
import { type Follow, StatelyButton } from '../stately/stately-button.tsx';
import type { SharedActor } from '../stately/stately-link.ts';
import { ActorDetails } from './actor-details.tsx';
import { usePolled, usePolledLines } from './api.ts';
import { childCharts, machineChart } from './charts.ts';
import { Repairs, SendForm } from './controls.tsx';
import { History, type Moment } from './history.tsx';
import { Failure, Paged, Status } from './parts.tsx';
import { Steps } from './runs/steps.tsx';
import { activeIds, stateText } from './states.ts';
import { LoadMore } from './value-tree.tsx';

/** The size limit of each value, at first and after each request for more. */
const VALUE_BYTES = [32 * 1024, 2 * 1024 * 1024, 16 * 1024 * 1024] as const;

const EVENT_BYTES_MAX = 2000;

/** Shows one actor, whether or not it is in memory. */
export function ActorView({ machine, id, charts }: ActorName & { readonly charts: MachineCharts }) {
  const [level, setLevel] = useState(0);
  const { data, failure } = usePolled<JsonDescription>('show', {
    machine,
    id,
    valueBytesMax: VALUE_BYTES[level],
  });
  const shown = useMemo(() => data && withoutInternals(data), [data]);
  const actor = failure?.code === 'SYNOD_NO_SUCH_ACTOR' ? undefined : shown;
  const history = usePolledLines<JsonHistoryEntry>(
    'history',
    actor && { machine, id, valueBytesMax: EVENT_BYTES_MAX },
  );
  const [moment, setMoment] = useState<Moment | undefined>(undefined);
  const back = useRef<HTMLAnchorElement>(null);
  // The link that had the focus is gone.
  useEffect(() => back.current?.focus({ preventScroll: true }), []);
  const { chart, isFunction = actor?.steps !== undefined } = machineChart(charts, machine) ?? {};
  const entry = moment?.entries[moment.index];
  const value = entry === undefined ? actor?.value : entry.value;
  const active = useMemo(() => activeIds(chart, value), [chart, value]);
  const taken = useMemo(() => {
    if (moment === undefined || entry === undefined || 'error' in entry) return undefined;
    const previous = moment.entries[moment.index - 1];
    // The history no longer has the state that preceded its oldest entry, unless that entry is the start.
    if (previous === undefined && entry.event.type !== 'xstate.init') return undefined;
    return { from: activeIds(chart, previous?.value), to: active, event: entry.event.type };
  }, [moment, active]);
  const shared = useSignal<SharedActor | undefined>(undefined);
  useEffect(() => {
    const on = (entry ?? history.data?.at(-1))?.event.type ?? 'xstate.init';
    shared.value = chart && value !== undefined ? { name: machine, chart, value, on } : undefined;
  }, [chart, value]);
  const follow: Follow = (link) =>
    shared.subscribe((state) => (state ? link.show(id, state) : link.stop(id)));
  const canChange = actor !== undefined && !features.value.isReadOnly;
  return (
    <LoadMore.Provider value={level < VALUE_BYTES.length - 1 ? () => setLevel(level + 1) : undefined}>
      <main>
        <div class="actor-bar">
          <a ref={back} href={linkTo({ id: undefined })}>
            ← {machine}
          </a>
          <h2>{id}</h2>
          {actor && <Status status={actor.status} isPaused={actor.isPaused} />}
          {chart && !isFunction ? <StatelyButton follow={follow} /> : null}
          {canChange ? (
            <Repairs
              repairs={['Retry', 'Skip', 'Pause', 'Resume', 'Cancel actor']}
              actor={data!}
              valueBytesMax={VALUE_BYTES[level]}
            />
          ) : null}
          {features.value.isReadOnly ? null : (
            <Repairs
              repairs={['Delete', 'Erase']}
              actor={actor ?? { machine, id }}
              valueBytesMax={VALUE_BYTES[level]}
            />
          )}
        </div>
        <Failure failure={failure} />
        {actor && (
          <div class="actor-body">
            <div class="canvas" data-testid="actor-chart">
              {isFunction ? (
                <Steps actor={actor} steps={actor.steps ?? []} path={[]} history={history.data} />
              ) : chart === undefined ? (
                <p class="hint blank">The machines module does not export {machine}.</p>
              ) : (
                <StateChart chart={chart} active={active} taken={taken} />
              )}
            </div>
            <div class="beside-chart">
              <LoadMore.Provider value={undefined}>
                <History history={history} isOfFunction={isFunction} moment={moment} onSelect={setMoment} />
              </LoadMore.Provider>
              <Children actor={actor} charts={charts} history={history.data} />
            </div>
          </div>
        )}
      </main>
      <aside class="details">
        {actor && <ActorDetails actor={actor} />}
        {canChange && actor.status === 'active' ? <SendForm actor={actor} chart={chart} /> : null}
      </aside>
    </LoadMore.Provider>
  );
}

/** Shows the current state of each child machine on its own chart. */
function Children({
  actor,
  charts,
  history,
}: {
  readonly actor: JsonDescription;
  readonly history: readonly JsonHistoryEntry[] | undefined;
  readonly charts: MachineCharts;
}) {
  const children = childCharts(charts, actor)
    .map((found, index) => ({ ...actor.invocations[index]!, chart: found?.chart }))
    .filter(({ value }) => value !== undefined);
  if (children.length === 0) return null;
  return (
    <section class="children" aria-label="Child machines">
      <Paged items={children} step={4}>
        {({ path, value, chart, steps }) => (
          <figure key={JSON.stringify(path)}>
            <figcaption>
              <b>Child {path.join(' › ')}</b> {stateText(value)}
            </figcaption>
            {(steps ?? chart) && (
              <div class="canvas">
                {steps ? (
                  <Steps actor={actor} steps={steps} path={path} history={history} />
                ) : (
                  <StateChart chart={chart!} active={activeIds(chart, value)} />
                )}
              </div>
            )}
          </figure>
        )}
      </Paged>
    </section>
  );
}
