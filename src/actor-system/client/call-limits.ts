import {
  abortSignal,
  checkOptions,
  milliseconds,
  optionsOf,
  type Rules,
} from '../../../actors/support/options.ts';
import type { WaitOptions } from './types.ts';

export const CALL_MS = 10_000;

export interface CallLimits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

const DEFAULT_LIMITS: CallLimits = { timeoutMs: CALL_MS };

export const WAIT_RULES: Rules<WaitOptions> = {
  timeoutMs: milliseconds(0, Number.POSITIVE_INFINITY),
  timeout: milliseconds(0, Number.POSITIVE_INFINITY),
  signal: abortSignal,
};
const WAIT_OPTIONS = optionsOf<WaitOptions>(WAIT_RULES);

/**
 * Validates the options of a call and applies the default timeout.
 * @throws BadOptionError if an option is invalid.
 */
export function limitsOf(options: WaitOptions | undefined): CallLimits {
  if (options === undefined) return DEFAULT_LIMITS;
  checkOptions(WAIT_OPTIONS, options);
  return { timeoutMs: options.timeoutMs ?? options.timeout ?? CALL_MS, signal: options.signal };
}
