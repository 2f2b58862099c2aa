import { GivenUpError } from '../../errors.ts';

/** Lets the caller follow and abort the reading of a backup. */
export interface Progress {
  readonly signal?: AbortSignal | undefined;
  /** Called with the fraction that is done, from 0 to 1. */
  readonly onProgress?: ((part: number) => void) | undefined;
}

const OUTCOMES = { backup: 'No file was written', restore: 'Nothing was restored' } as const;

/** @throws GivenUpError if the signal is aborted. */
export function throwIfAborted(signal: AbortSignal | undefined, what: keyof typeof OUTCOMES): void {
  if (signal?.aborted) throw new GivenUpError(`the ${what}`, 'its signal was aborted', OUTCOMES[what]);
}

/** Returns the progress of a phase that covers the range `from` to `to` of the whole. */
export function phaseOf({ signal, onProgress }: Progress, from: number, to: number): Progress {
  return { signal, onProgress: (part) => onProgress?.(from + part * (to - from)) };
}
