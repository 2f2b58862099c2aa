import { useEffect, useState } from 'preact/hooks';
import type { Chart } from '../../../../../actors/core/inspection/chart.ts';
import { type Candidate, candidatesOf, largestIn } from '../../drawing/candidates.ts';
import type { Engine } from '../../drawing/engine.ts';
import type { Drawing, Size } from '../../drawing/geometry.ts';
import { outermostIds, outlinesOf } from '../../drawing/outline.ts';
import type { Detail } from '../../drawing/text.ts';
import { measure } from './text-width.ts';
import { workerEngine } from './worker-engine.ts';
import { SCALE_MIN } from './zoom.ts';

/** In the page, `states` names the events of the arrows, but not those that a state handles itself. An outline omits the nested states too. */
export type Level = 'outline' | Detail;

/** The ids of the states for recovery that no actor is in, and of those that one is in. */
export interface Recovery {
  readonly unused: readonly string[];
  readonly entered: readonly string[];
}

const NO_RECOVERY: Recovery = { unused: [], entered: [] };

export interface FittedDrawing {
  readonly drawing?: Drawing | undefined;
  readonly detail: Level;
  /** The reason why the chart could not be laid out. */
  readonly problem?: string;
}

const NOTHING: FittedDrawing = { detail: 'states' };
/** Layouts do not depend on the area, so resizing never computes one again. */
const layouts = new WeakMap<Chart, Map<string, Candidate[]>>();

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
 * and otherwise only those of the arrows, or only the outline.
 */
export function useDrawing(
  chart: Chart | undefined,
  area: Size,
  tokens: number,
  chosen: Level | undefined,
  recovery = NO_RECOVERY,
): FittedDrawing {
  const [result, setResult] = useState<{ readonly chart: Chart; readonly fitted: FittedDrawing }>();
  useEffect(() => {
    if (chart === undefined || area.width < 50 || area.height < 50) return;
    let isCurrent = true;
    const layOut = async () => {
      const engine = await workerEngine();
      // While the engine starts, the nodes of a cluster appear one by one, and each changes `tokens`.
      return isCurrent ? layoutToFit(engine, chart, area, tokens, chosen, recovery) : NOTHING;
    };
    void layOut()
      .catch((error: unknown) => ({ ...NOTHING, problem: `The chart cannot be drawn: ${String(error)}` }))
      .then((fitted) => {
        if (isCurrent) setResult({ chart, fitted });
      });
    return () => {
      isCurrent = false;
    };
  }, [chart, area, tokens, chosen, recovery.entered.join()]);
  return result !== undefined && result.chart === chart ? result.fitted : NOTHING;
}

async function layoutToFit(
  engine: Engine,
  chart: Chart,
  area: Size,
  tokens: number,
  chosen: Level | undefined,
  recovery: Recovery,
): Promise<FittedDrawing> {
  const at = async (detail: Level, scaleMin = 0) => ({
    detail,
    drawing: await largestIn(area, cachedCandidates(engine, chart, detail, tokens, recovery), scaleMin),
  });
  if (chosen !== undefined) return at(chosen);
  const states = await at('states', SCALE_MIN);
  // Events only make a chart larger, and large charts are the slow ones to lay out.
  if (states.drawing === undefined) return at('outline');
  if (recovery.unused.length > 0) return states;
  const events = await at('events', SCALE_MIN);
  return events.drawing === undefined ? states : events;
}

function cachedCandidates(
  engine: Engine,
  chart: Chart,
  detail: Level,
  tokens: number,
  { unused, entered }: Recovery,
): Candidate[] {
  const known = layouts.get(chart) ?? new Map<string, Candidate[]>();
  layouts.set(chart, known);
  const key = `${detail} ${tokens} ${entered}`;
  const folded = detail === 'states' ? unused : outermostIds(chart).filter((id) => !entered.includes(id));
  if (!known.has(key))
    known.set(
      key,
      detail === 'outline' || detail === 'states'
        ? outlinesOf(chart, { engine, measure, tokens }, folded)
        : candidatesOf(chart, { engine, measure, detail, tokens }),
    );
  return known.get(key)!;
}
