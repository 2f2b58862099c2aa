import { useEffect, useState } from 'preact/hooks';
import type { Chart } from '../../../../../actors/core/inspection/chart.ts';
import type { Drawing, Size } from '../../drawing/geometry.ts';
import { bestFit, layoutsOf } from '../../drawing/layout.ts';
import { outlinesOf } from '../../drawing/outline.ts';
import type { Detail } from '../../drawing/text.ts';
import { measure } from './text-width.ts';
import { SCALE_MIN, scaleIn } from './zoom.ts';

/** An outline omits the nested states too. */
export type Level = 'outline' | Detail;

export interface FittedDrawing {
  readonly drawing?: Drawing;
  readonly detail: Level;
  /** The reason why the chart could not be laid out. */
  readonly problem?: string;
}

const NOTHING: FittedDrawing = { detail: 'states' };
/** Layouts do not depend on the area, so resizing only chooses among them. */
const layouts = new WeakMap<Chart, Map<string, Promise<Drawing[]>>>();

/** Returns the current size of an element. */
export function useSize(element: { readonly current: Element | null }): Size {
  const [size, setSize] = useState<Size>({ width: 0, height: 0 });
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      const { width, height } = entry!.contentRect;
      setSize({ width: Math.round(width), height: Math.round(height) });
    });
    observer.observe(element.current!);
    return () => observer.disconnect();
  }, []);
  return size;
}

/**
 * Lays out the chart at the chosen level of detail. By default, shows events if they are legible in `area`,
 * and otherwise only states, or only their outline.
 */
export function useDrawing(
  chart: Chart | undefined,
  area: Size,
  tokens: number,
  chosen: Level | undefined,
): FittedDrawing {
  const [result, setResult] = useState<{ readonly chart: Chart; readonly fitted: FittedDrawing }>();
  useEffect(() => {
    if (chart === undefined || area.width < 50 || area.height < 50) return;
    let isCurrent = true;
    void layoutToFit(chart, area, tokens, chosen)
      .catch((error: unknown) => ({ ...NOTHING, problem: `The chart cannot be drawn: ${String(error)}` }))
      .then((fitted) => {
        if (isCurrent) setResult({ chart, fitted });
      });
    return () => {
      isCurrent = false;
    };
  }, [chart, area, tokens, chosen]);
  return result !== undefined && result.chart === chart ? result.fitted : NOTHING;
}

async function layoutToFit(
  chart: Chart,
  area: Size,
  tokens: number,
  chosen: Level | undefined,
): Promise<FittedDrawing> {
  const at = async (detail: Level) => ({
    detail,
    drawing: bestFit(await cachedLayouts(chart, detail, tokens), area),
  });
  if (chosen !== undefined) return at(chosen);
  const states = await at('states');
  // Events only make a chart larger, and large charts are the slow ones to lay out.
  if (scaleIn(states.drawing, area) < SCALE_MIN) return at('outline');
  const events = await at('events');
  return scaleIn(events.drawing, area) < SCALE_MIN ? states : events;
}

function cachedLayouts(chart: Chart, detail: Level, tokens: number): Promise<Drawing[]> {
  const known = layouts.get(chart) ?? new Map<string, Promise<Drawing[]>>();
  layouts.set(chart, known);
  const key = `${detail} ${tokens}`;
  if (!known.has(key))
    known.set(
      key,
      detail === 'outline'
        ? outlinesOf(chart, { measure, tokens })
        : layoutsOf(chart, { measure, detail, tokens }),
    );
  return known.get(key)!;
}
