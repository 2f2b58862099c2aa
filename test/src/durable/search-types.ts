import { type ActorFilter, type ActorSystem, type Client, fromMachine, openActors } from 'synod';
import type { Attributes } from 'synod/actor';
import { openInspector } from 'synod/inspector';
import { createTestSystem } from 'synod/testing';
import { createMachine, type SnapshotFrom, setup } from 'xstate';

const order = setup({ types: {} as { context: { customer?: string; items: number[] } } }).createMachine({
  context: { items: [] },
});
const plain = createMachine({});

const attributes = {
  order: ({ context }) => ({ customer: context.customer, item: context.items, isEmpty: !context.items[0] }),
} satisfies Attributes<{ order: typeof order }>;

type Module = { order: typeof order; plain: typeof plain; attributes: typeof attributes };

/** Compile-time tests: the function is never called, and each marked line must be a type error. */
export async function typesOf(
  system: ActorSystem<Module>,
  untyped: ActorSystem,
  client: Client,
): Promise<void> {
  system.list({ machine: 'order', attributes: { customer: 'c-7', item: 3, isEmpty: false }, status: 'done' });
  system.list({ isStranded: true } as ActorFilter<'order' | 'plain'>);
  await system.retry({ machine: 'order', attributes: { item: 3 } });
  untyped.list({ machine: 'any', attributes: { any: 1 } });
  await openInspector(system);
  // @ts-expect-error: unknown attribute.
  system.list({ machine: 'order', attributes: { costumer: 'c-7' } });
  // @ts-expect-error: the value has the wrong type.
  await system.count({ machine: 'order', attributes: { customer: 7 } });
  // @ts-expect-error: a filter has one element.
  system.list({ machine: 'order', attributes: { item: [3] } });
  // @ts-expect-error: this machine has no function.
  system.list({ machine: 'plain', attributes: { customer: 'c-7' } });
  // @ts-expect-error: attributes need a machine.
  system.list({ attributes: { customer: 'c-7' } });
  // @ts-expect-error: a date cannot be indexed.
  void ({ order: () => ({ at: new Date() }) } satisfies Attributes<{ order: typeof order }>);

  const annotated = {
    order: ({ context }: SnapshotFrom<typeof order>) => (context.customer ? { a: 1 } : { b: '' }),
  };
  const test = await createTestSystem({ machines: { order, attributes: annotated } });
  test.list({ machine: 'order', attributes: { a: 1, b: '' } });
  // @ts-expect-error: the value has the wrong type.
  test.list({ machine: 'order', attributes: { b: 1 } });

  const application = fromMachine(order, {
    module: '',
    attributes: ({ context }) => ({ item: context.items }),
  });
  openActors(client, application).list({ attributes: { item: 3 } });
  // @ts-expect-error: unknown attribute.
  openActors(client, application).list({ attributes: { itme: 3 } });
}
