import type { EventObject } from 'xstate';
import { toPublicJson } from '../json.ts';
import { isTemporary, randomKey } from '../protocol.ts';
import { backoffMs, type Endpoint, parse, unexpected } from './endpoint.ts';
import { badOption, ConnectedActorError, givenUp } from './errors.ts';
import type { CallOptions } from './types.ts';

const CALL_MS = 120_000;
/** Longer timers fire immediately. */
const TIMER_MS_MAX = 2 ** 31 - 1;
/** These have the status of a temporary failure, but a repetition would get the same response. */
const FINAL_CODES = ['SYNOD_INTERNAL', 'SYNOD_RESULT_FORGOTTEN'];
const JSON_TYPE = 'application/json';

/** Sends the events of one client to one actor, in order, and repeats each under one idempotency key. */
export class Calls {
  readonly #endpoint: Endpoint;
  /** Resolves when all calls to `send` so far have ended. */
  #sent: Promise<unknown> = Promise.resolve();

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  async make(
    route: 'send' | 'request' | 'cancel',
    event: EventObject,
    options: CallOptions = {},
  ): Promise<unknown> {
    const { idempotencyKey = randomKey(), timeoutMs = CALL_MS } = options;
    this.#endpoint.assertReachable();
    if (typeof idempotencyKey !== 'string' || /^ | $|[\p{Cc}\p{Cs}]/u.test(idempotencyKey))
      throw badOption('idempotencyKey', 'a string without control characters and surrounding spaces');
    if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0))
      throw badOption('timeoutMs', 'a number of milliseconds');
    const body = JSON.stringify(toPublicJson(event, (expected) => badOption('event', expected)));
    // The characters of a header are bytes.
    const key = String.fromCharCode(...new TextEncoder().encode(idempotencyKey));
    const init = { body, headers: { accept: JSON_TYPE, 'content-type': JSON_TYPE, 'idempotency-key': key } };
    const earlier = this.#sent;
    const result = repeat(earlier, timeoutMs, options.signal, async (signal) => {
      let text = '';
      for await (const part of this.#endpoint.exchange(`${this.#endpoint.path}/${route}`, init, signal))
        text += part;
      const { reply, ...others } = Object(parse(text));
      if (Object.keys(others).length > 0) throw unexpected('is not the result of a call');
      return reply;
    });
    // The reply to a request may depend on a later event, which therefore cannot wait for it.
    if (route !== 'request') this.#sent = earlier.then(() => result).catch(() => {});
    return result;
  }
}

/** Waits for `earlier`, and then makes attempts until one has a final outcome. */
async function repeat(
  earlier: Promise<unknown>,
  timeoutMs: number,
  given: AbortSignal | undefined,
  attempt: (signal: AbortSignal) => Promise<unknown>,
): Promise<unknown> {
  const stopper = new AbortController();
  const { signal } = stopper;
  const stop = (): void => stopper.abort();
  const timer = setTimeout(stop, Math.min(timeoutMs, TIMER_MS_MAX));
  let cause: ConnectedActorError | undefined;
  given?.addEventListener('abort', stop);
  try {
    if (given?.aborted) throw givenUp(given);
    await Promise.race([earlier, new Promise((resolve) => signal.addEventListener('abort', resolve))]);
    for (let failures = 0; !signal.aborted; await pause(failures++, signal)) {
      try {
        return await attempt(signal);
      } catch (thrown) {
        const error = thrown as ConnectedActorError;
        if (!isTemporary(error) || FINAL_CODES.includes(error.code)) throw error;
        if (!signal.aborted) cause = error;
      }
    }
    if (given?.aborted) throw givenUp(given);
    const message = `the call has no response after ${timeoutMs} ms, and may still take effect. Read the snapshot`;
    throw new ConnectedActorError('SYNOD_TIMEOUT', message, { cause });
  } finally {
    clearTimeout(timer);
    given?.removeEventListener('abort', stop);
  }
}

/** Waits before the next attempt, for longer after each failure. Resolves early if the signal is aborted. */
function pause(failures: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, signal.aborted ? 0 : backoffMs(failures));
    signal.addEventListener('abort', end);
  });
}
