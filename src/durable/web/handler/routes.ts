/* The paths of the handler, and their methods. */
import { MULTIPLEX_PATH } from '../protocol.ts';
import { BadRequestError } from '../requests.ts';

/** `machine` and `id` are still percent-encoded. */
export interface ActorRoute {
  readonly name: 'snapshot' | 'snapshots' | 'events' | 'send' | 'request' | 'cancel';
  readonly machine: string;
  readonly id: string;
}

export type Route = (ActorRoute | { readonly name: 'multiplex' }) & {
  /** Set if the path ends with a slash. It is relative, because a proxy may have changed the rest of the URL. */
  readonly withoutSlash: string | undefined;
};

const PATH = new RegExp(
  `^(?:${MULTIPLEX_PATH}|([^/]+)/([^/]+)(?:/(snapshots|events|send|request|cancel))?)(/?)$`,
);

/** The path exists, but not for the method of the request. */
export class WrongMethodError extends BadRequestError {
  readonly allowed: string;

  constructor(allowed: string) {
    super(405, `this path needs one of the methods ${allowed}`);
    this.allowed = allowed;
  }
}

/** @throws BadRequestError if the handler has no such path. */
export function routeOf({ url }: Request, basePath: string): Route {
  const { pathname, search } = new URL(url);
  const [path, machine, id, name = 'snapshot', slash] =
    (pathname.startsWith(basePath) && PATH.exec(pathname.slice(basePath.length))) || [];
  if (path === undefined)
    throw new BadRequestError(
      404,
      `unknown path ${pathname}; use ${basePath}MACHINE/ID, optionally followed by /snapshots, /events, /send, /request or /cancel`,
    );
  const withoutSlash = slash ? `../${path.split('/').at(-2)}${search}` : undefined;
  if (machine === undefined || id === undefined) return { name: 'multiplex', withoutSlash };
  return { name: name as ActorRoute['name'], machine, id, withoutSlash };
}

/** Returns the value of the `Allow` header. */
export function methodsOf({ name }: Route): string {
  return ['send', 'request', 'cancel', 'multiplex'].includes(name) ? 'POST, OPTIONS' : 'GET, HEAD, OPTIONS';
}

export function checkMethod({ method }: Request, route: Route): void {
  if (!methodsOf(route).split(', ').includes(method)) throw new WrongMethodError(methodsOf(route));
}
