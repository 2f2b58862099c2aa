/* The state of the page that runs the client. Outside a page, it never changes. */

interface Window extends Partial<Pick<EventTarget, 'addEventListener' | 'removeEventListener'>> {
  readonly location?: URL;
  readonly document?: EventTarget & { readonly visibilityState: string };
}

export const page = globalThis as Window;

/** `suspended`: the page is frozen, or in the back/forward cache. It runs no code there, but would keep its connections. */
export type PageState = 'visible' | 'hidden' | 'suspended';

let isSuspended = false;
let isWatching = false;

export function pageState(): PageState {
  if (isSuspended) return 'suspended';
  return page.document?.visibilityState === 'hidden' ? 'hidden' : 'visible';
}

/** Calls the listener whenever the state may have changed. Only the first call has an effect. */
export function watchPage(listener: () => void): void {
  if (isWatching) return;
  isWatching = true;
  const on = (target: Window | undefined, type: string, suspends?: boolean): void =>
    target?.addEventListener?.(type, () => {
      isSuspended = suspends ?? isSuspended;
      listener();
    });
  on(page, 'pagehide', true);
  on(page, 'pageshow', false);
  on(page.document, 'freeze', true);
  on(page.document, 'resume', false);
  on(page.document, 'visibilitychange');
}

/** Returns whether the browser allows only six connections to the origin, as it does before HTTP/2. */
export function hasFewConnections(origin: string): boolean {
  if (page.document === undefined) return false;
  const [navigation] = performance.getEntriesByType?.('navigation' as never) ?? [];
  return origin !== page.location?.origin || !/^h[23]/.test(Object(navigation).nextHopProtocol);
}
