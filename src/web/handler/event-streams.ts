/* Responses with server-sent events, and their limits. */
import type { Json } from '../json.ts';
import { type Failure, HEARTBEAT_MS } from '../protocol.ts';
import { Refusal } from './failures.ts';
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
/** A stream that has been idle for this many heartbeats checks that its actor can be reached. */
const HEARTBEATS_PER_PROBE = 2;

/**
 * Yields the messages of a stream, and returns true if the actor has finished. The response waits for the first message,
 * so that an earlier error gets its own status. A source ends soon after its signal is aborted.
 */
export type Source = (signal: AbortSignal) => AsyncGenerator<string, boolean>;

export function messageOf(data: Json, id?: number): string {
  return `${id === undefined ? '' : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`;
}

/** The open streams of one handler. */
export class EventStreams {
  readonly #settings: Settings;
  #count = 0;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /**
   * Resolves with a response that streams the messages of a source as fast as the client reads them.
   * @param probe Rejects if the actor cannot be reached. A source waits silently through an outage, so the stream
   * then ends, and the client's next request fails or reaches another replica.
   * @throws Refusal if too many streams are open, or the source has no message in time.
   */
  async open(
    request: Request,
    source: Source,
    probe: (signal: AbortSignal) => Promise<unknown>,
    describe: (error: unknown) => Failure,
  ): Promise<Response> {
    const { streamsMax, streamMs, stallMs } = this.#settings;
    if (this.#count >= streamsMax) throw new Refusal('SYNOD_OVERLOADED');
    const stopper = new AbortController();
    const { signal } = stopper;
    const messages = source(signal);
    const stop = (): void => stopper.abort();
    let deadline = setTimeout(stop, HEARTBEAT_MS);
    this.#count += 1;
    signal.addEventListener('abort', () => {
      this.#count -= 1;
      clearTimeout(deadline);
      request.signal.removeEventListener('abort', stop);
      void messages.return(false);
    });
    request.signal.addEventListener('abort', stop);
    if (request.signal.aborted) stop();

    let first: IteratorResult<string, boolean>;
    try {
      first = await messages.next();
    } catch (error) {
      const hasTimedOut = signal.aborted;
      stop();
      throw hasTimedOut ? new Refusal('SYNOD_TIMEOUT') : error;
    }
    if (first.done) {
      stop();
      if (!first.value) throw new Refusal('SYNOD_TIMEOUT');
      // This status stops an `EventSource` from reconnecting.
      return new Response(null, { status: 204 });
    }

    clearTimeout(deadline);
    if (!signal.aborted) deadline = setTimeout(stop, streamMs);
    /** The heartbeat while the stream waits for its source, and otherwise the time limit of the reader. */
    let timer: NodeJS.Timeout | undefined;
    let unsent: Uint8Array = Buffer.from(first.value);
    let isCancelled = false;
    /** Resolves with undefined after the last message. */
    const nextMessage = async (): Promise<string | undefined> => {
      try {
        const { done, value } = await messages.next();
        if (!done) return value;
        return value ? 'event: end\ndata: {}\n\n' : undefined;
      } catch (error) {
        return signal.aborted ? undefined : `event: failure\ndata: ${JSON.stringify(describe(error))}\n\n`;
      }
    };
    const body = new ReadableStream<Uint8Array>(
      {
        start: (controller) => watchReader(controller),
        async pull(controller) {
          clearTimeout(timer);
          if (unsent.byteLength === 0) {
            let heartbeats = 0;
            timer = setInterval(() => {
              if (++heartbeats % HEARTBEATS_PER_PROBE === 0) probe(signal).catch(stop);
              if (controller.desiredSize === 0) controller.enqueue(Buffer.from(HEARTBEAT));
            }, HEARTBEAT_MS);
            const message = await nextMessage();
            clearInterval(timer);
            if (isCancelled) return;
            if (message === undefined) {
              stop();
              return controller.close();
            }
            unsent = Buffer.from(message);
          }
          watchReader(controller);
          const chunk = unsent.subarray(0, CHUNK_BYTES);
          unsent = unsent.subarray(CHUNK_BYTES);
          controller.enqueue(chunk);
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
    function watchReader(controller: ReadableStreamDefaultController<Uint8Array>): void {
      timer = setTimeout(() => {
        stop();
        controller.error(new Error(`the client has read nothing for ${stallMs} ms`));
      }, stallMs).unref();
    }
    return new Response(body, { headers: HEADERS });
  }
}
