import { features } from './features.ts';
import { currentPage, linkTo, PAGES, route } from './route.ts';

/** Switches between the pages of an actor system. */
export function ViewTabs() {
  const { hasConsole, isMounted } = features.value;
  if (!hasConsole) return null;
  const pages = Object.entries(PAGES).filter(([page]) => !(isMounted && page === 'timeline'));
  const linkOf = (page: string): string => {
    if (page === 'overview') return '#';
    return linkTo({ view: page === 'machines' && route.value.machine !== undefined ? undefined : page });
  };
  return (
    <nav class="segments" aria-label="View">
      {pages.map(([page, title]) => (
        <a key={page} href={linkOf(page)} aria-current={page === currentPage()}>
          {title}
        </a>
      ))}
    </nav>
  );
}
