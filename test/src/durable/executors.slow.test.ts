import { expect } from 'chai';
import { createActorSystem, createCluster, openActors } from 'synod';
import { type CodedError, rejectionOf } from '../../errors.ts';
import { inLongRuns, isLong } from '../../long.ts';
import { PATIENT } from '../../timeouts.ts';
import { until } from '../../until.ts';
import { impatient, ledgers } from './acceptance-applications.ts';
import {
  describeModes,
  Harness,
  linesOf,
  MACHINES,
  type Machines,
  release,
  temporaryPaths,
} from './harness.ts';

/** Long enough that an ordinary action is not mistaken for a hang on a busy host. */
const HUNG_MS = 1500;

describeModes(
  'user code that exits or blocks its thread',
  [...inLongRuns('in-memory'), 'durable', 'replicated', 'partitioned', 'postgres'],
  { hungMs: HUNG_MS },
  ({ harness, newPath }) => {
    const start = (id: string) => harness().system.start('ledger', { id, ...PATIENT });
    const executorEnds = () => harness().warningsWith('SYNOD_EXECUTOR_ENDED').length;

    async function expectPoisoned(id: string): Promise<void> {
      await until(() => harness().failuresOf(id).length > 0);
      expect(
        harness()
          .failuresOf(id)
          .map(({ error }) => error.code),
      ).to.deep.equal(['SYNOD_POISONOUS_EVENT']);
    }

    afterEach('check that no node has crashed', () => expect(harness().endedNodes).to.deep.equal([]));

    for (const [how, attempts, title] of [
      ['hang', 1, 'fails an actor the first time that its action hangs'],
      ['exit', 3, 'fails an actor whose action has exited the thread three times'],
    ] as const)
      it(`${title}, and other actors continue with their states and promises`, async () => {
        const [file, taskFile] = [newPath(), newPath()];
        const endsBefore = executorEnds();
        const [culprit, neighbour] = await Promise.all([start(how), start(`beside ${how}`)]);
        const task = await harness().system.start('task', {
          id: `task beside ${how}`,
          input: { file: taskFile },
        });
        await neighbour.ask({ type: 'add', value: 'earlier' });
        const [, , { context }] = await Promise.all([
          neighbour.send({ type: 'add', value: 'before' }, PATIENT),
          rejectionOf(culprit.ask({ type: 'misbehave', how, file }, PATIENT)),
          neighbour.ask({ type: 'add', value: 'after' }, PATIENT),
        ]);
        expect(context.entries).to.deep.equal(['earlier', 'before', 'after']);
        await expectPoisoned(how);
        expect(linesOf(file)).to.have.length(attempts);
        await until(() => executorEnds() >= endsBefore + attempts);
        expect(executorEnds()).to.equal(endsBefore + attempts);
        await until(() => harness().deadLettersOf(how).length > 0);

        release(taskFile);
        const key = await task.output(PATIENT);
        expect([...new Set(linesOf(taskFile))]).to.deep.equal([`key ${key}`]);
        expect(harness().failuresOf(neighbour.id)).to.deep.equal([]);
      });

    for (const [how, attempts, title] of [
      ['hang', 1, 'fails an actor the first time that its promise hangs after an await'],
      ['exit', 3, 'fails an actor whose promise has exited the thread three times'],
    ] as const)
      it(title, async () => {
        const file = newPath();
        const id = `promise ${how}`;
        await harness().system.start('task', { id, input: { file, how }, ...PATIENT });
        await expectPoisoned(id);
        expect(linesOf(file).filter((line) => line === how)).to.have.length(attempts);
      });

    it('applies an event once if its first attempt exits the thread', async () => {
      const file = newPath();
      const ledger = await start('survivor');
      const { context } = await ledger.ask({ type: 'misbehave', how: 'exitOnce', file }, PATIENT);
      expect(context.entries).to.deep.equal(['exitOnce']);
      expect(linesOf(file)).to.have.length(2);
      expect(harness().failuresOf('survivor')).to.deep.equal([]);
    });

    for (const type of ['spawn', 'spawnChild'])
      it(`keeps the idempotency key of an unnamed promise that exits the thread on startup: ${type}`, async () => {
        const file = newPath();
        release(file);
        const spawner = await harness().system.start('spawner', { id: type, ...PATIENT });
        await spawner.send({ type, input: { file, how: 'exitOnce', isImmediate: true } }, PATIENT);
        const { context } = await spawner.waitFor((snapshot) => snapshot.context.keys.length > 0, PATIENT);
        const keys = linesOf(file).filter((line) => line.startsWith('key '));
        expect(keys).to.deep.equal(Array(2).fill(`key ${context.keys[0]}`));
      });
  },
);

describe('executors of a replicated system', () => {
  const newPath = temporaryPaths();

  it('distributes the actors across the configured number of threads', async () => {
    await using harness = await Harness.open('replicated', newPath(), { threads: 2, nodes: 1 });
    const threads = Array.from({ length: 16 }, async (_, id) => {
      const ledger = await harness.system.start('ledger', { id: String(id), ...PATIENT });
      return (await ledger.ask({ type: 'addThread' }, PATIENT)).context.entries[0];
    });
    expect(new Set(await Promise.all(threads)).size).to.equal(2);
  });

  it('opens the same data folder with any number of partitions, or none', async () => {
    const dataDir = newPath();
    const ids = Array.from({ length: 16 }, (_, id) => String(id));
    for (const [round, partitions] of (isLong ? [undefined, 12, 2, undefined] : [undefined, 12]).entries()) {
      const replicate = { protocol: 'raft', nodes: 3, ...(partitions && { partitions }) } as const;
      await using system = await createActorSystem<Machines>({ machines: MACHINES, dataDir, replicate });
      const busyNodes = Math.min(partitions ?? 0, 3);
      await until(async () => {
        const { executors = [] } = await system.status();
        return executors.filter((executor) => executor.partitions > 0).length === busyNodes;
      });
      const threads = ids.map(async (id) => {
        const ledger = await system.start('ledger', { id, ...PATIENT });
        const { entries } = (await ledger.ask({ type: 'addThread' }, PATIENT)).context;
        expect(entries).to.have.length(round + 1);
        return entries[round];
      });
      expect(new Set(await Promise.all(threads)).size).to.equal(busyNodes || 1);
    }
  });

  it('processes a burst that outlasts the election timeout without an election or a repeated action', async () => {
    const settings = { heartbeatMs: 50, electionTimeoutMs: 2000, quorumTimeoutMs: 4000 };
    await using system = await createActorSystem<Machines>({
      machines: MACHINES,
      dataDir: newPath(),
      threads: 1,
      replicate: { protocol: 'raft', nodes: 3, settings },
    });
    const file = newPath();
    const ledger = await system.start('ledger', { id: 'a', ...PATIENT });
    const { leader } = await system.status();
    const event = { type: 'misbehave', how: 'compute', file } as const;
    await Promise.all(Array.from({ length: 300 }, () => ledger.send(event, PATIENT)));
    expect((await ledger.getSnapshot(PATIENT)).context.entries).to.have.length(300);
    expect(linesOf(file)).to.have.length(300);
    expect((await system.status()).leader).to.equal(leader);
  });

  it('does not blame an actor of another application for a hang', async () => {
    await using cluster = await createCluster({
      protocol: 'raft',
      nodes: 1,
      application: [impatient, ledgers],
      onWarning: () => {},
    });
    const client = await cluster.client();
    const failures: string[] = [];
    const onActorFailed = (id: string, error: unknown) =>
      failures.push(`${id} ${(error as CodedError).code}`);
    const culprit = await openActors(client, impatient, { onActorFailed }).start({ id: 'culprit' });
    const innocent = await openActors(client, ledgers, { onActorFailed }).start({ id: 'innocent' });
    const [, { context }] = await Promise.all([
      // This timeout is below the default hungMs, so the call fails unless the application's own setting
      // applies.
      rejectionOf(
        culprit.ask({ type: 'misbehave', how: 'hang', file: newPath() }, { timeoutMs: 25_000 }),
      ).then(({ code }) => expect(code).to.equal('SYNOD_POISONOUS_EVENT')),
      innocent.ask({ type: 'add', value: 1 }, PATIENT),
    ]);
    expect(context.entries).to.deep.equal([1]);
    await until(() => failures.length > 0);
    expect(failures).to.deep.equal(['culprit SYNOD_POISONOUS_EVENT']);
  });
});
