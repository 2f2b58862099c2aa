import type { CallPromise } from '../call-promise.ts';
import type { CalleeRequest, CodeRequest, MessageRequest, ReceiveRequest, Request } from './requests.ts';
import type { CallContext } from './scope.ts';
import type { Result } from './step-log.ts';
import type { StepName } from './types.ts';
import type { Fingerprint } from './work/namesakes.ts';

/** A step that the function has asked for. */
export interface Call<Asked extends Request = Request> {
  readonly key: string;
  readonly step: StepName;
  readonly request: Asked;
  /** How many results the function had received before the call. */
  readonly turn: number;
  /** Whether the result was already stored at the time of the call. */
  readonly isReplayed: boolean;
  /** The message as it was at the time of the call, and the async context for the code of a step. */
  readonly message: unknown;
  readonly context: CallContext | undefined;
  readonly fingerprint: Fingerprint | undefined;
  /** Set if the call may belong to a cleanup: the name of the failed call that has led to it. See `Cleanups`. */
  readonly cleansUpAfter: string | undefined;
  readonly promise: CallPromise;
  settle(result: Result): void;
}

/** Returns whether a call runs to its end in spite of a cancellation. */
export function isProtected({ request, cleansUpAfter }: Call): boolean {
  return request.options?.cancellable === false || cleansUpAfter !== undefined;
}

export function isAdded({ request }: Call): boolean {
  return request.options?.added === true;
}

export function runsCode(call: Call): call is Call<CodeRequest> {
  return call.request.kind === 'step';
}

export function receivesEvent(call: Call): call is Call<ReceiveRequest> {
  return call.request.kind === 'receive';
}

export function startsCallee(call: Call): call is Call<CalleeRequest> {
  return call.request.kind === 'call';
}

export function sendsMessage(call: Call): call is Call<MessageRequest> {
  return 'effect' in call.request;
}

/** Returns whether a call runs code or involves another actor, and is aborted when the function returns. */
export function hasEffect({ request: { kind } }: Call): boolean {
  return kind === 'step' || kind === 'call' || kind === 'request';
}

export function needsChild({ request }: Call): boolean {
  return request.kind === 'step' || 'input' in request;
}
