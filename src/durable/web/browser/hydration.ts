import { page } from './page.ts';

/**
 * Returns a snapshot that turns into `initial` when `useSelector` from `@xstate/react` reads it.
 *
 * React requires that a server and a hydrating page render the same, however long each has been connected. But
 * `useSelector` calls `getSnapshot` for both, and for later renders too. Only its test of `'status' in snapshot`
 * distinguishes it from a program that reads an actor without subscribing, which needs the current snapshot.
 */
export function initialInReact<Snapshot extends object>(current: Snapshot, initial: Snapshot): Snapshot {
  // Assertion libraries use `in` too. Outside a browser, stack traces name React's hook reliably.
  const mayBeReact = (): boolean =>
    page.document !== undefined || /useSyncExternalStore/.test(`${new Error().stack}`);
  return new Proxy(
    { ...current },
    { has: (copy, key) => key in (key === 'status' && mayBeReact() ? Object.assign(copy, initial) : copy) },
  );
}
