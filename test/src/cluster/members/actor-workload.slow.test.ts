import { connectActorSystem } from 'synod';
import { isLong } from '../../../long.ts';
import { SYSTEM_OPTIONS, WorkloadRounds } from '../../durable/workload-rounds.ts';
import { Processes } from './processes.ts';

const DURATION_MS = isLong ? 180_000 : 4_000;
const NODES = 3;

describe('the actor simulation workload on three processes', () => {
  it('keeps its guarantees when the leader or all processes are killed with SIGKILL', async () => {
    using rounds = new WorkloadRounds();
    const { machines, ...actorSettings } = SYSTEM_OPTIONS;
    await using processes = await Processes.start('raft', NODES, {
      optionsOf: () => ({ machines, actorSettings }),
    });
    const connect = (name: string) =>
      connectActorSystem({
        machines,
        members: processes.members,
        onNodeEnded: () => {},
        ...rounds.listener(name),
      });
    await using first = await connect('first');
    await using second = await connect('second');
    await using third = await connect('third');
    await rounds.run({
      systems: { first, second, third },
      durationMs: DURATION_MS,
      hasElections: true,
      async crash(random) {
        const { leader = 0 } = await first.status();
        const nodes = random.next() < 0.25 ? first.cluster.nodes : [leader];
        await Promise.all(nodes.map((node) => processes.end(node, 'SIGKILL')));
        await Promise.all(nodes.map((node) => processes.start(node)));
      },
    });
  });
});
