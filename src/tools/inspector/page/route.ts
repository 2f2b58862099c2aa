/* The URL fragment holds what the page shows, so that links and the browser's history work. */
import { signal } from '@preact/signals';

const NAMES = [
  'view',
  'machine',
  'id',
  'state',
  'status',
  'prefix',
  'attributes',
  'paused',
  'stranded',
  'error',
  'queue',
  'chart',
  'panel',
  'node',
] as const;

/**
 * `view` is a page, `dead-letters`, or absent for the actors of `machine`. `id` selects one actor, and `queue` one
 * queue. The others filter the list: `state` is a path of keys as JSON, and `error` is the pattern of a group of failures.
 * On the timeline, `chart` is a role or `Cluster`, `panel` a tab of the sidebar, and `node` the selected node.
 */
export type Route = { readonly [Name in (typeof NAMES)[number]]?: string | undefined };

export const route = signal(currentRoute());
addEventListener('hashchange', () => {
  route.value = currentRoute();
});

/** The pages of an actor system, with their titles. */
export const PAGES = {
  overview: 'Overview',
  machines: 'Machines',
  queues: 'Queues',
  schedules: 'Schedules',
  processes: 'Processes',
  timeline: 'Timeline',
};

export function currentPage(): keyof typeof PAGES {
  const { view = '' } = route.value;
  if (Object.hasOwn(PAGES, view)) return view as keyof typeof PAGES;
  return Object.values(route.value).some(Boolean) ? 'machines' : 'overview';
}

/** Returns a link to the current route with some changes. */
export function linkTo(changes: Route): string {
  const entries = Object.entries({ ...route.value, ...changes });
  return `#${new URLSearchParams(entries.filter((entry): entry is [string, string] => Boolean(entry[1])))}`;
}

/** Changes the route without adding an entry to the browser's history. */
export function changeRoute(changes: Route): void {
  history.replaceState(null, '', linkTo(changes));
  route.value = currentRoute();
}

/** Selects a machine, unless the URL already has one whose `hashchange` event is still pending. */
export function defaultToMachine(machine: string): void {
  route.value = currentRoute();
  if (route.value.machine === undefined && currentPage() !== 'overview') changeRoute({ machine });
}

function currentRoute(): Route {
  const parameters = new URLSearchParams(location.hash.slice(1));
  return Object.fromEntries(NAMES.map((name) => [name, parameters.get(name) || undefined]));
}
