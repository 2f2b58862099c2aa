import { types } from 'node:util';
import type { AnyActorRef, EventObject } from 'xstate';
import {
  abortSignal,
  anything,
  callback,
  checkOption,
  checkOptions,
  flag,
  optionsOf,
  type Rule,
  required,
  text,
} from '../../../../actors/support/options.ts';
import { RECEIVE } from '../../../../actors/xstate/actors.ts';
import { startActor } from '../addressing.ts';
import type { CronDelay } from '../cron.ts';
import type { Callee } from '../remote-invocation.ts';
import { AN_EVENT, reply, replyWithError } from '../responses.ts';
import { RETRY_RULES, type RetryPolicy, retryPolicy } from '../retry/policy.ts';
import { scheduleOf } from '../schedule.ts';
import { withoutTemporal } from './time/until.ts';
import type {
  CallOptions,
  CancellableOptions,
  NameOptions,
  ReceiveOptions,
  StepContext,
  StepOptions,
  Steps,
  WaitingOptions,
} from './types.ts';
import { asSent } from './work/event-keys.ts';

interface AnyRequest {
  readonly options: (WaitingOptions & CancellableOptions) | undefined;
  /** The value to send, and its name in warnings. `input` and `effect` receive a copy from the time of the call. */
  readonly message?: { readonly subject: string; readonly value: unknown };
  /** Distinguishes the call from others with its name: its code, or else its target and the type of its event. */
  readonly content?: unknown;
  /** When a wait ends by itself. */
  readonly until?: number | Date | CronDelay | undefined;
}

/** Runs code in attempts. */
export interface CodeRequest extends AnyRequest {
  readonly kind: 'step';
  readonly run: (context: StepContext) => unknown;
  readonly policy: RetryPolicy;
}

interface SleepRequest extends AnyRequest {
  readonly kind: 'sleep';
}

/** Waits for an event that has one of the types, and satisfies the condition. */
export interface ReceiveRequest extends AnyRequest {
  readonly kind: 'receive';
  readonly types: readonly string[];
  readonly accepts: (event: EventObject) => boolean;
}

export interface MessageRequest extends AnyRequest {
  readonly kind: 'send' | 'start' | 'reply';
  /** Sends the message as part of the actor's macrostep, and returns the result. */
  readonly effect: (self: AnyActorRef, message: unknown) => unknown;
}

/** Waits for an existing actor, with a child that gets this input. */
interface ActorRequest extends AnyRequest {
  readonly kind: 'request' | 'output';
  readonly input: (message: unknown) => object;
}

/** Starts an actor and waits for it. `uniqueId` returns an id for that actor. */
export interface CalleeRequest extends AnyRequest {
  readonly kind: 'call';
  readonly input: (message: unknown, uniqueId: () => string) => Callee;
}

/** What a function asks for. */
export type Request =
  CodeRequest | SleepRequest | ReceiveRequest | MessageRequest | ActorRequest | CalleeRequest;

export type Methods = Omit<Steps, 'input' | 'services' | 'setState' | 'self' | 'signal' | 'actorOf'>;

const ID: Rule = {
  expected: 'a string or a finite number',
  accepts: (value) => typeof value === 'string' || Number.isFinite(value),
};
const WAITING_RULES = { id: ID, added: flag, signal: abortSignal };
const NAME_OPTIONS = optionsOf<NameOptions & CancellableOptions>({ id: ID, added: flag, cancellable: flag });
const PATCHED_OPTIONS = optionsOf({ id: ID });
const WAITING_OPTIONS = optionsOf<WaitingOptions & CancellableOptions>({
  ...WAITING_RULES,
  cancellable: flag,
});
/** The options that a step shares with a job. */
export const STEP_RULES: Readonly<Record<Exclude<keyof StepOptions, 'added' | 'signal'>, Rule>> = {
  ...RETRY_RULES,
  id: ID,
  cancellable: flag,
  key: {
    expected: `${ID.expected}, or a function`,
    accepts: (key) => typeof key === 'function' || ID.accepts(key),
  },
};
const STEP_OPTIONS = optionsOf<StepOptions>({ ...STEP_RULES, ...WAITING_RULES });
const CALL_OPTIONS = optionsOf<CallOptions>({
  ...WAITING_RULES,
  id: text,
  input: anything,
  keepExisting: flag,
  cancellable: flag,
});
const RECEIVE_OPTIONS = required(
  optionsOf<ReceiveOptions<string, unknown>>({
    ...WAITING_RULES,
    type: required({
      expected: 'the type of an event, or an array of types',
      accepts: (value) =>
        [value].flat().length > 0 && [value].flat().every((type) => typeof type === 'string'),
    }),
    where: callback,
    // A deadline may have passed.
    timeoutMs: {
      expected: 'a number of milliseconds',
      accepts: (value) => typeof value === 'number' && !Number.isNaN(value),
    },
  }),
);
const CODE = required(callback);
const UNTIL = required({
  expected:
    'a number of milliseconds, a Date, a Temporal.Duration, Instant or ZonedDateTime, or the result of `cron`',
  accepts: (value) =>
    typeof value === 'number' || types.isDate(value)
      ? !Number.isNaN(Number(value))
      : scheduleOf(value) !== undefined,
});
const TO = required({
  expected: 'a reference to an actor, such as the result of `actorOf` or `start`',
  accepts: (value) => typeof value === 'object' && value !== null && RECEIVE in value,
});
const VERDICT: Rule = { expected: 'a boolean, and no promise', accepts: (value) => !types.isPromise(value) };
/** A name is a state value, and part of the id of a child. */
export const NAME: Rule = required({
  expected: "a string of 1 to 200 characters other than '__proto__'",
  accepts: (value) =>
    typeof value === 'string' && value !== '' && value.length <= 200 && value !== '__proto__',
});
const DEFAULT_POLICY = retryPolicy(undefined);

/** Returns the methods of `Steps`. Each validates its arguments, and passes its request to `ask`. */
export function methodsFor(
  ask: (name: string, request: Request) => Promise<unknown>,
  answer: Steps['patched'],
): Methods {
  const replying =
    (respond: typeof reply) => (name: string, event: EventObject, value: unknown, options?: object) => {
      checkOption(NAME, name, 'name');
      checkOption(AN_EVENT, event, 'request');
      checkOptions(NAME_OPTIONS, options);
      // The function may reuse the event, which holds the address of the caller.
      const request = { ...event };
      const effect: MessageRequest['effect'] = (_, copy) => respond(request, copy);
      return ask(name, { kind: 'reply', options, message: { subject: 'reply', value }, effect });
    };
  const methods: {
    readonly [Name in keyof Methods]: (...values: Parameters<Methods[Name]>) => unknown;
  } = {
    patched(name, options) {
      checkOption(NAME, name, 'name');
      checkOptions(PATCHED_OPTIONS, options);
      return answer(name, options);
    },
    step(name, run, options) {
      checkOption(NAME, name, 'name');
      checkOption(CODE, run, 'code');
      checkOptions(STEP_OPTIONS, options);
      return ask(name, { kind: 'step', options, run, content: run, policy: policyOf(options) });
    },
    sleep(name, given, options) {
      checkOption(NAME, name, 'name');
      const until = withoutTemporal(given);
      checkOption(UNTIL, until, 'until');
      checkOptions(WAITING_OPTIONS, options);
      return ask(name, { kind: 'sleep', options, until });
    },
    receive(name, options) {
      checkOption(NAME, name, 'name');
      checkOptions(RECEIVE_OPTIONS, options);
      const { type, where = () => true, timeoutMs } = options;
      const accepts = (event: EventObject): boolean => {
        const verdict: unknown = where(asSent(event));
        checkOption(VERDICT, verdict, 'the result of where');
        return Boolean(verdict);
      };
      return ask(name, {
        kind: 'receive',
        options,
        until: timeoutMs,
        types: [type].flat(),
        content: type,
        accepts,
      });
    },
    send(name, to, event, options) {
      checkOption(NAME, name, 'name');
      checkOption(TO, to, 'to');
      checkOption(AN_EVENT, event, 'event');
      checkOptions(NAME_OPTIONS, options);
      const effect: MessageRequest['effect'] = (_, copy) => to.send(copy as typeof event);
      return ask(name, {
        kind: 'send',
        options,
        content: [to.machine, to.id, event.type],
        message: { subject: 'event', value: event },
        effect,
      });
    },
    start(name, machine, options) {
      checkOption(NAME, name, 'name');
      // The `id` is that of the new actor. `startActor` checks it, so that a mistake rejects the step.
      const { added, cancellable, input, ...others } = options ?? {};
      checkOption(flag, added, 'added');
      checkOption(flag, cancellable, 'cancellable');
      return ask(name, {
        kind: 'start',
        content: machine,
        options: { added, cancellable },
        message: { subject: 'input', value: input },
        effect: (self, copy) => startActor(self, machine, { ...others, input: copy }),
      });
    },
    call(name, machine, options) {
      checkOption(NAME, name, 'name');
      checkOptions(CALL_OPTIONS, options);
      const input: CalleeRequest['input'] = (copy, uniqueId) => ({
        machine,
        id: options?.id ?? uniqueId(),
        input: copy,
        keepExisting: options?.id === undefined || options.keepExisting,
      });
      return ask(name, {
        kind: 'call',
        options,
        content: machine,
        message: { subject: 'input', value: options?.input },
        input,
      });
    },
    request(name, to, event, options) {
      checkOption(NAME, name, 'name');
      checkOption(AN_EVENT, event, 'event');
      checkOptions(WAITING_OPTIONS, options);
      const input: ActorRequest['input'] = (copy) => ({ to, event: copy });
      return ask(name, {
        kind: 'request',
        options,
        content: [to?.machine, to?.id, event.type],
        message: { subject: 'event', value: event },
        input,
      });
    },
    output(name, to, options) {
      checkOption(NAME, name, 'name');
      checkOptions(WAITING_OPTIONS, options);
      return ask(name, { kind: 'output', options, content: [to?.machine, to?.id], input: () => ({ to }) });
    },
    reply: replying(reply),
    replyWithError: replying(replyWithError),
  };
  return methods as Methods;
}

export function policyOf(options: StepOptions | undefined): RetryPolicy {
  if (options === undefined) return DEFAULT_POLICY;
  const { id, added, signal, cancellable, key, ...retry } = options;
  return retryPolicy({ ...retry, key: key === undefined || typeof key === 'function' ? key : () => key });
}
