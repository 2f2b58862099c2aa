import { useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { type Size, scaleToFit } from '../../drawing/geometry.ts';

/** Below this scale, the smallest text of a chart has less than 11 px. */
export const SCALE_MIN = 0.96;
/** The maximum scale of a drawing that is fitted to its area. */
const SCALE_MAX = 1.25;
/** The zoom limits, as multiples of the width of the full view. */
const [FAR, NEAR] = [1.5, 1 / 6];

interface View extends Size {
  readonly x: number;
  readonly y: number;
}

/** Returns the scale at which the whole drawing fits the area. */
export function scaleIn(drawing: Size, area: Size): number {
  return Math.min(SCALE_MAX, scaleToFit(drawing, area));
}

/**
 * Returns the visible part of a drawing. The wheel zooms, dragging pans, and a double click restores the full
 * view.
 * @param focus If the full view is not legible, the part to show at first.
 */
export function useZoom(
  drawing: Size,
  area: Size,
  svg: { readonly current: SVGSVGElement | null },
  focus?: View,
): View {
  const whole = useMemo(() => wholeView(drawing, area), [drawing, area]);
  const first = useMemo(
    () => (focus && scaleIn(drawing, area) < SCALE_MIN ? legibleView(drawing, area, focus) : whole),
    [whole, focus === undefined],
  );
  const [view, setView] = useState(first);
  useLayoutEffect(() => setView(first), [first]);
  useEffect(() => {
    const element = svg.current!;
    const end = new AbortController();
    const options = { signal: end.signal, passive: false };
    const zoom = (event: WheelEvent) => {
      event.preventDefault();
      const box = element.getBoundingClientRect();
      const [x, y] = [(event.clientX - box.x) / box.width, (event.clientY - box.y) / box.height];
      setView((current) => zoomed(current, whole, 1.0015 ** event.deltaY, x, y));
    };
    const move = ({ buttons, movementX, movementY }: PointerEvent) => {
      if (buttons !== 1) return;
      setView((current) => {
        const scale = current.width / element.clientWidth;
        return { ...current, x: current.x - movementX * scale, y: current.y - movementY * scale };
      });
    };
    element.addEventListener('wheel', zoom, options);
    element.addEventListener('pointermove', move, options);
    element.addEventListener('dblclick', () => setView(whole), options);
    return () => end.abort();
  }, [whole]);
  return view;
}

/** Returns the view that shows the whole drawing in the middle of the area. */
function wholeView(drawing: Size, area: Size): View {
  const scale = scaleIn(drawing, area);
  const [width, height] = [area.width / scale, area.height / scale];
  return { x: (drawing.width - width) / 2, y: (drawing.height - height) / 2, width, height };
}

function legibleView(drawing: Size, area: Size, focus: View): View {
  const [width, height] = [area.width / SCALE_MIN, area.height / SCALE_MIN];
  const startOf = (center: number, shown: number, total: number): number =>
    shown >= total ? (total - shown) / 2 : Math.max(0, Math.min(center - shown / 2, total - shown));
  return {
    x: startOf(focus.x + focus.width / 2, width, drawing.width),
    y: startOf(focus.y, height, drawing.height),
    width,
    height,
  };
}

/** Zooms around the point `x`, `y`, given as fractions of the view. */
function zoomed(current: View, whole: View, by: number, x: number, y: number): View {
  const width = Math.min(whole.width * FAR, Math.max(whole.width * NEAR, current.width * by));
  const height = (current.height * width) / current.width;
  return {
    x: current.x + x * (current.width - width),
    y: current.y + y * (current.height - height),
    width,
    height,
  };
}
