import { addressOf, type Received } from '../../../actors/core/address.ts';
import {
  type Effect,
  type PersistedEvent,
  persist,
  persistBehind,
  send,
} from '../../../actors/core/effects.ts';
import { assertEvent, setup } from '../../../actors/xstate/library.ts';
import type { WriteStore } from '../../replication/replica-messages.ts';
import { answerProbe } from '../../shared/probes.ts';
import type { Statechart } from '../../shared/statechart.ts';
import type { TransactionId } from '../../shared/transaction-id.ts';
import type { Ack, AskToJoin, Fetch, Joined, JoiningMessage, Learning, Taught } from '../messages.ts';
import { unpackGroup } from '../transaction-bytes.ts';
import { membershipRecord } from './membership-record.ts';
import type { ParticipantState } from './participant-state.ts';

export interface JoiningInput {
  readonly state: ParticipantState;
  /** A random number that distinguishes this incarnation of the node from its others. */
  readonly nonce: number;
}

interface JoiningContext extends JoiningInput {
  /** The token of the latest challenge. */
  token: number;
  attempt: TransactionId;
  sources: readonly string[];
  /**
   * How long to wait for a response before retrying a request. It doubles after each timeout, because
   * responses may consistently take longer than the current value.
   */
  answerTimeoutMs: number;
  /** A counter of page requests, used to rotate through the sources. */
  fetches: number;
  /** The first key that has not been fetched, or null once all pages have been fetched. */
  next: string | null;
  /**
   * The keys deleted during this attempt, each with the id of the deleting transaction. This keeps an older
   * fetched value from resurrecting a key.
   */
  readonly deleted: Map<string, TransactionId>;
}

type JoiningEvent = Received<JoiningMessage | PersistedEvent>;
interface Arguments {
  readonly context: JoiningContext;
  readonly event: JoiningEvent;
}
type OnlyContext = Pick<Arguments, 'context'>;

/** The persistence token of the write that clears the store. */
const CLEARED = 1;

/**
 * The node resends {@link Learning} within this fraction of `learnerTimeoutMs`, so that the coordinator does
 * not abandon it.
 */
const HEARTBEAT_FRACTION = 1 / 4;

/**
 * Turns a node that is new or has lost its journal into a participant.
 *
 * The node receives every commit from a given id onward, and fetches the store from another participant page
 * by page. If it receives a key twice, the higher version wins. Once the node has caught up, the coordinator
 * waits for the open groups to end and then adds it. The actor's address has the role `newcomer`.
 */
export const joiningParticipant: Statechart<JoiningContext, JoiningEvent, JoiningInput> = setup({
  types: {} as { context: JoiningContext; events: JoiningEvent; input: JoiningInput },
  guards: {
    isJoining: ({ context: { state } }: OnlyContext) => state.membership.state === 'joining',
    isNewAttempt: ({ context, event }: Arguments) =>
      event.type === 'teach' && event.attempt > context.attempt && event.nonce === context.nonce,
    /**
     * Filters out duplicate challenges. The coordinator sends a challenge again for every retried request.
     */
    isNewChallenge: ({ context, event }: Arguments) =>
      event.type === 'challenge' &&
      event.token > context.token &&
      (event.nonce ?? context.nonce) === context.nonce,
    isThisAttempt: ({ context, event }: Arguments) => 'attempt' in event && event.attempt === context.attempt,
    isFromThisAttempt: ({ context, event }: Arguments) =>
      event.type === 'learn' && event.group >= context.attempt,
    isWanted: ({ context, event }: Arguments) => isWanted(context, event),
    isLast: ({ context, event }: Arguments) =>
      isWanted(context, event) && event.type === 'fetched' && event.next === null,
    isOnDisk: ({ context: { state } }: OnlyContext) => state.store.isOnDisk,
  },
  actions: {
    recordOutside,
    requestJoin,
    noteChallenge,
    beginAttempt,
    clear,
    fetch,
    storeFetched,
    learn,
    reportProgress,
    noteInvitation,
    recordJoining,
    reportJoined,
    becomeMember,
    backOff,
    writeStore,
    answerProbe,
  },
  delays: {
    retryMs: ({ context: { state } }: OnlyContext) => state.settings.retryMs,
    answerMs: ({ context }: OnlyContext) => context.answerTimeoutMs,
    pageMs: ({ context: { answerTimeoutMs, state } }: OnlyContext) =>
      Math.min(answerTimeoutMs, state.settings.learnerTimeoutMs * HEARTBEAT_FRACTION),
  },
}).createMachine({
  id: 'newcomer',
  context: ({ input }) => ({
    ...input,
    token: 0,
    answerTimeoutMs: input.state.settings.retryMs,
    attempt: input.state.membership.attempt,
    sources: [],
    fetches: 0,
    next: '',
    deleted: new Map(),
  }),
  initial: 'starting',
  states: {
    starting: {
      always: [
        { guard: 'isJoining', target: 'joining' },
        { target: 'outside', actions: 'recordOutside' },
      ],
    },
    outside: {
      initial: 'asking',
      states: {
        asking: {
          entry: 'requestJoin',
          after: { answerMs: { target: 'asking', reenter: true, actions: 'backOff' } },
        },
      },
    },
    /** Clears the old store, which may contain keys that have since been deleted. */
    clearing: { entry: 'clear', on: { persisted: 'learning' } },
    learning: {
      initial: 'fetching',
      states: {
        fetching: {
          entry: ['fetch', 'reportProgress'],
          on: {
            fetched: [
              { guard: 'isLast', target: 'caughtUp', actions: 'storeFetched' },
              { guard: 'isWanted', target: 'fetching', reenter: true, actions: 'storeFetched' },
            ],
          },
          after: { pageMs: { target: 'fetching', reenter: true, actions: 'backOff' } },
        },
        caughtUp: {
          entry: 'reportProgress',
          after: { retryMs: { target: 'caughtUp', reenter: true } },
          on: { invite: { guard: 'isThisAttempt', target: '#newcomer.storing', actions: 'noteInvitation' } },
        },
      },
      // Ignore commits from an earlier attempt, which could resurrect keys that have since been deleted.
      on: { learn: { guard: 'isFromThisAttempt', actions: 'learn' }, probe: { actions: 'answerProbe' } },
    },
    /** The node has caught up and no group is open. It now flushes its store. */
    storing: {
      entry: 'writeStore',
      always: { guard: 'isOnDisk', target: 'joining', actions: 'recordJoining' },
    },
    joining: {
      initial: 'saying',
      states: { saying: { entry: 'reportJoined', after: { retryMs: { target: 'saying', reenter: true } } } },
      on: {
        welcome: { guard: 'isThisAttempt', target: 'member', actions: 'becomeMember' },
        // The coordinator has abandoned this attempt, so the node must ask to join again.
        challenge: {
          guard: 'isNewChallenge',
          target: 'outside',
          actions: ['noteChallenge', 'recordOutside'],
        },
      },
    },
    member: { type: 'final' },
  },
  on: {
    // The coordinator has abandoned the current attempt.
    challenge: { guard: 'isNewChallenge', target: '.outside', actions: 'noteChallenge' },
    teach: { guard: 'isNewAttempt', target: '.clearing', actions: 'beginAttempt' },
    stored: {},
  },
});

/** Records that the node is not a member, so that its next incarnation knows that the store is incomplete. */
function recordOutside({ context: { state, attempt } }: OnlyContext): Effect {
  state.membership = { state: 'outside', attempt, first: 0 };
  return persist(membershipRecord(state.membership));
}

function requestJoin({ context: { state, token, nonce } }: OnlyContext): Effect {
  return send<AskToJoin>(addressOf(state.coordinator, 'coordinator'), { type: 'askToJoin', token, nonce });
}

function backOff({ context }: OnlyContext): void {
  context.answerTimeoutMs = Math.min(2 * context.answerTimeoutMs, context.state.settings.learnerTimeoutMs);
}

/** Flushes the store immediately, because commits are paused until the flush completes. */
function writeStore({ context: { state } }: OnlyContext): Effect {
  return send<WriteStore>(addressOf(state.node, 'participant'), { type: 'writeStore' });
}

function noteChallenge({ context, event }: Arguments): void {
  assertEvent(event, 'challenge');
  context.token = event.token;
}

function beginAttempt({ context, event }: Arguments): void {
  assertEvent(event, 'teach');
  context.attempt = event.attempt;
  context.sources = event.sources;
  context.next = '';
  context.deleted.clear();
}

function clear({ context }: OnlyContext): Effect[] {
  return [recordOutside({ context }), persistBehind(CLEARED, context.state.store.clear())];
}

function fetch({ context }: OnlyContext): Effect[] {
  const { sources, attempt, next } = context;
  const source = sources[context.fetches % sources.length];
  context.fetches += 1;
  if (source === undefined || next === null) return [];
  return [send<Fetch>(addressOf(source, 'participant'), { type: 'fetch', attempt, start: next })];
}

function storeFetched({ context, event }: Arguments): Effect {
  assertEvent(event, 'fetched');
  for (const [key, version, value] of event.entries) {
    if (isNewer(context, key, version)) context.state.store.put(key, version, value);
  }
  context.next = event.next;
  // Keep fetching from the source that responded.
  context.fetches -= 1;
  return notifyParticipant(context);
}

function learn({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'learn');
  const { state, deleted } = context;
  const { group, transactions, refused } = event;
  unpackGroup(transactions).forEach(({ writes }, index) => {
    if (refused.includes(index)) return;
    const id = group + index;
    for (const [key, value] of writes) {
      if (!isNewer(context, key, id)) continue;
      state.store.put(key, id, value);
      if (value === null) deleted.set(key, id);
    }
  });
  return [
    notifyParticipant(context),
    send<Ack>(addressOf(state.coordinator, 'leader', String(group)), { type: 'ACK', group }),
  ];
}

/** Notifies the participant actor that the store has changes to write to disk. */
function notifyParticipant({ state }: JoiningContext): Effect {
  return send<Taught>(addressOf(state.node, 'participant'), { type: 'taught' });
}

function reportProgress({ context: { state, attempt, next } }: OnlyContext): Effect {
  const message: Learning = { type: 'learning', attempt, hasCaughtUp: next === null };
  return send(addressOf(state.coordinator, 'coordinator'), message);
}

function noteInvitation({ context: { state, attempt }, event }: Arguments): void {
  assertEvent(event, 'invite');
  state.membership = { state: 'outside', attempt, first: event.first };
}

function recordJoining({ context: { state } }: OnlyContext): Effect {
  state.membership = { ...state.membership, state: 'joining' };
  return persist(membershipRecord(state.membership));
}

function reportJoined({ context: { state } }: OnlyContext): Effect {
  const { attempt } = state.membership;
  return send<Joined>(addressOf(state.coordinator, 'coordinator'), { type: 'joined', attempt });
}

/**
 * Records that the node is a participant. All earlier groups have ended, so delayed messages about them are
 * ignored.
 */
function becomeMember({ context: { state } }: OnlyContext): Effect {
  state.mark = Math.max(state.mark, state.membership.first);
  state.membership = { ...state.membership, state: 'member' };
  return persist(membershipRecord(state.membership));
}

function isWanted({ attempt, next }: JoiningContext, event: JoiningEvent): boolean {
  return event.type === 'fetched' && event.attempt === attempt && event.start === next;
}

function isNewer({ state, deleted }: JoiningContext, key: string, version: TransactionId): boolean {
  return version > (state.store.get(key)?.[0] ?? 0) && version > (deleted.get(key) ?? 0);
}
