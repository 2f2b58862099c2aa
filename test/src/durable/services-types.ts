import type { Pool } from 'pg';
import { setup } from 'xstate';
import { type AsyncServices, fromSteps, type Provide, type Steps } from '../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../src/durable/testing/index.ts';
import { createActorSystem } from '../../../src/index.ts';

declare class Billing {
  readonly url: string;
  readonly invoices: { count(): number };
  charge(cents: number): string;
  find<Row>(query: string): Promise<Row>;
}
type Services = AsyncServices<{ billing: Billing }>;

const checkout = fromSteps(async (steps: Steps<number, { type: 'go' }, Services, { done: number }>) => {
  const { billing } = steps.services;
  const [receipt, count, row]: [Promise<string>, Promise<number>, Promise<Date>] = [
    billing.charge(1),
    billing.invoices.count(),
    billing.find<Date>(''),
  ];
  // @ts-expect-error Data cannot be read.
  void billing.url;
  // @ts-expect-error The state has a type.
  steps.setState({ done: 'all' });
  await (({ sleep }: Steps) => sleep('in a helper', 1))(steps);
  // @ts-expect-error The callee needs an input.
  await steps.call<typeof page>('count', 'page');
  return [receipt, count, row];
});
const page = setup({ types: { input: '' as string } }).createMachine({});
declare const provide: Provide<{ checkout: typeof checkout }, undefined, AsyncServices<{ mail(): void }>>;
declare const billing: Billing;
type Machines = { checkout: typeof checkout; page: typeof page; provide: typeof provide };

const system = await createActorSystem<Machines>({ machines: '', services: { billing, mail() {} } });
export const done: number | undefined = (await system.get('checkout', '1').getSnapshot()).context.state?.done;
// @ts-expect-error `provide` needs another service.
await createActorSystem<Machines>({ machines: '', services: { billing } });
// @ts-expect-error A method is missing.
await createTestSystem({ machines: { checkout }, services: { billing: {} } });
await createTestSystem({ machines: { page }, services: { anything: billing } });
// A callback makes TypeScript check the options before it has inferred the result of `provide`.
await createTestSystem({
  machines: { page, provide: () => ({ page: { services: { billing } } }) },
  onAttemptFailed: (_, error) => console.log(error),
});
await createTestSystem({
  machines: { page, provide: (url: string) => ({ page: { services: { billing, url } } }) },
  config: 'url',
  onAttemptFailed: (_, error) => console.log(error),
});

interface Cache {
  (key: string): boolean;
  read(key: string): string;
  read(keys: string[]): string[];
  maybe(): number | Promise<number>;
  // biome-ignore lint/suspicious/noExplicitAny: an untyped method
  untyped(): any;
}
declare const { pool, cache }: AsyncServices<{ pool: Pool; cache: Cache }>;
export const rows: { id: number }[] = (await pool.query<{ id: number }>('select $1', [1])).rows;
export const count: number | null = (await pool.query({ text: 'select 1' })).rowCount;
export const results: [Promise<boolean>, Promise<string>, Promise<string[]>, Promise<number>, Promise<Date>] =
  [cache('a'), cache.read('a'), cache.read(['a']), cache.maybe(), cache.untyped()];
// @ts-expect-error No overload accepts a number.
void cache.read(1);
