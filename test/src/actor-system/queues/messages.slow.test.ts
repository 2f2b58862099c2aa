import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import type * as Machines from './counted-messages.ts';

const RUNS = 100;

describe('a function of three steps on PostgreSQL', () => {
  const server = usePostgres();

  it('takes at most 20 messages between threads', async () => {
    const machines = moduleBeside('./counted-messages', import.meta.url);
    const { countHere }: typeof Machines = await import(machines.href);
    // Periodic messages depend on the speed of the machine, so one shard and a long lease keep them rare.
    const postgres = {
      connectionString: server().url,
      schema: server().newSchema(),
      shards: 1,
      leaseMs: 60_000,
    };
    await using system = await createActorSystem<typeof Machines>({ machines, postgres, threads: 1 });
    const count = async (id: string): Promise<number> =>
      (await (await system.start('counter', { id })).getSnapshot()).context.count + countHere();
    const before = await count('before');
    for (let run = 0; run < RUNS; run++) await (await system.start('flow', { id: String(run) })).output();
    expect(((await count('after')) - before) / RUNS).to.be.within(10, 20);
  });
});
