/**
 * The API for modules that define machines and durable functions. Use it to declare steps and retries, to
 * address other actors and to reply to requests.
 *
 * @module
 */

export { CancelledError, type StepOutcome } from './api/actor-errors.ts';
export { actorOf, referenceOf, type StartActorOptions, startActor } from './api/addressing.ts';
export { type CronDelay, type CronOptions, cron } from './api/cron.ts';
export { idempotencyKey } from './api/gated-machine.ts';
export type { Implementations, Provide, ProvideContext, Provided } from './api/provide.ts';
export type { RemoteActor } from './api/remote-actor.ts';
export { fromOutput, fromRequest, type OutputLogic, type RequestLogic } from './api/remote-invocation.ts';
export { type Reply, type ReplyOf, reply, replyWithError } from './api/responses.ts';
export { attemptOf } from './api/retry/attempt-number.ts';
export type { RetryOptions } from './api/retry/policy.ts';
export {
  type RetryActorLogic,
  type RetryProgress,
  type RetrySnapshot,
  withRetry,
} from './api/retry/with-retry.ts';
export { type CurrentActor, currentActor } from './api/scope.ts';
export type { AsyncServices } from './api/services.ts';
export { type FromJobOptions, fromJob, type Job } from './api/steps/from-job.ts';
export { fromSteps } from './api/steps/from-steps.ts';
export type {
  CallOptions,
  FromStepsOptions,
  ReceiveOptions,
  StepContext,
  StepOptions,
  Steps,
  StepsContext,
  StepsImplementations,
  StepsLogic,
  StoredAnswer,
  StoredStep,
} from './api/steps/types.ts';
export { watch } from './api/watch.ts';
export { fromMachine } from './backends/from-machine.ts';
export type { Codec, Codecs } from './data/codec/data-codec.ts';
export type { Attributes } from './executor/module/attributes.ts';
export type { Queues } from './executor/module/declared-queues.ts';
export type { Migrate } from './executor/module/machines-module.ts';
export type { Schemas } from './executor/module/schemas.ts';
export type { QueueLimits } from './messages/queues.ts';
