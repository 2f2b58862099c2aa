import { signal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { chart, chooseRole, introduction, nodes, role } from '../state.ts';
import { isUserMachine } from '../timeline/lanes.ts';
import { ChartCanvas } from './chart-canvas.tsx';
import { StartButton } from './start-button.tsx';
import { type Level, useDrawing, useSize } from './use-drawing.ts';

const DETAILS: readonly { readonly detail: Level; readonly name: string; readonly title: string }[] = [
  { detail: 'outline', name: 'Outline', title: 'Only the outermost states' },
  { detail: 'states', name: 'States', title: 'States and arrows' },
  { detail: 'events', name: 'Events', title: 'Also show events and delays' },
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
  const { drawing, detail, problem } = useDrawing(chart.value, size, tokens, chosenDetail.value);
  return (
    <main class="chart">
      <nav class="tools">
        <Roles />
        <StartButton />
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

function Roles() {
  const names = Object.keys(introduction.value?.charts ?? {});
  return (
    <fieldset class="choice" aria-label="Machine">
      {names.map((name) => (
        <button
          key={name}
          type="button"
          class={role.value === name ? 'pressed' : ''}
          aria-pressed={role.value === name}
          onClick={() => chooseRole(name)}
        >
          {name}
        </button>
      ))}
    </fieldset>
  );
}
