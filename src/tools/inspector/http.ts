import type { IncomingMessage, ServerResponse } from 'node:http';
import { escaped, revealed } from '../../support/text.ts';
import { BadRequestError } from './api/errors.ts';

/**
 * These headers stop the page from loading anything but its own files, and from being framed by other pages.
 */
export const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; connect-src 'self'; img-src 'self' data:; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cache-control': 'no-store',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
} as const;
const BODY_BYTES_MAX = 1024 * 1024;

type Replacer = (key: string, value: unknown) => unknown;

/** Formats a value as one line of JSON that cannot control the terminal in which it is printed. */
export function jsonLine(value: unknown, replacer?: Replacer): string {
  return `${revealed(JSON.stringify(value, replacer), escaped)}\n`;
}

export function sendJson(response: ServerResponse, value: unknown, status = 200, replacer?: Replacer): void {
  const body = jsonLine(value, replacer);
  response.writeHead(status, { ...HEADERS, 'content-type': 'application/json' }).end(body);
}

/** Returns a signal that is aborted when the response ends or the client disconnects. */
export function signalOf(response: ServerResponse): AbortSignal {
  const closed = new AbortController();
  response.once('close', () => closed.abort());
  return closed.signal;
}

/** @throws BadRequestError if the body is too large or is not JSON. */
export async function bodyOf(request: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.byteLength;
    if (bytes > BODY_BYTES_MAX)
      throw new BadRequestError(413, `the request body must be at most ${BODY_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  try {
    return JSON.parse(Buffer.concat(chunks).toString());
  } catch {
    throw new BadRequestError(400, 'the request body must be JSON');
  }
}
