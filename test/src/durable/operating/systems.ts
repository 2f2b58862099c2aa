import type { AnyStateMachine } from 'xstate';
import {
  createTestSystem,
  type TestSystem,
  type TestSystemOptions,
} from '../../../../src/durable/testing/index.ts';

type Machines = Record<string, AnyStateMachine>;
export type Open = (options: TestSystemOptions<Machines>) => Promise<TestSystem<Machines>>;

const KINDS = {
  durable: { threads: 3 },
  replicated: { replicate: { protocol: 'raft', nodes: 3 } },
  partitioned: { replicate: { protocol: 'raft', nodes: 3, partitions: 12 } },
} as const;

/** Defines the same tests for a durable system with several threads and for replicated systems. */
export function describeEachSystem(title: string, define: (open: Open) => void): void {
  for (const [kind, settings] of Object.entries(KINDS))
    describe(`${title} in a ${kind} system`, () =>
      define(
        (options) => createTestSystem({ onActorFailed: () => {}, ...settings, ...options } as never) as never,
      ));
}

export async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}

export async function idsOf(actors: AsyncIterable<{ readonly id: string }>): Promise<string[]> {
  return (await all(actors)).map(({ id }) => id).sort();
}
