import { useLayoutEffect, useRef } from 'preact/hooks';
import type { At } from '../../../../../actors/core/inspection/trace.ts';
import type { RaceStepEvent } from '../../../../traces/race-step.ts';
import { durationText } from '../../drawing/timer-text.ts';
import { measure } from '../chart/text-width.ts';
import { moment } from '../state.ts';
import { goTo } from '../timeline/clock.ts';

export type RaceStep = At<RaceStepEvent>;

const ROW = 30;
/** The width of the column with the times of the steps. */
const GUTTER = 60;
const LANE_MIN = 110;
const GAP = 10;
/** The part of its way that an arrow covers if the input never arrives. */
const PENDING_SHARE = 0.8;

/**
 * Draws one row for each step, because most steps share their virtual time. An arrow starts in the row in which its
 * input was sent, so an input that overtakes another one crosses its arrow.
 */
export function SequenceDiagram({ steps }: { readonly steps: readonly RaceStep[] }) {
  const area = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    // With many lanes, the row is wider than the view, and its label shows where the input arrives.
    for (const part of area.current!.querySelectorAll('[aria-current="true"] :is(rect, text:last-of-type)'))
      part.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  }, [moment.value, steps.length]);
  const callers = steps.flatMap(({ kind, from }) => (kind === 'call' ? from : []));
  const actors = steps.flatMap(({ actors }) => actors.map(({ actor }) => actor));
  const lanes = [...new Set([...callers, ...actors, ...steps.flatMap(({ from, to }) => [from, to])])].filter(
    Boolean,
  );
  const pitch = Math.max(LANE_MIN, ...lanes.map((lane) => measure(lane, 'text') + 2 * GAP));
  const xOf = (lane: string) => Math.max(0, lanes.indexOf(lane)) * pitch;
  const yOf = (number: number) => (number + 0.3) * ROW;
  const rows = steps.map((step) => {
    const [fromX, toX] = [xOf(step.from), xOf(step.to)];
    const x = step.isPending ? fromX + (toX - fromX) * PENDING_SHARE : toX;
    const label = step.isPending ? `${step.label} (still on its way)` : step.label;
    // The label lies beyond the head of the arrow, where no arrow of this step can cover it.
    const side = toX < fromX ? -1 : 1;
    return { ...step, fromX, x, label, side, reach: x + side * (measure(label, 'text') * 1.1 + 2 * GAP) };
  });
  const left = rows.reduce((least, { reach }) => Math.min(least, reach), -pitch / 2) - GUTTER;
  const width = rows.reduce((most, { reach }) => Math.max(most, reach), (lanes.length - 0.5) * pitch) - left;
  const height = yOf(steps.length) + GAP;
  return (
    <div class="sequence" ref={area}>
      <svg class="lanes" width={width} height={ROW} role="img" aria-label="Lanes">
        {lanes.map((lane) => (
          <text key={lane} x={xOf(lane) - left} y={ROW - GAP}>
            {lane}
          </text>
        ))}
      </svg>
      <svg width={width} height={height} aria-label="Sequence diagram">
        <marker id="head" viewBox="0 0 8 8" refX="10" refY="4" markerWidth="6" markerHeight="6" orient="auto">
          <path d="M0 0 8 4 0 8z" />
        </marker>
        <g transform={`translate(${-left})`}>
          {lanes.map((lane) => (
            <path key={lane} class="lifeline" d={`M${xOf(lane)} 0V${height}`} />
          ))}
          {rows.map(({ kind, cause, atMs, isMarked, isPending, text, label, fromX, x, side }, index) => {
            const y = yOf(index + 1);
            // A straight arrow across two lanes would run through the head of another one.
            const arrow = `M${fromX} ${yOf(cause)}Q${(fromX + x) / 2} ${y - GAP / 2} ${x} ${y}`;
            const isNewTime = atMs !== steps[index - 1]?.atMs;
            return (
              // biome-ignore lint/a11y/noStaticElementInteractions: The arrow keys and the slider also select steps.
              <g
                key={index}
                class={`step-${kind} ${isMarked ? 'marked' : ''} ${isPending ? 'pending' : ''}`}
                aria-current={index + 1 === moment.value}
                onClick={() => goTo(index + 1)}
              >
                <title>{text}</title>
                <rect x={left} y={y - ROW + GAP} width="100%" height={ROW} />
                <text class="when" x={left + GAP} y={y}>
                  {isPending ? 'later' : isNewTime && durationText(atMs)}
                </text>
                {kind === 'crash' ? (
                  <path d={`M${left + GUTTER} ${y}h${width}`} />
                ) : (
                  <circle cx={x} cy={y} r={3} />
                )}
                {fromX !== x && <path d={arrow} marker-end="url(#head)" />}
                <text x={x + side * GAP} y={y - 4} text-anchor={side < 0 ? 'end' : 'start'}>
                  {label}
                </text>
              </g>
            );
          })}
        </g>
      </svg>
      {steps.some(({ isMarked }) => isMarked) && (
        <p>Red marks the inputs and crashes whose timing decides the outcome.</p>
      )}
    </div>
  );
}
