import type { Message, Received } from '../../../../actors/core/address.ts';
import { type Address, addressOf, nodeOf, roleOf } from '../../../../actors/core/address.ts';
import { type Effect, send, spawn } from '../../../../actors/core/effects.ts';
import { CLIENTS } from '../../../../actors/core/host.ts';
import { assertEvent, assign, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import {
  COORDINATOR,
  type CoordinatorStatus,
  type JournalPage,
  type JournalRequest,
  type Page,
  type ParticipantStatus,
  type Scan,
  type StatusRequest,
} from '../../../../machines/two-phase-commit/client-messages.ts';
import type {
  AbortGroup,
  Ack,
  CommitGroup,
  VoteRead,
  VoteReq,
  VoteYes,
} from '../../../../machines/two-phase-commit/messages.ts';
import type { Behave, Heard, Said, Say } from './messages.ts';

export interface TestDoubleInput {
  readonly self: Address;
  /** The client to which the double forwards the messages that it receives. */
  readonly test: Address;
  readonly leader: string;
  readonly followers: readonly string[];
}

interface TestDoubleContext extends TestDoubleInput {
  readonly behavesWell: boolean;
  /** The groups that this double leads. It also receives the messages sent to their leader actors. */
  readonly led: Set<number>;
}

type TestDoubleEvent = Received<
  Say | Behave | StatusRequest | JournalRequest | Scan | VoteReq | CommitGroup | AbortGroup | Relayed
>;
/** A message that the leader actor of a group received. */
type Relayed = { readonly type: 'relayed'; readonly source: Address; readonly message: Message };
interface Arguments {
  readonly context: TestDoubleContext;
  readonly event: TestDoubleEvent;
}

/**
 * Replaces a node: sends the messages that the test requests, and forwards received messages to the test.
 * Responds to status requests like a node with no pending transactions.
 */
export const testDouble: Statechart<TestDoubleContext, TestDoubleEvent, TestDoubleInput> = setup({
  types: {} as { context: TestDoubleContext; events: TestDoubleEvent; input: TestDoubleInput },
  guards: {
    isRelayed: ({ event }: Arguments) => event.type === 'relayed',
    behavesWell: ({ context }: Arguments) => context.behavesWell,
  },
  actions: {
    say({ context, event }: Arguments): Effect[] {
      assertEvent(event, 'say');
      const { to, message, id, from } = event;
      return [...lead(context, message), send(to, message), send<Said>(from, { type: 'said', id })];
    },
    setBehaviour: ({ event }: Arguments): Effect => {
      assertEvent(event, 'behave');
      return send<Said>(event.from, { type: 'said', id: event.id });
    },
    forward({ context, event }: Arguments): Effect {
      const { from, ...message } = event;
      return send<Heard>(context.test, { type: 'heard', from, message });
    },
    forwardRelayed({ context, event }: Arguments): Effect {
      assertEvent(event, 'relayed');
      return send<Heard>(context.test, { type: 'heard', from: event.source, message: event.message });
    },
    vote({ context, event }: Arguments): Effect {
      assertEvent(event, 'VOTE-REQ');
      const { group, from } = event;
      if (event.readOnly === true) return send<VoteRead>(from, { type: 'VOTE-READ', group, refused: [] });
      return send<VoteYes>(leaderOf(context, group), { type: 'VOTE-YES', group, refused: [] });
    },
    acknowledge({ context, event }: Arguments): Effect {
      assertEvent(event, ['COMMIT', 'ABORT']);
      return send<Ack>(leaderOf(context, event.group), { type: 'ACK', group: event.group });
    },
    report({ context, event }: Arguments): Effect {
      assertEvent(event, 'status');
      return send(event.from, statusOf(context, event.id));
    },
    showNothing({ event }: Arguments): Effect {
      assertEvent(event, 'journal');
      return send<JournalPage>(event.from, { type: 'journalPage', id: event.id, records: [], next: null });
    },
    showEmpty({ event }: Arguments): Effect {
      assertEvent(event, 'scan');
      return send<Page>(event.from, { type: 'page', id: event.id, entries: [], next: null });
    },
  },
}).createMachine({
  id: 'testDouble',
  context: ({ input }) => ({ ...input, behavesWell: false, led: new Set() }),
  on: {
    say: { actions: 'say' },
    behave: { actions: [assign({ behavesWell: ({ event }) => event.well }), 'setBehaviour'] },
    status: { actions: 'report' },
    journal: { actions: 'showNothing' },
    scan: { actions: 'showEmpty' },
    relayed: { actions: 'forwardRelayed' },
    'VOTE-REQ': [{ guard: 'behavesWell', actions: ['forward', 'vote'] }, { actions: 'forward' }],
    COMMIT: [{ guard: 'behavesWell', actions: ['forward', 'acknowledge'] }, { actions: 'forward' }],
    ABORT: [{ guard: 'behavesWell', actions: ['forward', 'acknowledge'] }, { actions: 'forward' }],
    '*': { actions: 'forward' },
  },
});

export interface RelayInput {
  readonly testDouble: Address;
}

/**
 * Occupies the address of a group's leader actor, and forwards the followers' messages to the test double.
 */
export const relay: Statechart<RelayInput, Received<Message>, RelayInput> = setup({
  types: {} as { context: RelayInput; events: Received<Message>; input: RelayInput },
  actions: {
    forwardRelayed: ({ context, event }: { context: RelayInput; event: Received<Message> }): Effect => {
      const { from: source, ...message } = event;
      return send<Relayed>(context.testDouble, { type: 'relayed', source, message });
    },
  },
}).createMachine({
  id: 'relay',
  context: ({ input }) => input,
  on: { '*': { actions: 'forwardRelayed' } },
});

/** Spawns the relay that receives the followers' replies when a leader sends the first message of a group. */
function lead({ self, led }: TestDoubleContext, message: Message): Effect[] {
  if (roleOf(self) !== COORDINATOR || !('group' in message) || typeof message.group !== 'number') return [];
  if (led.has(message.group)) return [];
  led.add(message.group);
  return [spawn('leader', String(message.group), { testDouble: self } satisfies RelayInput)];
}

function leaderOf({ leader }: TestDoubleContext, group: number): Address {
  return addressOf(leader, 'leader', String(group));
}

function statusOf(
  { self, leader, followers }: TestDoubleContext,
  id: number,
): CoordinatorStatus | ParticipantStatus {
  const idle = { id, records: 0, mark: 0, isTidy: true };
  if (nodeOf(self) !== leader)
    return { type: 'participantStatus', ...idle, isMember: true, undecided: [], isDurable: true, reads: 0 };
  return {
    type: 'coordinatorStatus',
    ...idle,
    incarnation: 1,
    followers,
    learner: undefined,
    open: [],
    pending: 0,
  };
}

/** Returns the address of the client through which the test controls a double. */
export function testOf(node: string): Address {
  return addressOf(CLIENTS, `double-${node}`);
}
