/* Textbook protocols, each with the published bugs that its argument names. */
import { type Address, decode, encode, persist, send } from 'synod/runtime';
import type { DefinedProtocol, ProtocolDefinition } from 'synod/simulation';
import { assign, createMachine, raise } from 'xstate';
import type { Any } from '../../../durable/functions/harness.ts';
import { protocolOf } from './given-program.ts';

/** Runs one `peer` on each node. Its context has `me`, `others`, the `initial` fields, and those of the last `store`. */
export function peers(
  { delays, ...config }: Any,
  initial: object,
  changes: Partial<ProtocolDefinition>,
): DefinedProtocol {
  const peer = createMachine({ context: ({ input }: Any) => input, ...config }, { delays });
  return protocolOf(
    ({ node, nodes, journal, random }) => {
      const others = nodes.filter((other) => other !== node).map((other) => `${other}/peer`);
      const stored = decode(journal.get(['state']) ?? encode({})) as object;
      return {
        roles: { peer },
        start: [
          {
            role: 'peer',
            input: { me: `${node}/peer`, others, random, ...structuredClone(initial), ...stored },
          },
        ],
      };
    },
    { sizes: [3], faults: undefined as never, ...changes },
  );
}

export const store = (state: object) => persist({ key: ['state'], value: encode(state) });
const broadcast = (all: Address[], message: Any) => all.map((to) => send(to, message));
const withSender = (all: string[], { from }: Any) => [...new Set([...all, from])].sort();
export const does = (action: (context: Any, event: Any) => unknown) => ({
  actions: ({ context, event }: Any) => action(context, event),
});
const atMostOne =
  (state: string) =>
  ({ actors }: Any) =>
    actors('peer').filter(({ value }: Any) => value === state).length <= 1;

export function paxos(bug?: 'promise not stored' | 'promise not raised'): DefinedProtocol {
  const on = {
    propose: does((self, { ballot, from }) => {
      if (self.hasProposed) return send(from, { type: 'proposed' });
      Object.assign(self, { hasProposed: true, ballot, best: [0, ballot] });
      return [
        save(self),
        send(from, { type: 'proposed' }),
        ...broadcast([self.me, ...self.others], { type: 'prepare', ballot }),
      ];
    }),
    prepare: does((self, { ballot, from }) => {
      if (ballot <= self.promised) return [];
      self.promised = ballot;
      return [
        ...(bug === 'promise not stored' ? [] : [save(self)]),
        send(from, { type: 'promise', accepted: self.accepted }),
      ];
    }),
    promise: does((self, event) => {
      if (self.ballot === 0 || self.promises.length === 2) return [];
      self.promises = withSender(self.promises, event);
      if (event.accepted[0] > self.best[0]) self.best = [...event.accepted];
      return self.promises.length < 2
        ? []
        : broadcast([self.me, ...self.others], { type: 'accept', ballot: self.ballot, value: self.best[1] });
    }),
    accept: does((self, { ballot, value }) => {
      if (ballot < self.promised) return [];
      if (bug !== 'promise not raised') self.promised = ballot;
      self.accepted = [ballot, value];
      self.votes[ballot] = value;
      return save(self);
    }),
  };
  const save = ({ promised, accepted, votes, hasProposed }: Any) =>
    store({ promised, accepted, votes, hasProposed });
  return peers(
    { on },
    { promised: 0, accepted: [0, 0], votes: {}, hasProposed: false, ballot: 0, best: [], promises: [] },
    {
      operations: [1, 2, 3].map((ballot) => ({
        to: `${ballot - 1}/peer`,
        message: { type: 'propose', ballot },
      })),
      invariants: {
        agreement({ actors }) {
          const votes = [1, 2, 3].map((ballot) =>
            actors<Any>('peer').flatMap(({ context }) => context.votes[ballot] ?? []),
          );
          return new Set(votes.filter(({ length }) => length >= 2).flat()).size <= 1;
        },
      },
    },
  );
}

export function raftElection(bug?: 'stale vote'): DefinedProtocol {
  const campaign = { timeout: { target: 'candidate', reenter: true } };
  const delays = ({ me }: Any) => 150 + 50 * Number(me[0]);
  const grant = does((self, { term, from }) => {
    self.term = term;
    return [store({ term }), send(from, { type: 'vote', term })];
  });
  const config = {
    initial: 'follower',
    on: {
      requestVote: {
        guard: ({ context, event }: Any) => event.term > context.term,
        target: '.follower',
        ...grant,
      },
    },
    states: {
      follower: { after: campaign },
      candidate: {
        entry: does((self) => [
          store({ term: ++self.term }),
          ...broadcast(self.others, { type: 'requestVote', term: self.term }),
        ]).actions,
        after: campaign,
        on: {
          vote: {
            guard: ({ context, event }: Any) => bug !== undefined || event.term === context.term,
            target: 'leader',
          },
        },
      },
      leader: {},
    },
    delays: { timeout: ({ context }: Any) => delays(context) },
  };
  return peers(
    config,
    { term: 0 },
    {
      operations: [],
      invariants: {
        'election safety'({ actors }) {
          const terms = actors<Any>('peer').flatMap(({ value, context }) =>
            value === 'leader' ? [context.term] : [],
          );
          return new Set(terms).size === terms.length;
        },
      },
    },
  );
}

export function ricartAgrawala(
  bug?: 'both defer',
  changes: Partial<ProtocolDefinition> = {},
): DefinedProtocol {
  const answer = (defers: (self: Any, event: Any) => boolean) =>
    does((self, event) => {
      self.seen = Math.max(self.seen, event.stamp);
      return defers(self, event) ? self.deferred.push(event.from) : send(event.from, { type: 'grant' });
    });
  const states = {
    idle: {
      on: {
        ask: answer(() => false),
        enter: {
          target: 'waiting',
          actions: assign(({ context, event }: Any) => ({
            client: event.from,
            grants: 0,
            stamp: context.seen + 1,
          })),
        },
      },
    },
    waiting: {
      entry: does(({ others, stamp }) => broadcast(others, { type: 'ask', stamp })).actions,
      on: {
        ask: answer(({ stamp, me }, event) =>
          stamp === event.stamp ? bug !== undefined || me < event.from : stamp < event.stamp,
        ),
        grant: { actions: assign({ grants: ({ context }: Any) => context.grants + 1 }) },
      },
      always: { guard: ({ context }: Any) => context.grants === 2, target: 'critical' },
    },
    critical: {
      on: { ask: answer(() => true) },
      after: {
        5: {
          target: 'idle',
          ...does((self) => [
            send(self.client, { type: 'left' }),
            ...broadcast(self.deferred.splice(0), { type: 'grant' }),
          ]),
        },
      },
    },
  };
  return peers(
    { initial: 'idle', states },
    { seen: 0, deferred: [] },
    {
      faults: ['delay'],
      operations: [0, 1].map((node) => ({ to: `${node}/peer`, message: { type: 'enter' } })),
      invariants: { exclusion: atMostOne('critical') },
      ...changes,
    },
  );
}

/** Node 2 grants a lease for 100 ms. Its holder counts them from its request, so it is safe while the clocks agree. */
export function lease(): DefinedProtocol {
  const states = {
    free: {
      on: {
        acquire: {
          target: 'asked',
          ...does((_, { from }) => [send(from, { type: 'ok' }), send('2/peer', { type: 'ask' })]),
        },
        ask: { target: 'granted', ...does((_, { from }) => send(from, { type: 'grant' })) },
      },
    },
    granted: { after: { 100: 'free' } },
    asked: { entry: raise({ type: 'expire' }, { delay: 100 }), on: { grant: 'holding' } },
    holding: {},
    expired: {},
  };
  return peers(
    { initial: 'free', states, on: { expire: '.expired' } },
    {},
    {
      faults: ['loss', 'reordering', 'duplication', 'client-loss'],
      operations: [0, 1].map((node) => ({ to: `${node}/peer`, message: { type: 'acquire' } })),
      invariants: { exclusion: atMostOne('holding') },
    },
  );
}
