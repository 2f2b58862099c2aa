import { not, setup } from '../../../actors/xstate/library.ts';
import { checkDelayMs, writeBehind } from '../../replication/write-behind.ts';
import type { Statechart } from '../../shared/statechart.ts';
import * as clients from './replica-clients.ts';
import {
  newReplicaContext,
  type OnlyContext,
  type ReplicaContext,
  type ReplicaEvent,
  type ReplicaInput,
} from './replica-context.ts';
import * as exchange from './replica-exchange.ts';
import * as peers from './replica-peers.ts';
import * as serving from './replica-serving.ts';
import * as storage from './replica-storage.ts';
import * as syncing from './replica-sync.ts';
import * as tombstones from './replica-tombstones.ts';

/**
 * The statechart of a server of the eventually consistent store. The replica accepts every write, even while
 * it is isolated, and sends it to all reachable servers. It fetches missing writes by anti-entropy. It serves
 * a read only if it holds every write that the session depends on.
 */
export const replica: Statechart<ReplicaContext, ReplicaEvent, ReplicaInput> = setup({
  types: {} as { context: ReplicaContext; events: ReplicaEvent; input: ReplicaInput },
  guards: {
    ...clients.guards,
    ...exchange.guards,
    ...serving.guards,
    ...tombstones.guards,
    ...syncing.guards,
    ...storage.guards,
  },
  actions: {
    ...clients.actions,
    ...exchange.actions,
    ...peers.actions,
    ...serving.actions,
    ...tombstones.actions,
    ...syncing.actions,
    ...storage.actions,
  },
  delays: {
    learnMs: ({ context }: OnlyContext) => context.settings.learnMs,
    exchangeMs: ({ context }: OnlyContext) => context.settings.exchangeMs,
    quietMs: ({ context }: OnlyContext) =>
      checkDelayMs(context.settings.writeBehindMs, context.state.mayTake),
    gossipMs: ({ context }: OnlyContext) => context.settings.gossipMs,
    retryMs: ({ context }: OnlyContext) => context.settings.retryMsMin,
    syncRetryMs: ({ context }: OnlyContext) => syncing.pieceTimeoutMs(context),
    collectMs: ({ context }: OnlyContext) => context.settings.collectMs,
  },
}).createMachine({
  id: 'replica',
  type: 'parallel',
  context: ({ input }) => newReplicaContext(input),
  entry: 'writeStartRecords',
  states: {
    /**
     * A server without data first asks the other servers which writes its own writes must be ordered after.
     */
    learning: {
      initial: 'asking',
      states: {
        asking: {
          always: { guard: not('isLearning'), target: 'learned' },
          after: { learnMs: { target: 'learned', actions: 'endLearning' } },
          on: { seen: { actions: 'handleSeen' } },
        },
        learned: {},
      },
      on: { askSeen: { actions: 'respondToAskSeen' } },
    },
    /**
     * Sends new writes immediately, or in the next batch if writes were just sent. Writes from other servers
     * are flushed and acknowledged in the same batches.
     */
    exchange: {
      initial: 'idle',
      states: {
        idle: { always: { guard: 'isExchanging', target: 'busy' } },
        busy: {
          after: {
            exchangeMs: [
              { guard: 'hasPendingBatch', target: 'busy', reenter: true, actions: 'exchange' },
              { target: 'idle', actions: 'endExchange' },
            ],
          },
        },
      },
      on: { entries: { actions: 'handleEntries' } },
    },
    /**
     * Serves reads, and writes versions to the store in the background. Until then, the journal makes them
     * durable.
     */
    store: {
      ...writeBehind,
      on: {
        ...writeBehind.on,
        read: [
          { guard: 'isInvalidRead', actions: 'rejectRead' },
          { guard: 'holdsSessionPast', actions: 'read' },
          { actions: 'replyBehind' },
        ],
        dump: { actions: 'dump' },
      },
    },
    /** Tracks the members and the routes to them, and periodically compares which writes the servers hold. */
    gossip: {
      initial: 'waiting',
      states: {
        waiting: {
          after: { gossipMs: { target: 'waiting', reenter: true, actions: ['gossip', 'findMissing'] } },
        },
      },
      on: {
        digest: { actions: 'compareDigest' },
        topology: { actions: 'updateRoutes' },
        meet: { actions: 'addMembers' },
        members: { actions: 'handleMembers' },
      },
    },
    /**
     * Accepts each client write once and in order, and appends it to the write log. Probes the reachable servers
     * until all have acknowledged it.
     */
    log: {
      initial: 'empty',
      states: {
        empty: { always: { guard: 'hasLog', target: 'waiting' } },
        waiting: {
          always: { guard: not('hasLog'), target: 'empty' },
          after: { retryMs: { target: 'waiting', reenter: true, actions: 'probeUnacknowledged' } },
        },
      },
      on: {
        attach: { actions: 'attach' },
        write: [
          // A malformed message is dropped without a response.
          { guard: 'isMalformedWrite' },
          { guard: 'isUnattached', actions: 'replyUnattached' },
          { guard: 'isAfterGap', actions: 'replyGap' },
          { guard: 'isDuplicate', actions: 'acknowledgeDuplicate' },
          { actions: 'write' },
        ],
        gather: { actions: 'gather' },
        detach: { actions: 'detach' },
        receipt: { actions: 'handleReceipt' },
        probe: { actions: 'respondToProbe' },
      },
    },
    /** Anti-entropy. The states fetch missing writes. The region's own handlers serve other servers. */
    sync: {
      initial: 'idle',
      states: {
        idle: { always: { guard: 'hasWritesToFetch', target: 'fetching', actions: 'beginSync' } },
        fetching: {
          always: { guard: not('isSyncing'), target: 'idle' },
          after: {
            syncRetryMs: [
              { guard: 'isSourceGone', target: 'idle', actions: 'abandonSync' },
              { target: 'fetching', reenter: true, actions: 'retryPieceRequest' },
            ],
          },
          on: {
            syncPiece: [
              { guard: 'isExpectedPiece', target: 'fetching', reenter: true, actions: 'applyPiece' },
              { actions: 'ignorePiece' },
            ],
            syncSent: {
              guard: 'isPieceLost',
              target: 'fetching',
              reenter: true,
              actions: 'requestAnotherCopy',
            },
            syncGone: { actions: 'endSync' },
          },
        },
      },
      on: {
        syncRequest: [{ guard: 'isBeingSent', actions: 'askForFirstPiece' }, { actions: 'beginSending' }],
        syncNext: [{ guard: 'isBeingSent', actions: 'forwardNext' }, { actions: 'replySyncGone' }],
      },
    },
    /** Removes tombstones. */
    tombstones: {
      initial: 'none',
      states: {
        none: { always: { guard: 'hasTombstones', target: 'collecting' } },
        collecting: {
          always: [
            { guard: not('hasTombstones'), target: 'none' },
            { guard: 'hasTooManyTombstones', target: 'collecting', reenter: true, actions: 'collectAll' },
          ],
          after: { collectMs: { target: 'collecting', reenter: true, actions: 'collectShared' } },
        },
      },
    },
  },
  on: { status: { actions: 'reportStatus' }, ping: { actions: 'answerPing' } },
});
