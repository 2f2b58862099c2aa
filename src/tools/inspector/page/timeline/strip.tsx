import { useSignalEffect } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import { features } from '../features.ts';
import { introduction, nowMs, past, timeline, version } from '../state.ts';
import { goTo } from './clock.ts';
import { isUserMachine, lanes } from './lanes.ts';
import { drawStrip } from './strip-drawing.ts';
import { StripWindow } from './strip-window.ts';

const TIMES_HEIGHT = 22;
const LANES_HEIGHT_MAX = 170;
const LANE_HEIGHT_MAX = 36;
const LANE_HEIGHT_FOR_TEXT = 22;
/**
 * The initial visible span in milliseconds: enough for the messages of an election, or slow enough to follow
 * in real time.
 */
const SPANS = { simulated: 16, recorded: 60, threads: 1500 } as const;

/** The timeline: a lane for each node, coloured by its state, with arrows for messages. */
export function Strip() {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [width, setWidth] = useState(0);
  const [view] = useState(() => new StripWindow(timeline, SPANS[introduction.value!.world]));
  const count = Math.max(1, lanes.value.length);
  // In a low window, the Cluster view needs the room more.
  const share = Math.max(innerHeight / 5 / count, LANE_HEIGHT_FOR_TEXT);
  const lane = Math.min(LANE_HEIGHT_MAX, LANES_HEIGHT_MAX / count, share);
  const height = TIMES_HEIGHT + count * lane + 2;
  const show = () => {
    const { routine, algorithmRoles } = introduction.value!.view;
    // The effect follows only the signals that it has read, also before the width is known.
    for (const signal of [version, nowMs, past, lanes]) signal.value;
    if (width === 0) return;
    view.left = isUserMachine() ? 92 : 48;
    view.update(
      width,
      nowMs.value,
      past.value === undefined,
      routine,
      features.value.hasConsole ? undefined : algorithmRoles,
    );
    drawStrip({ canvas: canvas.current!, view, width, height, top: TIMES_HEIGHT, lane });
  };
  useSignalEffect(show);
  useEffect(show, [width, height]);
  useEffect(() => {
    const element = canvas.current!;
    const observer = new ResizeObserver(([entry]) => setWidth(Math.floor(entry!.contentRect.width)));
    observer.observe(element.parentElement!);
    const zoom = (event: WheelEvent) => {
      event.preventDefault();
      view.zoom(1.0015 ** event.deltaY);
      version.value += 1;
    };
    element.addEventListener('wheel', zoom, { passive: false });
    return () => {
      observer.disconnect();
      element.removeEventListener('wheel', zoom);
    };
  }, [view]);
  const seek = (event: PointerEvent) => {
    if (event.buttons === 1) goTo(timeline.momentAt(view.timeAt(event.offsetX)));
  };
  return (
    <div class="strip">
      <canvas
        ref={canvas}
        style={{ height: `${height}px` }}
        onPointerDown={seek}
        onPointerMove={seek}
        role="img"
        aria-label="Timeline of node states and messages"
      />
    </div>
  );
}
