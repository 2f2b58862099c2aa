import { computed } from '@preact/signals';
import { countUpTo } from '../../../../../actors/support/binary-search.ts';
import { pathThrough } from '../../drawing/draw.ts';
import type { Arrow, Drawing } from '../../drawing/geometry.ts';
import { actors, chart, introduction, moment, places } from '../state.ts';
import { colourOf } from '../timeline/lanes.ts';
import type { ActorTrack, StateChange } from '../timeline/timeline.ts';
import { arrowsOf, takenTransitions } from './taken-transitions.ts';

/** The number of recent state changes highlighted per actor. Older changes are fainter. */
const TRAIL = 3;
/** With more actors than this, highlighting the arrows of every actor would be unreadable. */
const ACTORS_MAX = 25;
/** Changes within this many milliseconds of the latest change count as part of the same episode. */
const EPISODE_MS = { simulated: 6, recorded: 6, threads: 300 } as const;

/** A highlighted arrow, for a transition that an actor has taken. */
interface LitArrow {
  readonly key: string;
  readonly colour: string;
  readonly arrow: Arrow;
  /** 0 for the latest change, 1 for the change before it, and so on. */
  readonly age: number;
}

/** The transitions that the actors took most recently. */
const litTransitions = computed(() => {
  const lastMs = actors.value.reduce((last, { change }) => Math.max(last, change.atMs), 0);
  const sinceMs = lastMs - EPISODE_MS[introduction.value!.world];
  // With many actors, highlight only the actors that changed in the latest episode.
  const isMany = actors.value.length > ACTORS_MAX;
  const all = actors.value
    .filter(({ change }) => !isMany || change.atMs >= sinceMs)
    .slice(-ACTORS_MAX)
    .map(({ track }) => ({ track, changes: lastChanges(track, moment.value) }));
  return all.flatMap(({ track, changes }) =>
    changes.flatMap((change, index) => {
      const age = change.atMs < sinceMs ? TRAIL - 1 : index;
      return takenTransitions(chart.value!, places.value, change).map((taken) => ({
        ...taken,
        age,
        change,
        track,
      }));
    }),
  );
});

function litArrows(drawing: Drawing): LitArrow[] {
  return litTransitions.value.flatMap(({ source, transition, age, change, track }) => {
    const key = `${track.address} ${change.at} ${source} ${transition.on}`;
    return arrowsOf(drawing, { source, transition }).map((arrow) => ({
      key: `${key} ${arrow.target}`,
      colour: colourOf(track),
      arrow,
      age,
    }));
  });
}

export function Lit({ drawing }: { readonly drawing: Drawing }) {
  return (
    <g class="lit">
      {litArrows(drawing).map(({ key, colour, arrow, age }) => (
        <path
          key={key}
          d={pathThrough(arrow.points)}
          class={`wire age-${age}`}
          style={{ '--c': colour }}
          marker-end="url(#arrow)"
        />
      ))}
    </g>
  );
}

/** Returns the most recent changes of an actor before `until`, newest first. */
function lastChanges({ changes }: ActorTrack, until: number): StateChange[] {
  const end = countUpTo(changes, ({ at }) => at < until);
  // An actor that has finished keeps the arrow into its last state.
  return changes
    .slice(Math.max(0, end - TRAIL), end)
    .filter(({ after }) => after !== null)
    .reverse();
}
