// A linearizable register for several writers, after Attiya, Bar-Noy and Dolev (1995) and Lynch and Shvartsman (1997).
import {
  type Address,
  decode,
  encode,
  type LoadProgram,
  persist,
  type Received,
  send,
  spawn,
} from 'synod/runtime';
import { assertEvent, assign, setup } from 'xstate';

/** Versions are ordered by `count`, and then by the request that wrote them. */
type Version = { count: number; writer: string; value: number | null };
type Request = { type: 'read' } | { type: 'write'; value: number };
/** `chosen` is the version that an earlier attempt of the same write has chosen. */
type Task = { replicas: Address[]; request: Received<Request>; chosen: Version | undefined };
type Replica = { replicas: Address[]; version: Version; written: Record<string, Version>; busy: Address[] };

const NONE: Version = { count: 0, writer: '', value: null };
const isNewer = (a: Version, b: Version) => a.count > b.count || (a.count === b.count && a.writer > b.writer);

/** Performs one request: asks a majority for the newest version, and then stores a version on a majority. */
export const operation = setup({
  types: {} as {
    input: Task;
    context: Task & { version: Version; responders: Address[] };
    events: Received<{ type: 'version' | 'stored'; version: Version }>;
  },
  guards: {
    hasMajority: ({ context }) => context.responders.length > context.replicas.length / 2,
    // A read must store what it returns. Otherwise a later read could return an older value.
    maySkipStore: () => false,
    isUpToDate: ({ context, event }) => !isNewer(context.version, event.version),
  },
  actions: {
    count: assign(({ context, event }) => ({
      responders: [...new Set([...context.responders, event.from])].sort(),
    })),
    compare: assign(({ context, event }) =>
      isNewer(event.version, context.version) ? { version: event.version } : {},
    ),
    choose: assign(({ context: { request, version, chosen } }) => {
      if (request.type === 'read') return { responders: [] };
      return {
        responders: [],
        version: chosen ?? { count: version.count + 1, writer: request.from, value: request.value },
      };
    }),
    query: ({ context }) => context.replicas.map((to) => send(to, { type: 'query' })),
    store: ({ context: { replicas, version } }) => replicas.map((to) => send(to, { type: 'store', version })),
    respond: ({ context }) => send(context.request.from, { type: 'value', value: context.version.value }),
  },
}).createMachine({
  id: 'operation',
  context: ({ input }) => ({ ...input, version: NONE, responders: [] }),
  output: ({ context }) => context.request.from,
  initial: 'querying',
  states: {
    querying: {
      entry: 'query',
      after: { 50: { target: 'querying', reenter: true } },
      on: { version: { actions: ['count', 'compare'] } },
      always: { guard: 'hasMajority', target: 'choosing', actions: 'choose' },
    },
    choosing: { always: [{ guard: 'maySkipStore', target: 'finished' }, { target: 'storing' }] },
    storing: {
      entry: 'store',
      after: { 50: { target: 'storing', reenter: true } },
      on: { stored: { guard: 'isUpToDate', actions: 'count' } },
      always: { guard: 'hasMajority', target: 'finished' },
    },
    finished: { type: 'final', entry: 'respond' },
  },
});

/** Keeps the newest version, and spawns an operation for each request. */
const replica = setup({
  types: {} as {
    input: Replica;
    context: Replica;
    events: Received<
      Request | { type: 'query' } | { type: 'store'; version: Version } | { type: 'done'; output: Address }
    >;
  },
  guards: { isNew: ({ context, event }) => !context.busy.includes(event.from) },
  actions: {
    begin: ({ context: { replicas, written, busy }, event: request }) => {
      busy.push(request.from);
      return spawn('operation', request.from, { replicas, request, chosen: written[request.from] });
    },
    end: assign(({ context, event }) => {
      assertEvent(event, 'done');
      return { busy: context.busy.filter((client) => client !== event.output) };
    }),
    report: ({ context, event }) => send(event.from, { type: 'version', version: context.version }),
    keep: ({ context, event }) => {
      assertEvent(event, 'store');
      if (isNewer(event.version, context.version)) context.version = event.version;
      // A client repeats its request, and the write must not take effect twice. This example never forgets a write.
      context.written[event.version.writer] = event.version;
      const record = { key: ['versions', event.version.writer], value: encode(event.version) };
      return [persist(record), send(event.from, { type: 'stored', version: event.version })];
    },
  },
}).createMachine({
  id: 'replica',
  context: ({ input }) => input,
  on: {
    read: { guard: 'isNew', actions: 'begin' },
    write: { guard: 'isNew', actions: 'begin' },
    done: { actions: 'end' },
    query: { actions: 'report' },
    store: { actions: 'keep' },
  },
});

export const program: LoadProgram = ({ nodes, journal }) => {
  const versions = [...journal.range(['versions'])].map(([, bytes]) => decode<Version>(bytes));
  const input: Replica = {
    replicas: nodes.map((node): Address => `${node}/replica`),
    version: versions.reduce((newest, version) => (isNewer(version, newest) ? version : newest), NONE),
    written: Object.fromEntries(versions.map((version) => [version.writer, version])),
    busy: [],
  };
  return { roles: { replica, operation }, start: [{ role: 'replica', input }] };
};
