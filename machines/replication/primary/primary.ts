import type { Address, Received } from '../../../actors/core/address.ts';
import { type Effect, type PersistedEvent, send, sendEarly } from '../../../actors/core/effects.ts';
import { setup } from '../../../actors/xstate/library.ts';
import type { Statechart } from '../../shared/statechart.ts';
import type { Leadership, ReadConfirmed } from '../replica-messages.ts';
import type { Reply } from '../sessions/client-messages.ts';
import { endOfLease } from './leases/lease-stream.ts';
import { type LeaseMessage, RENEW_MS, type WorkerOffered } from './leases/messages.ts';
import type { ProgramPing, ProgramPong, RunsElsewhere, ToProgram } from './messages.ts';
import { ProgramRun, type ProgramRunOptions } from './program-run.ts';

interface PrimaryContext {
  readonly options: ProgramRunOptions;
  /** Set while this node is the leader. */
  run: ProgramRun | undefined;
  /** The clients to notify when the program starts or stops on this node, least recently active first. */
  readonly clients: Set<Address>;
  /** The last token with which a run has waited for the node's journal. */
  lastToken: number;
}

/** Signals that the program has pending work. */
interface Wake {
  readonly type: 'wake';
}

interface Arguments {
  readonly context: PrimaryContext;
  readonly event: Received<
    | Leadership
    | Reply
    | ReadConfirmed
    | ToProgram
    | ProgramPing
    | WorkerOffered
    | LeaseMessage
    | Wake
    | PersistedEvent
  >;
}
type OnlyContext = Pick<Arguments, 'context'>;

/** Unanswered operations are resent after one to two such intervals, in case the leader has lost them. */
const RETRY_MS = 250;
const CLIENTS_MAX = 65_536;
const ELSEWHERE: RunsElsewhere = { type: 'runsElsewhere' };

/**
 * Runs a program on the leader only (primary-backup replication). The program's journal is stored as
 * application state, so every replica has it and the next leader resumes from it. Each run has a number that
 * fences off writes from previous runs, so a deposed leader can do no harm.
 */
export const primary: Statechart<PrimaryContext, Arguments['event'], ProgramRunOptions> = setup({
  types: {} as { context: PrimaryContext; events: Arguments['event']; input: ProgramRunOptions },
  guards: {
    leads: ({ context, event }: Arguments) =>
      event.type === 'leadership' && event.leader === context.options.node,
    hasBegun: ({ context }: OnlyContext) => context.run?.hasBegun === true,
    isOver: ({ context }: OnlyContext) => context.run?.isOver === true,
    isUnanswered: ({ context }: OnlyContext) => context.run?.isAnswered === false,
    isAnswered: ({ context }: OnlyContext) => context.run?.isAnswered === true,
    hasLeases: ({ context }: OnlyContext) => context.run?.hasLeases === true,
  },
  actions: {
    denyLease: ({ event }: Arguments): Effect[] =>
      'epoch' in event ? [endOfLease(event.from, event.epoch)] : [],

    answerPing: ({ event }: Arguments): Effect[] => [
      sendEarly<ProgramPong>(event.from, { type: 'programPong' }),
    ],

    sendAway({ context, event }: Arguments): Effect[] {
      if (event.type !== 'toProgram') return [];
      noteClient(context, event.from);
      return [send(event.from, ELSEWHERE)];
    },

    begin({ context }: OnlyContext): Effect[] {
      context.run = new ProgramRun(context.options, () => ++context.lastToken);
      return context.run.sendAgain();
    },

    start: ({ context }: OnlyContext): Effect[] => context.run!.start(context.clients),

    handle({ context, event }: Arguments): Effect[] {
      const run = context.run!;
      // A later run has begun, and this run must not see its writes.
      if (run.isOver) return [];
      switch (event.type) {
        case 'toProgram':
          noteClient(context, event.from);
          return run.duringTurn(() => run.receive(event));
        case 'reply':
          return run.duringTurn(() => run.settle(event));
        case 'persisted':
          return run.duringTurn(() => run.noteFlushed(event));
        case 'readConfirmed':
          return run.duringTurn(() => run.confirm(event));
        case 'workerOffered':
        case 'leaseHeartbeat':
        case 'leaseData':
        case 'leaseEnded':
          return run.duringTurn(() => run.receiveFromWorker(event));
        case 'wake':
          return run.work();
        default:
          return [];
      }
    },

    checkLeases: ({ context }: OnlyContext): Effect[] => context.run!.checkLeases(),
    sendAgain: ({ context }: OnlyContext): Effect[] => context.run!.sendAgain(),
    retry: ({ context }: OnlyContext): Effect[] => context.run!.retry(),

    stop({ context }: OnlyContext): Effect[] {
      const effects = context.run?.stop() ?? [];
      context.run = undefined;
      return effects;
    },

    notifyClients: ({ context }: OnlyContext): Effect[] =>
      Array.from(context.clients, (client) => send(client, ELSEWHERE)),
  },
  delays: { retryMs: () => RETRY_MS, renewMs: () => RENEW_MS },
}).createMachine({
  id: 'primary',
  context: ({ input }) => ({ options: input, run: undefined, clients: new Set(), lastToken: 0 }),
  initial: 'waiting',
  on: { programPing: { actions: 'answerPing' } },
  states: {
    /** Another node is the leader, or no leader is known. */
    waiting: {
      on: {
        leadership: { guard: 'leads', target: 'leading' },
        toProgram: { actions: 'sendAway' },
        leaseHeartbeat: { actions: 'denyLease' },
      },
    },
    leading: {
      entry: 'begin',
      exit: 'stop',
      type: 'parallel',
      always: { guard: 'isOver', target: 'leading', reenter: true },
      states: {
        program: {
          initial: 'beginning',
          states: {
            /**
             * Waits for the run number. Once it arrives, this node has applied all writes from previous runs.
             */
            beginning: { always: { guard: 'hasBegun', target: 'running' } },
            running: { entry: 'start' },
          },
        },
        workers: {
          initial: 'unleased',
          states: {
            unleased: { always: { guard: 'hasLeases', target: 'leased' } },
            /** Members have leased their workers to the program. A lease that is not renewed expires. */
            leased: { after: { renewMs: { target: 'unleased', actions: 'checkLeases' } } },
          },
        },
        proposals: {
          initial: 'answered',
          states: {
            answered: { always: { guard: 'isUnanswered', target: 'unanswered' } },
            unanswered: {
              after: {
                retryMs: [
                  { guard: 'isAnswered', target: 'answered' },
                  { target: 'unanswered', reenter: true, actions: 'retry' },
                ],
              },
            },
          },
        },
      },
      on: {
        leadership: [
          // Re-elected in a new term: requests from the previous term may have been lost.
          { guard: 'leads', actions: 'sendAgain' },
          { target: 'waiting', actions: 'notifyClients' },
        ],
        toProgram: { actions: 'handle' },
        reply: { actions: 'handle' },
        persisted: { actions: 'handle' },
        readConfirmed: { actions: 'handle' },
        wake: { actions: 'handle' },
        workerOffered: { actions: 'handle' },
        leaseHeartbeat: { actions: 'handle' },
        leaseData: { actions: 'handle' },
        leaseEnded: { actions: 'handle' },
      },
    },
  },
});

function noteClient({ clients }: PrimaryContext, client: Address): void {
  clients.delete(client);
  clients.add(client);
  if (clients.size > CLIENTS_MAX) for (const oldest of clients) if (clients.delete(oldest)) break;
}
