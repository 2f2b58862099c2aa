import { features } from './features.ts';
import { linkTo, route } from './route.ts';

const VIEWS = { queues: 'Queues', processes: 'Processes', timeline: 'Timeline' };

/** Switches between the pages of an actor system. */
export function ViewTabs() {
  const { hasConsole, isMounted } = features.value;
  if (!hasConsole) return null;
  const views = Object.entries(VIEWS).filter(([view]) => !(isMounted && view === 'timeline'));
  return (
    <nav class="segments" aria-label="View">
      <a href={linkTo({ view: undefined })} aria-current={views.every(([view]) => view !== route.value.view)}>
        Machines
      </a>
      {views.map(([view, title]) => (
        <a key={view} href={linkTo({ view })} aria-current={view === route.value.view}>
          {title}
        </a>
      ))}
    </nav>
  );
}
