import './chart.css';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Chart } from '../../../../../actors/core/inspection/chart.ts';
import { pathThrough } from '../../drawing/draw.ts';
import type { Drawing, Size, StateBox } from '../../drawing/geometry.ts';
import { StaticLayer } from './static-layer.tsx';
import { arrowsOf, likelyTransitions, statePathsOf, type TakenTransition } from './taken-transitions.ts';
import { measure } from './text-width.ts';
import { useDrawing, useSize } from './use-drawing.ts';
import { useZoom } from './zoom.ts';

/** The two badges of a state are at most as wide as this many tokens. */
const BADGE_TOKENS = 7;
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact' });

export interface StateCount {
  readonly total: number;
  readonly failed: number;
}

/** States are identified by their ids. */
export interface StateChartProps {
  /** The chart is laid out again whenever this is a different object. */
  readonly chart: Chart;
  readonly active?: ReadonlySet<string> | undefined;
  readonly counts?: ReadonlyMap<string, StateCount> | undefined;
  readonly selected?: string | undefined;
  /** The macrostep to highlight: its transitions, or an event type and the active states before and after it. */
  readonly taken?:
    | TakenTransition[]
    | { readonly from: ReadonlySet<string>; readonly to: ReadonlySet<string>; readonly event: string }
    | undefined;
  readonly onSelectState?: ((id: string) => void) | undefined;
}

/** A zoomable chart that fills its container. */
export function StateChart(props: StateChartProps) {
  const area = useRef<HTMLDivElement>(null);
  const size = useSize(area);
  const { drawing, problem } = useDrawing(
    props.chart,
    size,
    props.counts === undefined ? 0 : BADGE_TOKENS,
    'events',
  );
  const isTall = drawing !== undefined && drawing.height > drawing.width;
  return (
    <div class={isTall ? 'state-chart tall' : 'state-chart'} ref={area}>
      {problem === undefined ? null : <p role="alert">{problem}</p>}
      {drawing === undefined ? null : <Canvas {...props} drawing={drawing} size={size} />}
    </div>
  );
}

function Canvas(props: StateChartProps & { readonly drawing: Drawing; readonly size: Size }) {
  const { chart, active, counts, selected, taken = [], onSelectState, drawing, size } = props;
  const svg = useRef<SVGSVGElement>(null);
  const view = useZoom(drawing, size, svg);
  useLayoutEffect(() => {
    for (const element of svg.current!.querySelectorAll<SVGElement>('[data-state]')) {
      element.classList.toggle('active', active?.has(element.dataset.state!) === true);
      element.classList.toggle('selected', selected === element.dataset.state);
    }
  }, [drawing, active, selected]);
  const transitions = Array.isArray(taken) ? taken : likelyTransitions(chart, statePathsOf(chart), taken);
  return (
    // biome-ignore lint/a11y/useSemanticElements: SVG has no fieldset.
    <svg
      ref={svg}
      viewBox={`${view.x} ${view.y} ${view.width} ${view.height}`}
      role="group"
      aria-label={`Statechart of ${chart.id}`}
    >
      <StaticLayer drawing={drawing} part="shapes" />
      <g class="lit">
        {transitions
          .flatMap((transition) => arrowsOf(drawing, transition))
          .map(({ points }, index) => (
            <path key={index} d={pathThrough(points)} class="wire" marker-end="url(#arrow)" />
          ))}
      </g>
      <StaticLayer drawing={drawing} part="labels" />
      {drawing.states.map((box) => (
        <Badges key={box.state.id} box={box} count={counts?.get(box.state.id)} />
      ))}
      {onSelectState === undefined
        ? null
        : drawing.states.map(({ state, x, y, width, height }) => (
            // biome-ignore lint/a11y/useSemanticElements: SVG has no button.
            <rect
              key={state.id}
              class="state-button"
              data-select={state.id}
              {...{ x, y, width, height }}
              rx={7}
              role="button"
              tabindex={0}
              aria-label={describe(state.key, counts?.get(state.id))}
              aria-pressed={selected === state.id}
              onClick={() => onSelectState(state.id)}
              onKeyDown={(event) => {
                if (event.key !== 'Enter' && event.key !== ' ') return;
                event.preventDefault();
                event.stopPropagation();
                onSelectState(state.id);
              }}
            >
              <title>{describe(state.key, counts?.get(state.id))}</title>
            </rect>
          ))}
    </svg>
  );
}

function describe(name: string, count: StateCount | undefined): string {
  if (count === undefined) return name;
  const failed = count.failed === 0 ? '' : `, ${count.failed.toLocaleString('en')} in error`;
  return `${name}: ${count.total.toLocaleString('en')}${failed}`;
}

/** Draws the counts in the room that the layout leaves beside the name of the state. */
function Badges({ box, count }: { readonly box: StateBox; readonly count: StateCount | undefined }) {
  if (count === undefined || count.total + count.failed === 0) return null;
  const badges = [
    { kind: 'total', text: COMPACT.format(count.total) },
    ...(count.failed === 0 ? [] : [{ kind: 'failed', text: `${COMPACT.format(count.failed)} in error` }]),
  ];
  let x = box.x + (box.state.states.length === 0 ? box.width : box.head.width) - 2;
  return (
    <g data-counts={box.state.id}>
      {badges.map(({ kind, text }) => {
        const width = Math.max(18, measure(text, 'text') + 12);
        x -= width + 3;
        return (
          <g key={kind} class={`state-count state-count-${kind}`}>
            <rect x={x} y={box.y + 4} width={width} height={18} rx={9} />
            <text x={x + width / 2} y={box.y + 17}>
              {text}
            </text>
          </g>
        );
      })}
    </g>
  );
}
