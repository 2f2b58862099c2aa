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
    const totals: number[] = [];
    for (let run = 0; run <= RUNS; run++)
      totals.push((await (await system.start('flow', { id: String(run) })).output()) + countHere());
    const counts = totals.slice(1).map((total, run) => total - totals[run]!);
    const median = counts.sort((one, other) => one - other)[RUNS / 2];
    expect(median).to.be.within(10, 20);
  });
});
