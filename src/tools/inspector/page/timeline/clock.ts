import { order } from '../orders.ts';
import {
  introduction,
  isPlaying,
  isReplaying,
  past,
  role,
  speed,
  systemClock,
  timeline,
  version,
} from '../state.ts';
import type { StateChange } from './timeline.ts';

/*
 * Playback controls. The page navigates the recorded history locally. Moving past its end advances a
 * simulated system.
 */

export const SPEEDS = [0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.3, 1, 10] as const;

const isSimulated = () => introduction.value?.world === 'simulated';

export function togglePlay(): void {
  if (isPlaying.value) pause();
  // A script runs again instead, so that it pauses at its comments, and forgets a fault of the viewer.
  else if (past.value !== undefined && !introduction.value?.isScript) replay();
  else if (isSimulated()) void order({ do: 'play', speed: speed.value });
}

export function pause(): void {
  isReplaying.value = false;
  if (past.value !== undefined) return;
  if (isSimulated()) void order({ do: 'play', speed: 0 });
  else past.value = timeline.end;
}

export function changeSpeed(to: number): void {
  speed.value = to;
  if (isSimulated() && systemClock.value.speed > 0 && past.value === undefined)
    void order({ do: 'play', speed: to });
}

/** Selects a moment. Selecting the last moment returns to the present. */
export function goTo(moment: number): void {
  isReplaying.value = false;
  if (isSimulated() && systemClock.value.speed > 0 && past.value === undefined)
    void order({ do: 'play', speed: 0 });
  const selected = timeline.betweenSteps(Math.max(timeline.first + 1, Math.min(moment, timeline.end)));
  const isNow = selected >= timeline.end && introduction.value?.world !== 'recorded';
  past.value = isNow ? undefined : selected;
}

export function goToNow(): void {
  goTo(timeline.end);
}

export function step(by: 1 | -1): void {
  const now = past.value ?? timeline.end;
  if (by < 0 || now < timeline.end) goTo(timeline.betweenSteps(now + by, by));
  else if (isSimulated()) void order({ do: 'step' });
}

/** Moves to the next or previous state change. */
export function stepChange(by: 1 | -1): void {
  const now = past.value ?? timeline.end;
  const moments = changes().map(({ at }) => timeline.betweenSteps(at + 1));
  const found = by > 0 ? moments.find((at) => at > now) : moments.findLast((at) => at < now);
  if (found !== undefined) goTo(found);
  else if (by < 0) goTo(timeline.first);
  else if (isSimulated()) {
    past.value = undefined;
    void order({ do: 'next', role: role.value });
  }
}

/** Returns the state changes of the displayed role, and all node stops and starts, in order. */
export function changes(): Pick<StateChange, 'at' | 'atMs'>[] {
  version.value;
  const found: Pick<StateChange, 'at' | 'atMs'>[] = [...timeline.nodes.values()].flat();
  for (const track of timeline.actors.values()) if (track.role === role.value) found.push(...track.changes);
  return found.sort((one, other) => one.at - other.at);
}

/** Plays back the history. At its end, a simulated system resumes running. */
function replay(): void {
  isReplaying.value = true;
  let last = performance.now();
  let shownMs = timeline.timeOf(past.value ?? timeline.end);
  const tick = (now: number) => {
    if (!isReplaying.value || past.value === undefined) return;
    shownMs += (now - last) * (introduction.value?.world === 'threads' ? 1 : speed.value);
    last = now;
    const next = timeline.betweenSteps(Math.max(past.value, timeline.momentAt(shownMs)));
    if (next < timeline.end) {
      past.value = next;
      requestAnimationFrame(tick);
      return;
    }
    isReplaying.value = false;
    past.value = introduction.value?.world === 'recorded' ? timeline.end : undefined;
    if (isSimulated()) void order({ do: 'play', speed: speed.value });
  };
  requestAnimationFrame(tick);
}
