import { join } from 'node:path';
import { expect } from 'chai';
import { connectActorSystem, createActorSystem, type SynodError, TimeoutError } from 'synod';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { moduleBeside } from '../../files.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';
import type * as Machines from './machines.ts';

const machines = moduleBeside('./machines', import.meta.url);
const SOON = { timeoutMs: 200 };
/** Appends text to the count, so that the snapshot does not fit in a journal of {@link TINY}. */
const LARGE = { type: 'add', by: 'x'.repeat(900_000) as never } as const;
const TINY = { journalBytesMax: 500_000, restartsMax: 0, threads: 1, onWarning: () => {} };

/** Checks that a call times out, and returns the codes of the chain of its causes. */
async function causesOf(call: Promise<unknown>): Promise<string[]> {
  const error = (await call.catch((error: unknown) => error)) as SynodError;
  expect(error).to.be.instanceOf(TimeoutError).and.have.property('code', 'SYNOD_TIMEOUT');
  const codes: string[] = [];
  for (let cause = error.cause as SynodError; cause?.code !== undefined; cause = cause.cause as SynodError) {
    expect(error.message)
      .to.include(cause.message)
      .and.not.match(/increase timeoutMs/i);
    codes.push(cause.code);
  }
  return codes;
}

describe('a call to an actor system that times out', () => {
  const folder = useTemporaryFolder();
  let onNodeEnded: () => void;
  let nodeEnded: Promise<void>;
  beforeEach(() => {
    nodeEnded = new Promise((resolve) => {
      onNodeEnded = () => resolve();
    });
  });

  it('names a full disk', async () => {
    await using system = await createActorSystem<typeof Machines>({
      machines,
      dataDir: folder(),
      onNodeEnded,
      ...TINY,
    });
    const counter = await system.start('counter', { id: 'a' });
    counter.send(LARGE).catch(() => {});
    await nodeEnded;
    const calls = [
      counter.ask({ type: 'add' }, SOON),
      counter.waitFor(() => false, SOON),
      system.count({}, SOON),
      system.backUp(join(folder(), 'backup'), SOON),
    ];
    for (const causes of await Promise.all(calls.map(causesOf)))
      expect(causes).to.deep.equal(['SYNOD_DISK_FULL']);
  });

  it('names a thread that is down, but not after its restart', async () => {
    await using system = await createActorSystem<typeof Machines>({
      machines,
      dataDir: folder(),
      threads: 1,
    });
    const counter = await system.start('counter', { id: 'a' });
    await system.crash(0);
    expect(await causesOf(counter.send({ type: 'add' }, SOON))).to.deep.equal(['SYNOD_NODE_DOWN']);
    await system.restart(0);
    expect(await causesOf(counter.waitFor(() => false, SOON))).to.deep.equal([]);
  });

  it('names a lost majority, but not after its return', async () => {
    const replicate = { protocol: 'raft', nodes: 3 } as const;
    await using system = await createActorSystem<typeof Machines>({ machines, dataDir: folder(), replicate });
    const counter = await system.start('counter', { id: 'a' });
    await Promise.all([system.cluster.crash(0), system.cluster.crash(1)]);
    const calls = [
      counter.send({ type: 'add' }, SOON),
      counter.waitFor(() => false, SOON),
      system.count({}, SOON),
    ];
    for (const causes of await Promise.all(calls.map(causesOf)))
      expect(causes).to.deep.equal(['SYNOD_NO_QUORUM']);
    await system.cluster.restart(0);
    expect(await causesOf(counter.waitFor(() => false, SOON))).to.deep.equal([]);
  });

  it('names the full disk of another host', async () => {
    const members = { 0: await freeAddress() };
    const replicate = { protocol: 'raft', node: 0, members } as const;
    await using _ = await createActorSystem({
      machines,
      dataDir: folder(),
      replicate,
      onNodeEnded: () => {},
      ...TINY,
    });
    await using system = await connectActorSystem<typeof Machines>({ machines, members, onNodeEnded });
    const counter = await system.start('counter', { id: 'a' });
    counter.send(LARGE).catch(() => {});
    await nodeEnded;
    const causes = await causesOf(counter.send({ type: 'add' }, SOON));
    expect(causes).to.deep.equal(['SYNOD_NO_QUORUM', 'SYNOD_NOT_REACHED', 'SYNOD_DISK_FULL']);
  });
});
