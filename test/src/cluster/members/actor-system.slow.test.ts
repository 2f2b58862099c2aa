import { expect } from 'chai';
import { connectActorSystem } from 'synod';
import { moduleBeside } from '../../../files.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';
import { Processes } from './processes.ts';

type Machines = typeof import('../../durable/machines.ts');
const machines = moduleBeside('../../durable/machines', import.meta.url);

describe('an actor system with one process per node', () => {
  it("resumes promises and delays when the leader's process is killed", async () => {
    await using processes = await Processes.start('raft', 3, { optionsOf: () => ({ machines }) });
    const { members } = processes;
    await using system = await connectActorSystem<Machines>({ machines, members, onNodeEnded: () => {} });
    const worker = await system.start('worker', { id: 'a' });
    const counter = await system.start('counter', { id: 'a' });
    const counts: number[] = [];
    counter.subscribe(({ context }) => counts.push(context.count));
    await counter.send({ type: 'add' });
    const job = await system.start('job', { id: 'a', input: { ms: 1 } });
    // On a busy machine, the second promise may have finished too.
    await worker.waitFor((snapshot) => !snapshot.matches('first'));

    const leader = (await system.status()).leader!;
    await processes.end(leader, 'SIGKILL');
    const longTimeout = { timeoutMs: WAIT_MS_MAX };
    expect((await counter.ask({ type: 'add' }, longTimeout)).context.count).to.equal(2);
    const { context } = await worker.waitFor(({ status }) => status === 'done', longTimeout);
    // The keys show a single run of each promise, regardless of which node ran it.
    const [, incarnation] = context.keys[0]!.split('@');
    // The number of the second depends on whether the leader has changed before it started.
    expect(context.keys.map((key) => key.replace(/second#\d+/, 'second#N'))).to.deep.equal([
      `worker/a/0.(machine).first#1@${incarnation}`,
      `worker/a/0.(machine).second#N@${incarnation}`,
    ]);
    const { context: done } = await job.waitFor(({ status }) => status === 'done', longTimeout);
    expect(done.results).to.deep.equal([1, 2]);
    await counter.waitFor(({ context }) => context.count === 2);
    expect(counts.at(-1)).to.equal(2);

    await processes.start(leader);
    await system.cluster.whenUp(leader);
    await system.cluster.settled();
    const snapshot = await counter.getSnapshot({ consistency: 'stale', node: leader });
    expect(snapshot.context.count).to.equal(2);
  });
});
