import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { MachineCharts } from '../../api/machine-charts.ts';
import type { ActorName, JsonDescription } from '../../api/operator.ts';
import { StateChart } from '../chart/state-chart.tsx';
import { features } from '../features.ts';
import { linkTo } from '../route.ts';
import { ActorDetails } from './actor-details.tsx';
import { usePolled } from './api.ts';
import { childCharts, machineChart } from './charts.ts';
import { Repairs, SendForm } from './controls.tsx';
import { History, type Moment } from './history.tsx';
import { Failure, Paged, Status } from './parts.tsx';
import { activeIds, stateText } from './states.ts';
import { Steps } from './steps.tsx';
import { LoadMore } from './value-tree.tsx';

/** The size limit of each value, at first and after each request for more. */
const VALUE_BYTES = [32 * 1024, 2 * 1024 * 1024, 16 * 1024 * 1024] as const;

/** Shows one actor, whether or not it is in memory. */
export function ActorView({ machine, id, charts }: ActorName & { readonly charts: MachineCharts }) {
  const [level, setLevel] = useState(0);
  const { data, failure } = usePolled<JsonDescription>('show', {
    machine,
    id,
    valueBytesMax: VALUE_BYTES[level],
  });
  const actor = failure?.code === 'SYNOD_NO_SUCH_ACTOR' ? undefined : data;
  const [moment, setMoment] = useState<Moment | undefined>(undefined);
  const back = useRef<HTMLAnchorElement>(null);
  // The link that had the focus is gone.
  useEffect(() => back.current?.focus({ preventScroll: true }), []);
  const chart = machineChart(charts, machine)?.chart;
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
  const canChange = actor !== undefined && !features.value.isReadOnly;
  return (
    <>
      <main>
        <div class="actor-bar">
          <a ref={back} href={linkTo({ id: undefined })}>
            ← {machine}
          </a>
          <h2>{id}</h2>
          {actor && <Status status={actor.status} isPaused={actor.isPaused} />}
          {canChange ? (
            <Repairs
              repairs={['Retry', 'Skip', 'Pause', 'Resume', 'Cancel actor']}
              actor={actor}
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
              {actor.steps ? (
                <Steps steps={actor.steps} />
              ) : chart === undefined ? (
                <p class="hint blank">The machines module does not export {machine}.</p>
              ) : (
                <StateChart chart={chart} active={active} taken={taken} />
              )}
            </div>
            <div class="beside-chart">
              <History machine={machine} id={id} moment={moment} onSelect={setMoment} />
              <Children actor={actor} charts={charts} />
            </div>
          </div>
        )}
      </main>
      <aside class="details">
        <LoadMore.Provider value={level < VALUE_BYTES.length - 1 ? () => setLevel(level + 1) : undefined}>
          {actor && <ActorDetails actor={actor} />}
        </LoadMore.Provider>
        {canChange && actor.status === 'active' ? <SendForm actor={actor} chart={chart} /> : null}
      </aside>
    </>
  );
}

/** Shows the current state of each child machine on its own chart. */
function Children({ actor, charts }: { readonly actor: JsonDescription; readonly charts: MachineCharts }) {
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
                  <Steps steps={steps} />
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
