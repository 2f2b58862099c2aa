import { features } from './features.ts';
import { linkTo, route } from './route.ts';

/** Switches between the console and the timeline of an actor system. */
export function ViewTabs() {
  if (!features.value.hasConsole) return null;
  const isTimeline = route.value.view === 'timeline';
  return (
    <nav class="segments" aria-label="View">
      <a href={linkTo({ view: undefined })} aria-current={!isTimeline}>
        Console
      </a>
      <a href={linkTo({ view: 'timeline' })} aria-current={isTimeline}>
        Timeline
      </a>
    </nav>
  );
}
