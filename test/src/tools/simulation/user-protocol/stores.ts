import { type Address, type LoadProgram, send } from 'synod/runtime';
import { type ClientOperation, defineProtocol, type ProtocolDefinition } from 'synod/simulation';
import { createMachine } from 'xstate';

export type Step = readonly ['r' | 'append', string, number | readonly number[] | null];

interface Store {
  readonly peers: readonly Address[];
  readonly lists: Record<string, number[]>;
}

function run({ lists }: Store, steps: readonly Step[]): Step[] {
  return steps.map(([f, key, value]) => {
    if (f === 'r') return [f, key, lists[key] ?? []];
    lists[key] = [...(lists[key] ?? []), value as number];
    return [f, key, value];
  });
}

/** Runs each transaction on its own copy of some lists, responds, and then sends the transaction to the other nodes. */
const store = createMachine({
  context: ({ input }): Store => ({ peers: input as Address[], lists: {} }),
  on: {
    txn: {
      actions: ({ context, event: { from, steps } }) => {
        const response = send(from, { type: 'committed', steps: run(context, steps) });
        const peers = steps.every(([f]: Step) => f === 'r') ? [] : context.peers;
        return [response, ...peers.map((peer) => send(peer, { type: 'update', steps }))];
      },
    },
    update: { actions: ({ context, event }) => void run(context, event.steps) },
  },
});

export const program: LoadProgram = ({ node, nodes }) => ({
  roles: { store },
  start: [{ role: 'store', input: nodes.filter((peer) => peer !== node).map((peer) => `${peer}/store`) }],
});

const BASE = { name: 'stores', program: import.meta.url, messages: ['update'], sizes: [2], faults: [] };

export function txn(node: number, ...steps: Step[]): ClientOperation {
  return {
    to: `${node}/store`,
    message: { type: 'txn', steps },
    call: { f: 'txn', value: steps },
    result: (response) => ({ value: response.steps }),
  };
}

export function put(node: number, key: string, value: number, session?: string): ClientOperation {
  const { to, message } = txn(node, ['append', key, value]);
  return { to, message, call: { f: 'put', key, value, ...(session && { session }) } };
}

export function get(node: number, key: string, session?: string): ClientOperation {
  return {
    ...txn(node, ['r', key, null]),
    call: { f: 'get', key, ...(session && { session }) },
    result: ({ steps }) => ({ value: steps[0][2].at(-1) ?? null }),
  };
}

/** A protocol whose workload performs the same operations as the model checker, with values that `unique` returns. */
export function stores(
  model: NonNullable<ProtocolDefinition['model']>,
  operationsOf: (unique: () => number) => readonly ClientOperation[],
): ProtocolDefinition {
  let last = 0;
  return {
    ...BASE,
    model,
    clients: 2,
    operations: operationsOf(() => ++last),
    async workload({ client, request, invoke, random }) {
      for (const { to, message, call, result } of operationsOf(() => random.integer(1, 2 ** 40))) {
        const end = invoke({ ...call!, ...(call!.session && { session: `${call!.session}${client}` }) });
        const response = await request(to as Address, message);
        const { outcome = 'ok', ...ending } = result?.(response) ?? {};
        end(outcome, ending);
      }
    },
  };
}

/** Each client writes to node 0 and reads from node 1, which may not have the write yet. */
export const protocol = defineProtocol(stores('sessions', (unique) => [put(0, 'x', unique()), get(1, 'x')]));
