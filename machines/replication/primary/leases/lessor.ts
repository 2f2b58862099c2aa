import { addressOf, nodeOf, type Received } from '../../../../actors/core/address.ts';
import { type Effect, sendEarly } from '../../../../actors/core/effects.ts';
import type { ProgramContext } from '../../../../actors/core/program.ts';
import type { NodeWorker } from '../../../../actors/core/worker.ts';
import { doubledMs } from '../../../../actors/support/back-off.ts';
import { setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../shared/statechart.ts';
import type { SharedWorkers } from '../../application/application.ts';
import type { Leadership } from '../../replica-messages.ts';
import { endOfLease, LeaseStream, type WholeItem } from './lease-stream.ts';
import { type LeaseMessage, RENEW_MS, type WorkerLeased, type WorkerOffered } from './messages.ts';

export interface LessorInput extends SharedWorkers {
  /** The name of this role, and of the role that runs the program on the leader. */
  readonly role: string;
  readonly programRole: string;
  readonly worker: NodeWorker;
  readonly index: number;
  readonly graceMs: number;
  readonly services: Required<Pick<ProgramContext, 'clock' | 'random' | 'timeMs' | 'inject'>>;
  /** Called after a `leave` event, once the program no longer needs the worker. */
  readonly closed: () => void;
}

interface CurrentLease {
  readonly stream: LeaseStream;
  readonly leaseMs: number;
  expiresMs: number;
  /** The exits of the worker that the leader has not seen yet. Its frames are not meant for the replacement. */
  unseenEnds: number;
}

interface LessorContext {
  readonly options: LessorInput;
  leader: string | undefined;
  offer: { readonly nonce: string; attempts: number } | undefined;
  lease: CurrentLease | undefined;
  lastEpoch: number;
  isLeaving: boolean;
  isAwake: boolean;
}

/** The host is closing. See `WorkerPoolListener.leaving`. */
export type Leave = { readonly type: 'leave'; readonly drainMs?: number };

/** `wake`: the worker has output. */
type LessorEvent = Received<Leadership | WorkerLeased | LeaseMessage | Leave | { readonly type: 'wake' }>;

interface Arguments {
  readonly context: LessorContext;
  readonly event: LessorEvent;
}
type OnlyContext = Pick<Arguments, 'context'>;

/** An unanswered offer is repeated at doubling intervals, because a leader may not want any workers. */
const OFFER_MS = { min: 50, max: 1000 };

/**
 * Leases one worker of its node to the leader's program, and relays the frames between them. The worker stops its
 * work when the lease ends, which happens here before the leader can give that work to another worker.
 */
export const lessor: Statechart<LessorContext, LessorEvent, LessorInput> = setup({
  types: {} as { context: LessorContext; events: LessorEvent; input: LessorInput },
  guards: {
    isLeaving: ({ context }: OnlyContext) => context.isLeaving,
    hasLeader: ({ context }: OnlyContext) => context.leader !== undefined,
    answersOffer: ({ context, event }: Arguments) =>
      event.type === 'workerLeased' &&
      event.nonce === context.offer!.nonce &&
      event.epoch > context.lastEpoch,
    isOfThisLease: ({ context, event }: Arguments) =>
      'epoch' in event && event.epoch === context.lease!.stream.epoch,
    namesOtherLeader: ({ context, event }: Arguments) =>
      event.type === 'leadership' &&
      event.leader !== undefined &&
      event.leader !== nodeOf(context.lease!.stream.peer),
    hasExpired: ({ context }: OnlyContext) => context.options.services.clock.now() > context.lease!.expiresMs,
    expiresBeforeRenewal: ({ context }: OnlyContext) =>
      context.options.services.clock.now() + RENEW_MS > context.lease!.expiresMs,
  },
  actions: {
    noteLeader({ context, event }: Arguments): Effect[] {
      if (event.type === 'leadership') context.leader = event.leader;
      return [];
    },

    noteLeaving({ context, event }: Arguments): Effect[] {
      context.isLeaving = true;
      context.lease?.stream.push(['leaving', (event as Leave).drainMs]);
      return context.lease?.stream.takeEffects() ?? [];
    },

    prepareOffer({ context }: OnlyContext): Effect[] {
      const { timeMs, random } = context.options.services;
      context.offer = { nonce: `${timeMs()}.${random.integer(0, 2 ** 31 - 1)}`, attempts: 0 };
      return [];
    },

    sendOffer({ context }: OnlyContext): Effect[] {
      const { programRole, index, version, graceMs } = context.options;
      const offer = context.offer!;
      offer.attempts += 1;
      // An offer promises nothing.
      const message: WorkerOffered = { type: 'workerOffered', nonce: offer.nonce, index, version, graceMs };
      return [sendEarly(addressOf(context.leader!, programRole), message)];
    },

    beginLease({ context, event }: Arguments): Effect[] {
      if (event.type !== 'workerLeased') return [];
      const { epoch, leaseMs, from } = event;
      const expiresMs = context.options.services.clock.now() + leaseMs;
      const lease = { stream: new LeaseStream(from, epoch), leaseMs, expiresMs, unseenEnds: 0 };
      context.lease = lease;
      context.lastEpoch = epoch;
      context.options.worker.listen({
        receive: (frame) => pushOutput(context, ['frame', frame]),
        ended(end) {
          lease.unseenEnds += 1;
          pushOutput(context, ['ended', end]);
        },
      });
      return [];
    },

    renew({ context }: OnlyContext): Effect[] {
      const { stream } = context.lease!;
      stream.renewedMs = context.options.services.clock.now();
      stream.tick();
      stream.requestHeartbeat();
      return stream.takeEffects();
    },

    relayToWorker({ context, event }: Arguments): Effect[] {
      if (event.type !== 'leaseData' && event.type !== 'leaseHeartbeat') return [];
      const lease = context.lease!;
      // A node that the log no longer reaches, for example because it was removed, lets the lease expire.
      if (context.leader !== undefined)
        lease.expiresMs = Math.max(lease.expiresMs, event.renewedMs + lease.leaseMs);
      for (const item of lease.stream.receive(event)) {
        if (item[0] === 'resumed') lease.unseenEnds -= 1;
        // The worker takes the bytes, so it needs a copy.
        else if (item[0] === 'frame' && lease.unseenEnds === 0)
          context.options.worker.post(new Uint8Array(item[1]));
      }
      return lease.stream.takeEffects();
    },

    relayToLeader({ context }: OnlyContext): Effect[] {
      context.isAwake = false;
      return context.lease?.stream.takeEffects() ?? [];
    },

    endLease({ context, event }: Arguments): Effect[] {
      const { worker, stopFrame } = context.options;
      const { peer, epoch } = context.lease!.stream;
      context.lease = undefined;
      worker.listen(undefined);
      worker.post(stopFrame(epoch));
      // Do not notify a deposed leader, which would reassign the work just before it steps down.
      return event.type === 'leadership' || event.type === 'leaseEnded' ? [] : [endOfLease(peer, epoch)];
    },

    reportClosed({ context }: OnlyContext): Effect[] {
      context.options.closed();
      return [];
    },
  },
  delays: {
    offerMs: ({ context }: OnlyContext) => doubledMs(OFFER_MS.min, context.offer!.attempts - 1, OFFER_MS.max),
    renewMs: () => RENEW_MS,
  },
}).createMachine({
  id: 'lessor',
  context: ({ input }) => ({
    options: input,
    leader: undefined,
    offer: undefined,
    lease: undefined,
    lastEpoch: 0,
    isLeaving: false,
    isAwake: false,
  }),
  initial: 'vacant',
  on: { wake: { actions: 'relayToLeader' } },
  states: {
    /** The worker has no lease, and no leader is known. */
    vacant: {
      always: [
        { guard: 'isLeaving', target: 'closed' },
        { guard: 'hasLeader', target: 'offering', actions: 'prepareOffer' },
      ],
      on: { leadership: { actions: 'noteLeader' }, leave: { actions: 'noteLeaving' } },
    },
    offering: {
      entry: 'sendOffer',
      after: { offerMs: { target: 'offering', reenter: true } },
      on: {
        workerLeased: { guard: 'answersOffer', target: 'leased', actions: 'beginLease' },
        leadership: { target: 'vacant', actions: 'noteLeader' },
        leave: { target: 'vacant', actions: 'noteLeaving' },
      },
    },
    leased: {
      exit: 'endLease',
      initial: 'renewing',
      states: {
        renewing: {
          entry: 'renew',
          after: {
            renewMs: [
              { guard: 'expiresBeforeRenewal', target: '#lessor.vacant' },
              { target: 'renewing', reenter: true },
            ],
          },
        },
      },
      on: {
        leaseData: [
          // After a stall, the queued frames may describe work that another worker has taken over.
          { guard: 'hasExpired', target: 'vacant' },
          { guard: 'isOfThisLease', actions: 'relayToWorker' },
        ],
        leaseHeartbeat: { guard: 'isOfThisLease', actions: 'relayToWorker' },
        leaseEnded: { guard: 'isOfThisLease', target: 'vacant' },
        leadership: [
          { guard: 'namesOtherLeader', target: 'vacant', actions: 'noteLeader' },
          { actions: 'noteLeader' },
        ],
        leave: { actions: 'noteLeaving' },
      },
    },
    closed: { entry: 'reportClosed', on: { leave: { actions: 'reportClosed' } } },
  },
});

function pushOutput(context: LessorContext, item: WholeItem): void {
  context.lease!.stream.push(item);
  if (context.isAwake) return;
  context.isAwake = true;
  context.options.services.inject(context.options.role, { type: 'wake' });
}
