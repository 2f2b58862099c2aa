import type { AnyActorRef } from 'xstate';
import { assign, fromPromise, sendTo, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import type { Payload } from './payload.ts';

/** A reference to another actor, carried in an event. */
export interface Recipient {
  send(event: { readonly type: 'note'; readonly id: string }): unknown;
}

/** Every event has a unique id, which the actor appends to its log. */
export type RecorderEvent = { readonly id: string } & (
  | { readonly type: 'note' | 'count' }
  | { readonly type: 'store'; readonly payload: Payload }
  // Both events send a note to another actor: `relay` uses `sendTo`, and `forward` calls `send` in an action.
  | { readonly type: 'relay' | 'forward'; readonly to: Recipient }
  // If `isFlaky` is true, the transition for the timer or the promise result throws on its first attempt.
  | { readonly type: 'arm' | 'charge'; readonly ms: number; readonly isFlaky: boolean }
  | { readonly type: 'throwInAssign' | 'throwInAction' }
  | { readonly type: 'finish' }
  // The machine has no transition for this event.
  | { readonly type: 'ignore' }
);

type SlowEvent = Extract<RecorderEvent, { readonly ms: number }>;

export interface RecorderInput {
  /** Identifies the workload run to the {@link Environment}. */
  readonly run: string;
  /** The id of the `start` call, which distinguishes successive actors with the same id. */
  readonly incarnation: string;
}

export interface RecorderContext extends RecorderInput {
  readonly log: readonly string[];
  readonly payload?: Payload;
  /** The events that started the latest timer and the latest promise. */
  readonly timer?: SlowEvent;
  readonly charge?: SlowEvent;
}

/**
 * A side effect of an actor: either the action of a log entry, or a run of the promise that the entry
 * invoked.
 */
export interface SideEffect {
  readonly kind: 'action' | 'invocation';
  readonly incarnation: string;
  readonly entry: string;
  /** The idempotency key of an invocation. */
  readonly key?: string;
}

/** The world outside the actor system, which survives all crashes. */
export interface Environment {
  record(run: string, effect: SideEffect): void;
  wait(run: string, ms: number): Promise<void>;
  /** Returns true the first time it is called for an entry. */
  isFirstAttempt(run: string, entry: string): boolean;
  idempotencyKey(self: AnyActorRef): string;
}

/** The delays available to `arm`. They are constants because a computed delay would make `charge` impure. */
export const DELAYS_MS = [5, 60, 300] as const;

/** The id of the invoked promise. */
export const CHARGE = 'charge';

/**
 * These functions name the log entries that an event causes: its note, its timer expiry and its promise
 * result.
 */
export const noteOf = (id: string): string => `${id}:note`;
export const timerOf = (id: string): string => `${id}:timer`;
export const resultOf = (id: string): string => `${id}:result`;

/** Returns the id of the event that caused a log entry. */
export function originOf(entry: string): string {
  return entry.split(':', 1)[0]!;
}

export function isThrowing({ type }: RecorderEvent): boolean {
  return type === 'throwInAssign' || type === 'throwInAction';
}

/**
 * Returns whether an event has no side effects. An executor may process such an event before it is stored.
 */
export function isPure(event: RecorderEvent | undefined): boolean {
  return event?.type === 'count' || event?.type === 'charge';
}

/** Parses the message of an error that the machine threw deliberately. */
export function parseThrown(message: string): { incarnation: string; entry: string } | undefined {
  const [, incarnation, entry] = /planned failure of (\S+) at ([\w.:-]*\w)/.exec(message) ?? [];
  return incarnation === undefined || entry === undefined ? undefined : { incarnation, entry };
}

function fail({ incarnation }: RecorderContext, entry: string): never {
  throw new Error(`planned failure of ${incarnation} at ${entry}`);
}

/**
 * Creates the machine used by the workload. The machine logs every processed event in its context, so each
 * snapshot shows its position in the actor's history, and the history can be replayed with `createActor`.
 */
export function createRecorder(
  environment: Environment,
): Statechart<RecorderContext, RecorderEvent, RecorderInput> {
  const logWith = (context: RecorderContext, { isFlaky }: SlowEvent, entry: string): readonly string[] => {
    if (isFlaky && environment.isFirstAttempt(context.run, entry)) fail(context, entry);
    return [...context.log, entry];
  };
  const [short, medium, long] = DELAYS_MS;
  const arm = ['append', 'setTimer', 'record'] as const;
  const ring = { target: 'idle', actions: ['appendTimer', 'record'] } as const;
  return setup({
    types: {} as { context: RecorderContext; events: RecorderEvent; input: RecorderInput },
    actions: {
      append: assign({ log: ({ context, event }) => [...context.log, event.id] }),
      setTimer: assign({ timer: ({ event }) => event as SlowEvent }),
      appendTimer: assign({
        log: ({ context }) => logWith(context, context.timer!, timerOf(context.timer!.id)),
      }),
      record: ({ context: { run, incarnation, log } }) =>
        environment.record(run, { kind: 'action', incarnation, entry: log.at(-1)! }),
    },
    actors: {
      charge: fromPromise<void, RecorderInput & SlowEvent>(
        ({ input: { run, incarnation, id, ms }, self }) => {
          const key = environment.idempotencyKey(self);
          environment.record(run, { kind: 'invocation', incarnation, entry: id, key });
          return environment.wait(run, ms);
        },
      ),
    },
  }).createMachine({
    id: 'recorder',
    context: ({ input }) => ({ ...input, log: [] }),
    initial: 'open',
    output: ({ context }) => context.incarnation,
    states: {
      open: {
        type: 'parallel',
        on: {
          note: { actions: ['append', 'record'] },
          count: { actions: 'append' },
          store: { actions: ['append', assign({ payload: ({ event }) => event.payload }), 'record'] },
          relay: {
            actions: [
              'append',
              sendTo(
                ({ event }) => event.to as AnyActorRef,
                ({ event }) => ({ type: 'note', id: noteOf(event.id) }),
              ),
              'record',
            ],
          },
          forward: {
            actions: [
              'append',
              ({ event }) => event.to.send({ type: 'note', id: noteOf(event.id) }),
              'record',
            ],
          },
          // These transitions handle the event if its region is busy.
          arm: { actions: ['append', 'record'] },
          charge: { actions: 'append' },
          throwInAssign: { actions: ['append', assign(({ context, event }) => fail(context, event.id))] },
          throwInAction: { actions: ['append', 'record', ({ context, event }) => fail(context, event.id)] },
          finish: { target: 'finished', actions: ['append', 'record'] },
        },
        states: {
          timer: {
            initial: 'idle',
            states: {
              idle: {
                on: {
                  arm: [
                    { guard: ({ event }) => event.ms === short, target: 'short', actions: arm },
                    { guard: ({ event }) => event.ms === medium, target: 'medium', actions: arm },
                    { target: 'long', actions: arm },
                  ],
                },
              },
              short: { after: { [short]: ring } },
              medium: { after: { [medium]: ring } },
              long: { after: { [long]: ring } },
            },
          },
          charge: {
            initial: 'idle',
            states: {
              idle: {
                on: {
                  charge: {
                    target: 'busy',
                    actions: ['append', assign({ charge: ({ event }) => event })],
                  },
                },
              },
              busy: {
                invoke: {
                  id: CHARGE,
                  src: 'charge',
                  input: ({ context: { run, incarnation, charge } }) => ({ run, incarnation, ...charge! }),
                  onDone: {
                    target: 'idle',
                    actions: [
                      assign({
                        log: ({ context }) => logWith(context, context.charge!, resultOf(context.charge!.id)),
                      }),
                      'record',
                    ],
                  },
                },
              },
            },
          },
        },
      },
      finished: { type: 'final' },
    },
  });
}

export type Recorder = ReturnType<typeof createRecorder>;

/** The machine module that the workload expects. */
export interface RecorderModule {
  readonly recorder: Recorder;
}
