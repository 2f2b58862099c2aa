import type { AnyActorRef } from 'xstate';
import { assign, fromCallback, fromPromise, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import { actorOf, attemptOf, fromRequest, idempotencyKey, withRetry } from '../../../durable/logic/index.ts';

/** The prefix of every event type. The rest is the id of the task, so a history without payloads names the task. */
export const WORK = 'work.';
/** The suffixes of the log entries for the start of a ticket and for the end of a task. */
export const START = ':start';
export const END = ':end';

/**
 * The tasks that leave the state `idle` until they end. `nested` runs its promise in a child machine, and `racing`
 * has already started its promise when its first transition throws.
 */
export const SLOW_KINDS = ['delay', 'promise', 'attempts', 'nested', 'racing', 'request'] as const;

export interface Task {
  readonly id: string;
  readonly kind: (typeof SLOW_KINDS)[number] | 'note' | 'reset' | 'finish';
  readonly ms: number;
  /** Whether a bug at the end of the task makes its promise reject, instead of making the transition throw. */
  readonly rejects: boolean;
}

export interface TicketInput {
  /** Identifies the workload run to the {@link TicketEnvironment}. */
  readonly run: string;
  readonly id: string;
}

export interface TicketContext extends TicketInput {
  readonly log: readonly string[];
  readonly task?: Task;
}

export interface TicketEvent {
  readonly type: `${typeof WORK}${string}`;
  readonly task: Task;
}

/** The world outside the actor system, which survives all crashes. */
export interface TicketEnvironment {
  /** Returns whether the code that produces a log entry has a bug at the moment. */
  hasBug(entry: string): boolean;
  /** Records a run of a task's promise, and waits for as long as the task takes. */
  perform(task: Task, key: string): Promise<void>;
}

export type Ticket = Statechart<TicketContext, TicketEvent, TicketInput>;

/** Returns the log entry whose bug has caused an error. */
export function entryOfBug(error: unknown): string | undefined {
  return /planned bug at (\S+)/.exec(String((error as Partial<Error> | undefined)?.message))?.[1];
}

/**
 * Creates a machine that logs each transition, and that can fail in every kind of transition until its bug is
 * fixed.
 */
export function createTicket(environmentOf: (run: string) => TicketEnvironment): Ticket {
  const checked = (run: string, entry: string): string => {
    if (environmentOf(run).hasBug(entry)) throw new Error(`planned bug at ${entry}`);
    return entry;
  };
  const perform = async ({ run, task }: TicketContext, self: AnyActorRef): Promise<void> => {
    const attempt = attemptOf(self);
    await environmentOf(run).perform(task!, idempotencyKey(self));
    if (task!.kind === 'attempts' && attempt === 1) throw new Error('unavailable');
    if (task!.rejects) checked(run, task!.id + END);
  };
  const promise = fromPromise<void, TicketContext>(({ input, self }) => perform(input, self));
  const input = ({ context }: { readonly context: TicketContext }): TicketContext => ({
    ...context,
    log: [],
  });
  const nested = setup({
    types: {} as { context: TicketContext; input: TicketContext },
    actors: { promise },
  }).createMachine({
    context: ({ input }) => input,
    initial: 'working',
    states: {
      working: {
        invoke: {
          src: 'promise',
          input,
          onDone: { target: 'done', actions: ({ context }) => checked(context.run, context.task!.id + END) },
        },
      },
      done: { type: 'final' },
    },
  });
  const onDone = { target: 'idle', actions: 'logEnd' } as const;
  const isKind =
    (kind: Task['kind']) =>
    ({ event }: { readonly event: TicketEvent }): boolean =>
      event.task.kind === kind;
  return setup({
    types: {} as { context: TicketContext; events: TicketEvent; input: TicketInput },
    actors: {
      promise,
      nested,
      attempts: withRetry(promise, { attemptsMax: 2, backOffMs: 20 }),
      request: fromRequest(),
      saboteur: fromCallback<TicketEvent, TicketContext>(
        ({ input }) => void checked(input.run, input.task!.id),
      ),
    },
    actions: {
      log: assign({
        log: ({ context: { run, log }, event: { task } }) => [
          ...log,
          task.kind === 'racing' ? task.id : checked(run, task.id),
        ],
      }),
      begin: assign({ task: ({ event }) => event.task }),
      logEnd: assign({ log: ({ context: { run, log, task } }) => [...log, checked(run, task!.id + END)] }),
    },
    delays: { task: ({ context }) => context.task!.ms },
  }).createMachine({
    id: 'ticket',
    context: ({ input }) => ({ ...input, log: [checked(input.run, input.id + START)] }),
    initial: 'idle',
    on: {
      'work.*': [
        { guard: isKind('reset'), target: '.idle', actions: 'log' },
        { guard: isKind('finish'), target: '.finished', actions: 'log' },
        { actions: 'log' },
      ],
    },
    states: {
      idle: {
        on: {
          'work.*': SLOW_KINDS.map((kind) => ({
            guard: isKind(kind),
            target: kind,
            actions: ['log', 'begin'] as const,
          })),
        },
      },
      delay: { after: { task: onDone } },
      promise: { invoke: { src: 'promise', input, onDone } },
      attempts: { invoke: { src: 'attempts', input, onDone } },
      nested: { invoke: { src: 'nested', input, onDone } },
      racing: {
        invoke: [
          { src: 'promise', input, onDone },
          { src: 'saboteur', input },
        ],
      },
      request: {
        invoke: {
          src: 'request',
          input: ({ context: { task }, self }) => ({
            to: actorOf(self, 'teller', 'desk'),
            event: { type: 'request', id: task!.id, replyAfterMs: task!.ms },
          }),
          onDone,
        },
      },
      finished: { type: 'final' },
    },
  });
}
