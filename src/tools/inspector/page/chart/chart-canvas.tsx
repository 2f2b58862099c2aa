import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import type { ChartState } from '../../../../../actors/core/inspection/chart.ts';
import type { Drawing, Size, StateBox } from '../../drawing/geometry.ts';
import { actors, chart, chooseActor, role } from '../state.ts';
import { colourOf, focusedActor, isUserMachine, labelOf } from '../timeline/lanes.ts';
import type { ActorTrack } from '../timeline/timeline.ts';
import { Lit } from './active-arrows.tsx';
import { StaticLayer } from './static-layer.tsx';
import { activeStates } from './taken-transitions.ts';
import { measure } from './text-width.ts';
import type { Level } from './use-drawing.ts';
import { useZoom } from './zoom.ts';

/** The maximum number of node tokens in one state. Beyond this, a count is shown. */
const TOKENS_MAX = 7;
const LABEL_LENGTH_MAX = 12;

/** Renders a chart with the actors' current states and recent transitions. */
export function ChartCanvas({
  drawing,
  size,
  detail,
  mustBeLegible,
}: {
  readonly drawing: Drawing;
  readonly size: Size;
  readonly detail: Level;
  /** Whether to show a part of a large chart rather than shrink it. */
  readonly mustBeLegible: boolean;
}) {
  const svg = useRef<SVGSVGElement>(null);
  const { change, track: focused } = focusedActor.value ?? {};
  const active = new Set(
    change === undefined ? [] : activeStates(chart.value!, change.after).map(({ id }) => id),
  );
  const focus = drawing.states.findLast(({ state }) => active.has(state.id)) ?? drawing.states[0];
  const view = useZoom(drawing, size, svg, mustBeLegible ? focus : undefined);
  const regions =
    chart.value!.type === 'parallel'
      ? chart.value!.states.filter(({ type }) => type !== 'history')
      : [chart.value!];
  // A new drawing reuses the elements of other states, with their classes.
  useLayoutEffect(() => {
    for (const element of svg.current!.querySelectorAll<SVGElement>('[data-state]'))
      element.classList.toggle('active', active.has(element.dataset.state!));
  }, [drawing, change]);
  return (
    <svg
      ref={svg}
      class={`detail-${detail}`}
      style={{ '--active': focused === undefined ? '' : colourOf(focused) }}
      viewBox={`${view.x} ${view.y} ${view.width} ${view.height}`}
      role="img"
      aria-label={`Statechart of ${role.value}`}
    >
      <StaticLayer drawing={drawing} part="shapes" />
      <Lit drawing={drawing} />
      <StaticLayer drawing={drawing} part="labels" />
      {regions.map((region) => (
        <Tokens key={region.id} drawing={drawing} region={region} />
      ))}
    </svg>
  );
}

/**
 * A marker for an actor in a state. If the state has many actors, one token counts all but the focused actor.
 */
interface Token {
  readonly key: string;
  readonly label: string;
  readonly colour: string;
  readonly choose: (() => void) | undefined;
}

/** Shows where each actor is in a machine or, if that is parallel, in one of its regions. */
function Tokens({ drawing, region }: { readonly drawing: Drawing; readonly region: ChartState }) {
  const boxes = useMemo(() => new Map(drawing.states.map((box) => [box.state.id, box])), [drawing]);
  const at = new Map<StateBox, ActorTrack[]>();
  for (const { track, change } of actors.value) {
    const shown = activeStates(chart.value!, change.after).filter(({ id }) => boxes.has(id));
    const box = boxes.get(tokenStateIn(region, shown).id);
    if (box !== undefined) at.set(box, [...(at.get(box) ?? []), track]);
  }
  const tokens = [...at].flatMap(([box, tracks]) => {
    let right = box.x + (box.state.states.length === 0 ? box.width : box.head.width) - 5;
    return tokensOf(tracks, box.state.id)
      .toReversed()
      .map((token) => {
        const width = Math.max(18, measure(token.label, 'text') + 10);
        right -= width - 2;
        return { ...token, width, x: right, y: box.y + 4 };
      });
  });
  const focused = focusedActor.value?.track.address;
  const finished = actors.value.flatMap(({ track, isFinished }) => (isFinished ? track.address : []));
  return (
    <g class="tokens">
      {tokens
        .sort((one, other) => one.key.localeCompare(other.key))
        .map(({ key, label, colour, choose, width, x, y }) => (
          // biome-ignore lint/a11y/noStaticElementInteractions: the header and the panel of actors have buttons for them.
          <g
            key={key}
            class={`token ${key === focused ? 'chosen' : ''} ${finished.includes(key) ? 'finished' : ''}`}
            style={{ '--c': colour, transform: `translate(${x}px, ${y}px)` }}
            onClick={choose}
          >
            <rect width={width} height={18} rx={9} />
            <text x={width / 2} y={13}>
              {label}
            </text>
          </g>
        ))}
    </g>
  );
}

function tokensOf(tracks: readonly ActorTrack[], state: string): Token[] {
  const tokenOf = (track: ActorTrack): Token => ({
    key: track.address,
    label: shortened(labelOf(track)),
    colour: colourOf(track),
    choose: () => chooseActor(track),
  });
  const isFew = tracks.length <= (isUserMachine() ? 1 : TOKENS_MAX);
  if (isFew) return tracks.map(tokenOf);
  const focused = tracks.find((track) => track === focusedActor.value?.track);
  const others = tracks.length - (focused === undefined ? 0 : 1);
  const count = { key: `${state} others`, label: `${others}`, colour: 'var(--wire)', choose: undefined };
  return focused === undefined ? [count] : [tokenOf(focused), count];
}

function shortened(label: string): string {
  return label.length > LABEL_LENGTH_MAX ? `…${label.slice(1 - LABEL_LENGTH_MAX)}` : label;
}

/** Returns the innermost of the `shown` active states that is not inside a further parallel region. */
function tokenStateIn(state: ChartState, shown: readonly ChartState[]): ChartState {
  const inner = state.type === 'parallel' ? undefined : state.states.find((child) => shown.includes(child));
  return inner === undefined ? state : tokenStateIn(inner, shown);
}
