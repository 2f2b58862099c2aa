/* Responses with server-sent events. */
import { setMaxListeners } from 'node:events';
import { type Failure, HEARTBEAT_MS } from '../protocol.ts';
import type { Settings } from './options.ts';

/** A large message is split, so that a slow reader's progress is visible. */
const CHUNK_BYTES = 64 * 1024;

const HEADERS = {
  'content-type': 'text/event-stream',
  // Compression and the buffers of nginx would delay the messages.
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
};

const HEARTBEAT = ':\n\n';

export interface Message {
  readonly event?: string | undefined;
  readonly id?: string | undefined;
  /** JSON, which several streams may share. */
  readonly data: Buffer;
}

export function dataOf(json: unknown): Buffer {
  return Buffer.from(JSON.stringify(json));
}

export const END: Message = { event: 'end', data: dataOf({}) };

export function positionAt(id: string): Message {
  return { event: 'position', id, data: dataOf({}) };
}

export function failureMessageOf(failure: Failure): Message {
  return { event: 'failure', data: dataOf(failure) };
}

/** Returns the controller that ends a stream. It aborts when the client disconnects. */
export function stopperOf({ signal }: Request): AbortController {
  const stopper = new AbortController();
  // Each subscription of a multiplexed stream listens.
  setMaxListeners(Number.POSITIVE_INFINITY, stopper.signal);
  if (signal.aborted) stopper.abort();
  signal.addEventListener('abort', () => stopper.abort(), { signal: stopper.signal });
  return stopper;
}

/**
 * Returns a response that streams messages as fast as the client reads them.
 * @param messages Must not throw, and must end soon after `stopper` has aborted.
 */
export function streamResponse(
  messages: AsyncIterable<Message>,
  stopper: AbortController,
  { streamMs, stallMs }: Settings,
): Response {
  const stop = (): void => stopper.abort();
  const deadline = setTimeout(stop, stopper.signal.aborted ? 0 : streamMs);
  stopper.signal.addEventListener('abort', () => clearTimeout(deadline));
  const chunks = chunksOf(messages);
  /** The heartbeat while the stream waits for a message, and otherwise the time limit of the reader. */
  let timer: NodeJS.Timeout | undefined;
  let isCancelled = false;
  function watchReader(controller: ReadableStreamDefaultController<Uint8Array>): void {
    timer = setTimeout(() => {
      stop();
      controller.error(new Error(`the client has read nothing for ${stallMs} ms`));
    }, stallMs).unref();
  }
  const body = new ReadableStream<Uint8Array>(
    {
      start: watchReader,
      async pull(controller) {
        clearTimeout(timer);
        timer = setInterval(() => {
          if (controller.desiredSize === 0) controller.enqueue(Buffer.from(HEARTBEAT));
        }, HEARTBEAT_MS);
        const { done, value } = await chunks.next();
        clearInterval(timer);
        if (isCancelled) return;
        if (done) {
          stop();
          return controller.close();
        }
        watchReader(controller);
        controller.enqueue(value);
      },
      cancel() {
        isCancelled = true;
        clearTimeout(timer);
        stop();
      },
    },
    // The next message is computed only when the client has room for it.
    { highWaterMark: 0 },
  );
  return new Response(body, { headers: HEADERS });
}

/** Copies one chunk at a time, so that a stalled reader does not hold its own copy of a message. */
async function* chunksOf(messages: AsyncIterable<Message>): AsyncGenerator<Uint8Array, void> {
  for await (const { event, id, data } of messages) {
    const fields = `${event === undefined ? '' : `event: ${event}\n`}${id === undefined ? '' : `id: ${id}\n`}data: `;
    for (let start = -fields.length; start < data.length; start += CHUNK_BYTES) {
      const end = start + CHUNK_BYTES;
      yield Buffer.concat([
        Buffer.from(start < 0 ? fields : ''),
        data.subarray(Math.max(start, 0), end),
        Buffer.from(end < data.length ? '' : '\n\n'),
      ]);
    }
  }
}
