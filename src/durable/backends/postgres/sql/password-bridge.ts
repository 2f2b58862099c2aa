import { BroadcastChannel } from 'node:worker_threads';
import { freshId } from '../../../../../actors/platform/real-time.ts';
import { messageOf } from '../../../../../actors/platform/thread-errors.ts';

// Lets the thread of a member call the application's password function. No node carries these messages, so they appear
// in no trace.

type Response = { readonly id: number; readonly password?: string; readonly error?: string };

/** Answers requests for the password, without keeping the process alive. */
export function servePassword(password: () => string | Promise<string>): { channel: string; close(): void } {
  const channel = `synod password ${freshId()}`;
  const port = new BroadcastChannel(channel).unref();
  let isClosed = false;
  port.onmessage = async (event) => {
    const id = (event as { readonly data: number }).data;
    const response: Response = await Promise.resolve()
      .then(password)
      .then(
        (value) => ({ id, password: String(value) }),
        (error: unknown) => ({ id, error: messageOf(error) }),
      );
    if (!isClosed) port.postMessage(response);
  };
  return {
    channel,
    close() {
      isClosed = true;
      port.close();
    },
  };
}

/** Returns a function that requests the password through a channel of {@link servePassword}. */
export function passwordFrom(channel: string): () => Promise<string> {
  const port = new BroadcastChannel(channel).unref();
  const pending = new Map<number, (response: Response) => void>();
  let lastId = 0;
  port.onmessage = (event) => {
    const response = (event as { readonly data: Response }).data;
    pending.get(response.id)?.(response);
    pending.delete(response.id);
  };
  return () =>
    new Promise((resolve, reject) => {
      pending.set(++lastId, ({ password, error }) =>
        password === undefined
          ? reject(new Error(`the password function has thrown: ${error}`))
          : resolve(password),
      );
      port.postMessage(lastId);
    });
}
