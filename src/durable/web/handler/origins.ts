import { MULTIPLEX_HEADER, UNAUTHORIZED_HEADER } from '../protocol.ts';
import { BadRequestError } from '../requests.ts';

/**
 * Returns the CORS headers of the response to a request.
 * @throws BadRequestError if a page has made the request, and its origin is neither the handler's nor in `origins`.
 */
export function checkOrigin(request: Request, origins: readonly string[]): Record<string, string> {
  const origin = request.headers.get('origin');
  if (origin !== null && origins.includes(origin))
    return {
      'access-control-allow-origin': origin,
      'access-control-allow-credentials': 'true',
      'access-control-expose-headers': `${MULTIPLEX_HEADER}, ${UNAUTHORIZED_HEADER}`,
    };
  if (isOwnOrigin(request)) return {};
  const remedy = `add ${origin ?? 'its origin'} to the handler's origins`;
  throw new BadRequestError(
    403,
    !request.headers.has('sec-fetch-site')
      ? `the page's origin differs from the Host header. If a reverse proxy rewrites Host, make it pass the header on, with its port. Otherwise, ${remedy}`
      : `the page has another origin than the handler. To allow it, ${remedy}`,
  );
}

/** Returns false if a page of another origin has made the request. */
export function isOwnOrigin({ headers, url }: Request): boolean {
  const origin = headers.get('origin');
  // A page cannot set this header, and it stays correct behind a proxy that rewrites the host. Browsers send it only to
  // HTTPS sites and to localhost.
  const site = headers.get('sec-fetch-site');
  return site === null
    ? origin === null || [headers.get('host'), new URL(url).host].includes(origin.replace(/^https?:\/\//, ''))
    : site === 'same-origin' || site === 'none';
}

/** Returns the response to a browser that asks whether a page of an allowed origin may make a request. */
export function preflightResponse({ headers }: Request): Response {
  return new Response(null, {
    status: 204,
    headers: {
      'access-control-allow-methods': 'GET, HEAD, POST',
      'access-control-allow-headers': headers.get('access-control-request-headers') ?? '',
      'access-control-max-age': '600',
    },
  });
}
