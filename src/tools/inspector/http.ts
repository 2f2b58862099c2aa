import type { ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { inert } from '../../../actors/support/inert.ts';
import { PRIVATE_HEADERS } from '../../durable/web/requests.ts';

/**
 * These headers stop the page from loading anything but its own files, and from being framed by other pages.
 */
export const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; connect-src 'self'; img-src 'self' data:; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
  'x-frame-options': 'DENY',
  'referrer-policy': 'no-referrer',
  ...PRIVATE_HEADERS,
} as const;

type Replacer = (key: string, value: unknown) => unknown;

/** Formats a value as one line of JSON that cannot control the terminal in which it is printed. */
export function jsonLine(value: unknown, replacer?: Replacer): string {
  return `${inert(JSON.stringify(value, replacer))}\n`;
}

/** A response, for a server of `node:http` or for a handler that returns a `Response`. */
export interface HttpReply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | AsyncGenerator<string>;
}

export function jsonReply(value: unknown, replacer?: Replacer): HttpReply {
  return {
    status: 200,
    headers: { ...HEADERS, 'content-type': 'application/json' },
    body: jsonLine(value, replacer),
  };
}

export async function sendReply(
  response: ServerResponse,
  { status, headers, body }: HttpReply,
): Promise<void> {
  response.writeHead(status, headers);
  if (typeof body === 'string') response.end(body);
  else await pipeline(body, response);
}

/** Returns a signal that is aborted when the response ends or the client disconnects. */
export function signalOf(response: ServerResponse): AbortSignal {
  const closed = new AbortController();
  response.once('close', () => closed.abort());
  return closed.signal;
}
