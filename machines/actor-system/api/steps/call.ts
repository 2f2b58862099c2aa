import type { Request } from './requests.ts';
import type { CallContext } from './scope.ts';
import type { Result } from './step-log.ts';
import type { StepName } from './types.ts';

/** A step that the function has asked for. */
export interface Call {
  readonly key: string;
  readonly step: StepName;
  readonly request: Request;
  /** How many results the function had received before the call. */
  readonly turn: number;
  /** Whether the result was already stored at the time of the call. */
  readonly isReplayed: boolean;
  /** The message as it was at the time of the call, and the async context for the code of a step. */
  readonly message: unknown;
  readonly context: CallContext | undefined;
  settle(result: Result): void;
}

/** Returns whether a call runs to its end in spite of a cancellation. */
export function isProtected({ request }: Call): boolean {
  return request.options?.cancellable === false;
}
