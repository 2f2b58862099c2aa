import { addressOf, type Received } from '../../../actors/core/address.ts';
import { awaitDurable, type Effect, type PersistedEvent, send } from '../../../actors/core/effects.ts';
import type { ReadyToStop } from '../../../actors/core/program.ts';
import { setup } from '../../../actors/xstate/library.ts';
import type { Statechart } from '../../../machines/shared/statechart.ts';
import { openLimits } from '../data/stored-limits.ts';
import { SHARD, type ToShard } from '../messages/client-messages.ts';
import type { ShardOptions } from './assembly/setup.ts';
import { beginRun } from './probation/records.ts';
import { canRecover, raiseLevel, upgradeJournal } from './recovery.ts';
import { Shard } from './shard.ts';
import { openEventLogs } from './state/event-logs.ts';
import { StoredMail } from './state/stored-mail.ts';
import { Reads } from './storage/reads.ts';

/** State shared between the shard statechart and the program that runs it. */
export interface ShardHandle {
  /** Undefined while the shard is recovering. */
  shard?: Shard;
  /** The callback of `Shard.quiesce`. Set if the host asks for that before it closes. */
  quiesced?: () => void;
  /** The callbacks of the drain. Set when the host starts closing. */
  closing?: { readonly done: () => void; readonly ready: ReadyToStop | undefined };
}

export interface ShardInput {
  readonly options: ShardOptions;
  readonly handle: ShardHandle;
}

interface ShardContext extends ShardInput {
  readonly reads: Reads;
  readonly mail: StoredMail;
  /** Whether the shard is waiting for the records that it needs to start. */
  isReading: boolean;
  /** Requests that arrived while the shard was recovering. */
  readonly early: Received<ToShard>[];
  isEndOfTurnScheduled: boolean;
}

interface Arguments {
  readonly context: ShardContext;
  readonly event: Received<ToShard> | PersistedEvent | { readonly type: 'wake' | 'endTurn' };
}
type OnlyContext = Pick<Arguments, 'context'>;

const EARLY_REQUESTS_MAX = 10_000;
/** The tests of Synod set this variable, which reaches all their threads and processes. */
const CHECKS_READS = process.env.SYNOD_CHECK_READS === '1';

/**
 * Requests that add work. A draining shard ignores them, and senders retry with the next leader or after the
 * next start.
 */
const WORK = [
  'submit',
  'openSession',
  'forward',
  'inquire',
  'readEvents',
  'readInbox',
  'fifoNotes',
  'attemptStatus',
  'backupRequest',
] as const;
const OTHERS = ['closeSession', 'poll', 'forwarded', 'count'] as const;

function onEach<Action extends string>(types: readonly ToShard['type'][], actions: Action) {
  return Object.fromEntries(types.map((type) => [type, { actions }]));
}

/** The lifecycle of a shard. */
export const shardMachine: Statechart<ShardContext, Arguments['event'], ShardInput> = setup({
  types: {} as { context: ShardContext; events: Arguments['event']; input: ShardInput },
  guards: {
    hasRead: ({ context }: OnlyContext) => context.isReading && !context.reads.isLoading,
    isHostClosing: ({ context }: OnlyContext) => context.handle.closing !== undefined,
    hasSettled: ({ context }: OnlyContext) => !context.handle.shard!.isServing,
  },
  actions: {
    upgradeJournal({ context }: OnlyContext): Effect[] {
      const { reads, mail, options } = context;
      const { nodes, backend } = options;
      context.isReading = !canRecover(reads, mail, nodes, backend);
      reads.load();
      if (context.isReading && !reads.isLoading) options.clock.after(0, options.wake);
      if (context.isReading) return [];
      const writes = backend.isDurable
        ? [
            ...raiseLevel(reads.journal, options.raiseFormat),
            ...upgradeJournal(reads.journal, nodes),
            ...openEventLogs(reads.journal, options),
            ...openLimits(reads.journal, options.settings),
          ]
        : [];
      if (backend.probation)
        writes.push(
          ...beginRun(reads.journal, backend.probation.mayFollowDeath, backend.probation.processId),
        );
      return [{ effect: 'persist', writes }, awaitDurable(0)];
    },

    keepRequest({ context: { early }, event }: Arguments): Effect[] {
      if (early.length < EARLY_REQUESTS_MAX) early.push(event as Received<ToShard>);
      return [];
    },

    recover({ context }: OnlyContext): Effect[] {
      context.handle.shard = new Shard(context.options, context.reads, context.mail);
      quiesceIfDue(context.handle);
      for (const request of context.early.splice(0)) context.handle.shard.handle(request);
      return scheduleEndOfTurn(context);
    },

    handleRequest({ context, event }: Arguments): Effect[] {
      context.handle.shard!.handle(event as Received<ToShard>);
      return scheduleEndOfTurn(context);
    },

    runDeferred({ context }: OnlyContext): Effect[] {
      quiesceIfDue(context.handle);
      context.handle.shard!.runDeferred();
      return scheduleEndOfTurn(context);
    },

    noteDurable({ context }: OnlyContext): Effect[] {
      context.handle.shard!.noteDurable();
      return scheduleEndOfTurn(context);
    },

    endTurn({ context }: OnlyContext): Effect[] {
      context.isEndOfTurnScheduled = false;
      return context.handle.shard!.endTurn();
    },

    drainExecutors({ context }: OnlyContext): Effect[] {
      const { done, ready } = context.handle.closing!;
      context.handle.shard!.drain(done, ready);
      return scheduleEndOfTurn(context);
    },
  },
}).createMachine({
  id: 'shard',
  context: ({ input }) => ({
    ...input,
    reads: new Reads(
      input.options.journal,
      input.options.wake,
      input.options.settings.checksReads ?? CHECKS_READS,
    ),
    mail: new StoredMail(),
    isReading: false,
    early: [],
    isEndOfTurnScheduled: false,
  }),
  initial: 'recovering',
  states: {
    /**
     * Waits for the records that the shard reads at its start. Upgrades them to the current format if necessary,
     * records the start, and waits until both are durable.
     */
    recovering: {
      entry: 'upgradeJournal',
      on: {
        ...onEach([...WORK, ...OTHERS], 'keepRequest'),
        wake: { guard: 'hasRead', actions: 'upgradeJournal' },
        persisted: { target: 'open', actions: 'recover' },
      },
    },
    open: {
      initial: 'serving',
      states: {
        serving: {
          on: onEach(WORK, 'handleRequest'),
          always: { guard: 'isHostClosing', target: 'settling' },
        },
        /** A shard that has a successor keeps serving the other hosts while it waits for running promises. */
        settling: {
          entry: 'drainExecutors',
          on: onEach(WORK, 'handleRequest'),
          always: { guard: 'hasSettled', target: 'draining' },
        },
        /** The executors finish their tasks and stop their actors, and the last results are stored. */
        draining: {},
      },
      on: {
        ...onEach(OTHERS, 'handleRequest'),
        wake: { actions: 'runDeferred' },
        persisted: { actions: 'noteDurable' },
        endTurn: { actions: 'endTurn' },
      },
    },
  },
});

function quiesceIfDue({ shard, quiesced }: ShardHandle): void {
  if (quiesced !== undefined) shard!.quiesce(quiesced);
}

/**
 * Sends `endTurn` to the shard itself. The message arrives after all others in the turn, so they share one
 * transaction.
 */
function scheduleEndOfTurn(context: ShardContext): Effect[] {
  if (context.isEndOfTurnScheduled) return [];
  context.isEndOfTurnScheduled = true;
  return [send(addressOf(context.options.node, SHARD), { type: 'endTurn' })];
}
