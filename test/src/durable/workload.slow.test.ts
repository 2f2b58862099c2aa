import { join } from 'node:path';
import { createActorSystem } from 'synod';
import { inLongRuns, isLong } from '../../long.ts';
import { SYSTEM_OPTIONS, WorkloadRounds } from './workload-rounds.ts';

const DURATION_MS = isLong ? 180_000 : 4_000;
const NODES = 3;

describe("the simulator's actor workload on real threads", () => {
  it('satisfies all invariants in a durable system while shards crash', async () => {
    using rounds = new WorkloadRounds();
    await using system = await createActorSystem({
      ...SYSTEM_OPTIONS,
      ...rounds.listener('system'),
      dataDir: join(rounds.folder, 'data'),
      threads: NODES,
    });
    await rounds.run({
      systems: { system },
      durationMs: DURATION_MS,
      hasElections: false,
      async crash(random) {
        const shards = random.next() < 0.3 ? system.nodes : [random.integer(0, NODES - 1)];
        await Promise.all(shards.map((shard) => system.crash(shard)));
        await Promise.all(shards.map((shard) => system.restart(shard)));
      },
    });
  });

  for (const protocol of ['paxos', ...inLongRuns('raft')] as const) {
    it(`satisfies all invariants in a system replicated by ${protocol} while leaders crash`, async () => {
      using rounds = new WorkloadRounds();
      await using system = await createActorSystem({
        ...SYSTEM_OPTIONS,
        ...rounds.listener('system'),
        dataDir: join(rounds.folder, 'data'),
        replicate: { protocol, nodes: NODES },
        threads: 2,
      });
      await rounds.run({
        systems: { system },
        durationMs: DURATION_MS / 2,
        hasElections: true,
        async crash() {
          const { leader = 0 } = await system.status();
          await system.cluster.crash(leader);
          await system.cluster.restart(leader);
        },
      });
    });
  }
});
