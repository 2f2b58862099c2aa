import { isSynodError } from '../../../../actors/support/errors.ts';

/** Timeout for a call that is allowed to fail. */
export const ATTEMPT_TIMEOUT_MS = 2000;

/** Resolves with the result of the call, or with undefined if the call rejects with a Synod error. */
export function unlessFailed<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return call.catch((error: unknown) => {
    if (!isSynodError(error)) throw error;
    return undefined;
  });
}

export async function succeeds(call: Promise<unknown>): Promise<boolean> {
  return (await unlessFailed(call.then(() => true))) === true;
}

export async function keysOf(entries: AsyncIterable<readonly [string, unknown]>): Promise<string[]> {
  const keys: string[] = [];
  for await (const [key] of entries) keys.push(key);
  return keys;
}
