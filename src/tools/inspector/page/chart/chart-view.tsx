import { signal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import type { Chart } from '../../../../../actors/core/inspection/chart.ts';
import { within } from '../../drawing/outline.ts';
import { actors, CLUSTER, chart, chooseChart, introduction, isClusterShown, nodes, role } from '../state.ts';
import { isUserMachine } from '../timeline/lanes.ts';
import { ChartCanvas } from './chart-canvas.tsx';
import { activeStates } from './taken-transitions.ts';
import { type Level, type Recovery, useDrawing, useSize } from './use-drawing.ts';

const DETAILS: readonly { readonly detail: Level; readonly name: string; readonly title: string }[] = [
  { detail: 'outline', name: 'Outline', title: 'Only the outermost states' },
  { detail: 'states', name: 'States', title: 'States, and the events of their arrows' },
  { detail: 'events', name: 'Events', title: 'Also show the events that cause no change of state' },
  { detail: 'all', name: 'All', title: 'Also show guards and actions' },
];

/** An actor's name plus the count of other actors is as wide as this many node tokens. */
const ACTOR_TOKENS = 7;

const chosenDetail = signal<Level | undefined>(undefined);

/** The chart of a role, with a token for each actor. */
export function ChartView() {
  const area = useRef<HTMLDivElement>(null);
  const size = useSize(area);
  const tokens = isUserMachine() ? ACTOR_TOKENS : nodes.value.length;
  const { drawing, detail, problem } = useDrawing(
    chart.value,
    size,
    tokens,
    chosenDetail.value,
    recoveryOf(chart.value),
  );
  return (
    <main class="chart">
      <nav class="tools">
        <Roles />
        <fieldset class="choice" aria-label="Level of detail">
          {DETAILS.map(({ detail: one, name, title }) => (
            <button
              key={one}
              type="button"
              title={title}
              class={detail === one ? 'pressed' : ''}
              aria-pressed={detail === one}
              onClick={() => {
                chosenDetail.value = one;
              }}
            >
              {name}
            </button>
          ))}
        </fieldset>
      </nav>
      <div ref={area}>
        {problem === undefined ? null : <p role="alert">{problem}</p>}
        {(drawing ?? problem) === undefined && chart.value !== undefined ? (
          <p class="hint">Laying out the chart…</p>
        ) : null}
        {drawing === undefined ? null : (
          <ChartCanvas
            drawing={drawing}
            size={size}
            detail={detail}
            mustBeLegible={chosenDetail.value === undefined}
          />
        )}
      </div>
    </main>
  );
}

function recoveryOf(shown: Chart | undefined): Recovery | undefined {
  if (shown === undefined || shown.isHosted) return undefined;
  const { recoveryStates = [] } = introduction.value!.view;
  const ids = within(shown).flatMap(({ id, key }) => (recoveryStates.includes(key) ? id : []));
  const isEntered = (id: string): boolean =>
    actors.value.some(({ change }) => activeStates(shown, change.after).some((state) => state.id === id));
  return { unused: ids.filter((id) => !isEntered(id)), entered: ids.filter(isEntered) };
}

/** Switches between the Cluster view and the charts. */
export function Roles() {
  const shown = isClusterShown.value ? undefined : role.value;
  const names = Object.keys(introduction.value?.charts ?? {});
  return (
    <fieldset class="choice" aria-label="Machine">
      {introduction.value!.view.roles.length === 0 ? null : (
        <button
          type="button"
          class={isClusterShown.value ? 'pressed' : ''}
          aria-pressed={isClusterShown.value}
          onClick={() => chooseChart(CLUSTER)}
        >
          Cluster
        </button>
      )}
      {names.map((name) => (
        <button
          key={name}
          type="button"
          class={shown === name ? 'pressed' : ''}
          aria-pressed={shown === name}
          onClick={() => chooseChart(name)}
        >
          {name}
        </button>
      ))}
    </fieldset>
  );
}
