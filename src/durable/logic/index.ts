/**
 * The API for modules that define machines and durable functions. Use it to declare steps and retries, to
 * address other actors and to reply to requests.
 *
 * @module
 */

export type { Codec, Codecs } from '../data/codec/data-codec.ts';
export type { Attributes } from '../executor/module/attributes.ts';
export type { Queues } from '../executor/module/declared-queues.ts';
export type { Migrate } from '../executor/module/machines-module.ts';
export type { Schemas } from '../executor/module/schemas.ts';
export type { QueueLimits } from '../messages/queues.ts';
export { fromMachine } from '../programs/from-machine.ts';
export { CancelledError, type StepOutcome } from './actor-errors.ts';
export { actorOf, referenceOf, type StartActorOptions, startActor } from './addressing.ts';
export { type CronDelay, type CronOptions, cron } from './cron.ts';
export { idempotencyKey } from './gated-machine.ts';
export type { Implementations, Provide, ProvideContext, Provided } from './provide.ts';
export type { RemoteActor } from './remote-actor.ts';
export { fromOutput, fromRequest, type OutputLogic, type RequestLogic } from './remote-invocation.ts';
export { type Reply, type ReplyOf, reply, replyWithError } from './responses.ts';
export { attemptOf } from './retry/attempt-number.ts';
export type { RetryOptions } from './retry/policy.ts';
export {
  type RetryActorLogic,
  type RetryProgress,
  type RetrySnapshot,
  withRetry,
} from './retry/with-retry.ts';
export { type CurrentActor, currentActor } from './scope.ts';
export type { AsyncServices } from './services.ts';
export { type FromJobOptions, fromJob, type Job } from './steps/from-job.ts';
export { fromSteps } from './steps/from-steps.ts';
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
} from './steps/types.ts';
export { watch } from './watch.ts';
