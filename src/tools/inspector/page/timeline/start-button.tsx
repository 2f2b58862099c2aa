import { introduction, isPlaying, past } from '../state.ts';
import { togglePlay } from './clock.ts';

/** Shows how to start a paused simulation, which would otherwise look like a system that does nothing. */
export function StartButton() {
  if (introduction.value?.world !== 'simulated' || isPlaying.value || past.value !== undefined) return null;
  if (introduction.value.isScript) return null;
  return (
    <button type="button" class="start-simulation" onClick={togglePlay}>
      The simulation is paused: run it
    </button>
  );
}
