import {
  hint,
  introduction,
  isPlaying,
  moment,
  nowMs,
  past,
  problem,
  speed,
  timeline,
  version,
} from '../state.ts';
import { timeInWords } from '../words.ts';
import { changeSpeed, goTo, goToNow, SPEEDS, step, stepChange, togglePlay } from './clock.ts';
import { StartButton } from './start-button.tsx';

/** The playback controls. */
export function TimeBar() {
  version.value;
  const { world, isRace } = introduction.value!;
  const isPast = past.value !== undefined && world !== 'recorded';
  return (
    <div class="time">
      <button
        type="button"
        hidden={isRace}
        title="Previous state change (Shift ←)"
        onClick={() => stepChange(-1)}
      >
        <Icon path="M4 3v10M13 3 6 8l7 5z" />
      </button>
      <button type="button" title="Previous event (←)" onClick={() => step(-1)}>
        <Icon path="M11 3 5 8l6 5z" />
      </button>
      <button
        type="button"
        class="play"
        hidden={isRace}
        title={isPlaying.value ? 'Pause (Space)' : 'Play (Space)'}
        onClick={togglePlay}
      >
        <Icon path={isPlaying.value ? 'M5 3v10M11 3v10' : 'M5 2.5 13 8l-8 5.5z'} />
      </button>
      <button type="button" title="Next event (→)" onClick={() => step(1)}>
        <Icon path="M5 3l6 5-6 5z" />
      </button>
      <button type="button" hidden={isRace} title="Next state change (Shift →)" onClick={() => stepChange(1)}>
        <Icon path="M12 3v10M3 3l7 5-7 5z" />
      </button>
      <output class="now">{timeInWords(nowMs.value)}</output>
      {world === 'threads' || isRace ? null : (
        <label title="Playback speed">
          <select value={speed.value} onChange={(event) => changeSpeed(Number(event.currentTarget.value))}>
            {SPEEDS.map((one) => (
              <option key={one} value={one}>
                {one * 1000 < 1000 ? `${one * 1000} ms` : `${one} s`} per second
              </option>
            ))}
          </select>
        </label>
      )}
      <input
        type="range"
        aria-label="Position in history"
        min={timeline.first + 1}
        max={timeline.end}
        value={moment.value}
        onInput={(event) => goTo(Number(event.currentTarget.value))}
      />
      <StartButton />
      {isPast ? (
        <button type="button" class="back" onClick={goToNow} title="Back to now (End)">
          {world === 'simulated' ? 'Viewing the past: an action here discards later events · ' : ''}Back to
          now
        </button>
      ) : null}
      {hint.value === '' ? null : <output class="said">{hint.value}</output>}
      {problem.value === '' ? null : <em role="alert">{problem.value}</em>}
    </div>
  );
}

function Icon({ path }: { readonly path: string }) {
  return (
    <svg viewBox="0 0 16 16" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}
