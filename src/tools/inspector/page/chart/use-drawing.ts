import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Chart } from '../../../../../actors/core/inspection/chart.ts';
import { type Drawing, layoutChart } from '../../drawing/layout.ts';
import type { Detail } from '../../drawing/text.ts';
import { measure } from './text-width.ts';
import { type Size, scaleIn } from './zoom.ts';

/** Text is hard to read below this scale. */
const SCALE_MIN = 0.78;

export interface FittedDrawing {
  readonly drawing?: Drawing;
  readonly detail: Detail;
}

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
 * and otherwise only states.
 */
export function useDrawing(
  chart: Chart | undefined,
  area: Size,
  tokens: number,
  chosen: Detail | undefined,
): FittedDrawing {
  return useMemo((): FittedDrawing => {
    if (chart === undefined || area.width < 50 || area.height < 50) return { detail: 'states' };
    for (const detail of chosen === undefined ? (['events', 'states'] as const) : [chosen]) {
      const drawing = layoutChart(chart, { measure, detail, tokens, area });
      if (detail === chosen || detail === 'states' || scaleIn(drawing, area) >= SCALE_MIN)
        return { drawing, detail };
    }
    return { detail: 'states' };
  }, [chart, area, tokens, chosen]);
}
