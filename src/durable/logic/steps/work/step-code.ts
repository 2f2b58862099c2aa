import type { AnyActorScope } from 'xstate';
import { parentOf } from '../../../../../actors/xstate/actors.ts';
import { isLimited } from '../../../messages/limiter-messages.ts';
import { gates } from '../../gated-machine.ts';
import { type AttemptCode, describeError } from '../../retry/attempt.ts';
import { attemptOf } from '../../retry/attempt-number.ts';
import { PlainHost } from '../../retry/plain-host.ts';
import { resolveIn, scope } from '../../scope.ts';
import { MissingServiceError } from '../../services.ts';
import type { Call } from '../call.ts';
import type { Environment } from '../execution.ts';
import type { StepsHost } from '../host.ts';
import type { CodeRequest } from '../requests.ts';
import type { StepContext } from '../types.ts';

export interface StepCode extends AttemptCode {
  /** Returns true if the due attempt must wait. The run then passes the code again later. */
  holds(): boolean;
}

interface StepCodeOptions extends Pick<StepCode, 'holds'> {
  readonly actorScope: AnyActorScope;
  readonly host: StepsHost;
  readonly environment: Environment;
  idempotencyKey(): string;
}

/** The limits of steps under plain XState, by their function and name. */
const plainHosts = new WeakMap<object, Map<string, PlainHost>>();

function plainHostOf(identity: object, limitName: string): PlainHost {
  const hosts = plainHosts.get(identity) ?? new Map<string, PlainHost>();
  plainHosts.set(identity, hosts);
  const host = hosts.get(limitName) ?? new PlainHost();
  hosts.set(limitName, host);
  return host;
}

/** Returns the code and the limits for the attempts of a `step`. */
export function codeOf(
  { step, request, context }: Call<CodeRequest>,
  { actorScope, host, environment, idempotencyKey, holds }: StepCodeOptions,
): StepCode {
  const { name, id } = step;
  const { definition, input, copy } = environment;
  const gate = gates.get(actorScope.system);
  const { policy } = request;
  const { key, priority } = policy;
  const { steps = {} } = definition;
  const run = Object.hasOwn(steps, name) ? steps[name]! : request.run;
  const isInline = policy.queue === undefined && isLimited(policy);
  const limitName = policy.limitName ?? (isInline ? `${host.nameOf(actorScope.self)}.${name}` : '');
  return {
    name,
    holds,
    isJob: definition.job !== undefined && parentOf(actorScope.self) === undefined,
    host: gate?.attempts ?? plainHostOf(definition.identity, limitName),
    create({ self, signal, emit, inTrace }) {
      const argument: StepContext = {
        get idempotencyKey() {
          return idempotencyKey();
        },
        signal,
        attempt: attemptOf(self),
        // Without event streams, only the function's own actor has listeners.
        emit: gate === undefined ? actorScope.emit : emit,
        id,
        get input() {
          return copy(input);
        },
      };
      // Only the user's code gets the context of the call. The executor would pass it on to other actors.
      const inStep = { ...scope.getStore(), part: 'step' } as const;
      const rethrow = (thrown: unknown): never => {
        const error = environment.services.explain(thrown, inStep);
        if (error instanceof MissingServiceError) inStep.failActor?.(error);
        throw error;
      };
      const call = (): unknown => {
        try {
          return resolveIn(inStep, () => run(argument)).catch(rethrow);
        } catch (error) {
          return rethrow(error);
        }
      };
      return context!.runInAsyncScope(() => (inTrace === undefined ? call() : inTrace(call)));
    },
    policy: {
      ...policy,
      limitName,
      key: key && (() => key({ input })),
      priority: typeof priority === 'function' ? () => priority({ input }) : priority,
      retryIf: (error, attempt) =>
        describeError(error).code !== 'SYNOD_BAD_STEP' && policy.retryIf(error, attempt),
    },
    toStored: {
      output: (output) => copy(output, `the result of step '${name}'`, true),
      error: (error) => host.copyThrown(error),
    },
  };
}
