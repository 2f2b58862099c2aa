import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import {
  type ActorSystem,
  createActorSystem,
  createCluster,
  kv,
  openKeyValueStore,
  restoreBackup,
} from 'synod';
import { backUpFolder } from '../../../../src/durable/stored/back-up-folder.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { linesOf, temporaryPaths } from '../harness.ts';
import { all } from '../operating/systems.ts';
import type { Chat } from '../streams/follow.ts';

type Machines = typeof import('./machines.ts');
type AnySystem = Pick<ActorSystem<Machines>, 'get' | 'list' | 'count' | 'deadLetters'>;

const COMMON = {
  machines: moduleBeside('./machines', import.meta.url),
  onActorFailed: () => {},
  onDeadLetter: () => {},
};
const EVENTS = ['sleep', 'pay', 'delegate', 'ask', 'follow', 'bug'] as const;

/** Returns everything that a move must preserve. */
async function factsOf(system: AnySystem): Promise<object> {
  return {
    actors: (await all(system.list({}, PATIENT))).sort((a, b) => a.id.localeCompare(b.id)),
    counts: await system.count(),
    history: await all(system.get('order', 'bug').history()),
    timers: (await system.get('order', 'sleep').describe()).timers,
    deadLetters: await all(system.deadLetters()),
  };
}

describe('moving an actor system with a backup', () => {
  const newPath = temporaryPaths();

  for (const isReplicated of [false, true])
    it(`runs no step under two keys if the actors are ${isReplicated ? 'paused' : 'stopped'} before the backup`, async () => {
      const [keys, file, original, target] = [newPath(), newPath(), newPath(), newPath()];
      const open = (options: object) =>
        createActorSystem<typeof import('./busy-machines.ts')>({
          machines: moduleBeside('./busy-machines', import.meta.url),
          ...options,
        });
      const runMore = async () => {
        const before = linesOf(keys).length;
        await until(() => linesOf(keys).length > before + 5);
      };
      {
        const storage = isReplicated ? { replicate: { protocol: 'raft', nodes: 1 } } : { threads: 1 };
        await using system = await open({ dataDir: original, ...storage });
        await system.start('worker', { id: 'w', input: keys, ...PATIENT });
        await runMore();
        if (isReplicated) {
          await system.pause({});
          await system.backUp(file, PATIENT);
        }
      }
      if (!isReplicated) await backUpFolder(original, file, {});
      await restoreBackup({ file, dataDir: target, threads: 2 });
      await using system = await open({ dataDir: target });
      await system.resume({});
      await runMore();
      await system.get('worker', 'w').send({ type: 'finish' }, PATIENT);
      await system.get('worker', 'w').output(PATIENT);
      const rounds = [...new Set(linesOf(keys))].map((line) => Number.parseInt(line, 10));
      expect(rounds).to.deep.equal([...rounds.keys()]);
    });

  it('keeps the keys of running promises, and gives no later promise a key of any other restore', async () => {
    const [keys, file, original] = [newPath(), newPath(), newPath()];
    const [copy, first, second] = [newPath(), newPath(), newPath()];
    /** Waits until the promise of the backup runs again, and then starts a new one. */
    const payAgain = async (system: AnySystem, runs: number) => {
      await until(() => linesOf(keys).length === runs + 1);
      await system.get('order', 'o').send({ type: 'pay' }, PATIENT);
      await until(() => linesOf(keys).length === runs + 2);
    };
    {
      await using system = await createActorSystem<Machines>({
        ...COMMON,
        dataDir: original,
        closeGraceMs: 0,
      });
      await (await system.start('order', { id: 'o', input: keys })).ask({ type: 'pay' });
      await system.backUp(file);
    }
    cpSync(original, copy, { recursive: true });
    await restoreBackup({ file: file, dataDir: first });
    await restoreBackup({ file: file, dataDir: second, nodes: 1 });
    for (const dataDir of [original, copy, first, second]) {
      const runs = linesOf(keys).length;
      const replicate = dataDir === second && { replicate: { protocol: 'raft', nodes: 1 } as const };
      await using system = await createActorSystem<Machines>({
        ...COMMON,
        dataDir,
        closeGraceMs: 0,
        ...replicate,
      });
      await payAgain(system, runs);
    }
    const [inFlight, ...later] = linesOf(keys);
    expect(later.filter((key) => key === inFlight)).to.have.length(4);
    expect(new Set(later).size).to.equal(5);
  });

  it('preserves all actors from three threads to a replicated system to one thread', async () => {
    const [keys, file, first, second, third] = [newPath(), newPath(), newPath(), newPath(), newPath()];
    let facts: object;
    {
      await using system = await createActorSystem<Machines>({ ...COMMON, dataDir: first, threads: 3 });
      const bank = await system.start('bank', { id: 'b' });
      for (const id of EVENTS) {
        const order = await system.start('order', { id, input: keys });
        await Promise.all(Array.from({ length: 40 }, () => order.send({ type: 'tick' }, PATIENT)));
        await order.send({ type: id });
      }
      await rejectionOf(system.get('order', 'absent').send({ type: 'tick' }));
      await until(async () => (await bank.getSnapshot()).value === 'asked' && linesOf(keys).length === 1);
      await until(async () => (await system.count()).byStatus.error === 1);
      facts = await factsOf(system);
      const link = newPath();
      symlinkSync(join(first, '0'), link, 'junction');
      const own = ['cluster.json', 'in-use.lock', '7', '0/journal/data.mdb'].map((name) => join(first, name));
      for (const target of [...own, join(link, 'new'), first, join(newPath(), 'no folder')])
        expect((await rejectionOf(system.backUp(target))).message, target).to.include('file: expected');
      await system.backUp(join(first, 'monday.backup'));
      await Promise.all([system.backUp(file), system.backUp(file)]);
    }
    const mismatch = await rejectionOf(createActorSystem({ ...COMMON, dataDir: first, threads: 2 }));
    expect(mismatch.message).to.include('backUp').and.include('restoreBackup');

    await restoreBackup({ file, dataDir: second, nodes: 1 });
    {
      const replicate = { protocol: 'raft', nodes: 1 } as const;
      await using system = await createActorSystem<Machines>({ ...COMMON, dataDir: second, replicate });
      expect(await factsOf(system)).to.deep.equal(facts);
      await until(() => linesOf(keys).length >= 2);
      expect(await codeOf(system.backUp(file, { signal: AbortSignal.abort() }))).to.equal('SYNOD_GIVEN_UP');
      expect(await codeOf(system.backUp(join(second, 'cluster.json')))).to.equal('SYNOD_BAD_OPTION');
      await system.backUp(file, { timeoutMs: Number.POSITIVE_INFINITY });
      await system.cluster.crash(0);
      expect((await rejectionOf(system.backUp(file, { timeoutMs: 20 }))).message).to.match(/\b20 ms/);
    }

    expect(await restoreBackup({ file, dataDir: third, threads: 1 })).to.include({ threads: 1 });
    await using system = await createActorSystem<Machines>({ ...COMMON, dataDir: third });
    expect(await factsOf(system)).to.deep.equal(facts);
    writeFileSync(`${keys}.fixed`, '');
    await system.get('order', 'bug').retry();
    await system.get('order', 'delegate').send({ type: 'finish' });
    await system.get('bank', 'b').send({ type: 'open' });
    await until(async () => (await system.count({ machine: 'order' })).byStatus.done === 4);
    await until(() => linesOf(keys).length >= 3);
    expect(new Set(linesOf(keys)).size).to.equal(1);
  });

  it('keeps the windows of rates and their unused budget on another number of threads', async () => {
    const [file, source, dataDir] = [newPath(), newPath(), newPath()];
    const call = (system: ActorSystem<Machines>, number: number) =>
      Promise.all([...'abcd'].map((key) => system.start('limited', { id: `${key}${number}`, ...PATIENT })));
    {
      await using system = await createActorSystem<Machines>({ ...COMMON, dataDir: source, threads: 1 });
      for (const actor of await call(system, 1)) await actor.output(PATIENT);
      await system.backUp(file, PATIENT);
    }
    await restoreBackup({ file, dataDir, threads: 2 });
    await using system = await createActorSystem<Machines>({ ...COMMON, dataDir });
    for (const actor of await call(system, 2)) await actor.output(PATIENT);
    const waiting = await call(system, 3);
    // The shards serve these later attempts only after they have considered the waiting ones.
    for (const key of 'efgh') await (await system.start('limited', { id: key, ...PATIENT })).output(PATIENT);
    for (const actor of waiting)
      expect((await actor.describe(PATIENT)).invocations[0]).to.include({ isWaitingForPermit: true });
  });

  it('leaves nothing behind if an id is too long, the file is damaged, or the restore is aborted', async () => {
    const [source, file, parent] = [newPath(), newPath(), newPath()];
    // This character takes two bytes in a replicated key.
    const id = '\x01'.repeat(500);
    {
      await using system = await createActorSystem<Machines>({ ...COMMON, dataDir: source, threads: 1 });
      await system.start('bank', { id });
    }
    await backUpFolder(source, file, {});
    expect(await codeOf(backUpFolder(source, join(source, 'cluster.json'), {}))).to.equal('SYNOD_BAD_OPTION');
    for (const [name, options] of [
      ['file', { file: newPath(), dataDir: parent }],
      ['file', { file: source, dataDir: parent }],
      ['dataDir', { file, dataDir: file }],
      ['dataDir', { file, dataDir: join(file, 'data') }],
    ] as const)
      expect((await rejectionOf(restoreBackup(options))).message).to.include(`${name}: expected`);
    mkdirSync(parent);
    const dataDir = join(parent, 'new', 'data');
    expect((await rejectionOf(restoreBackup({ file, dataDir, nodes: 1 }))).message).to.include(
      JSON.stringify(`bank/${id}`),
    );
    expect(await codeOf(restoreBackup({ file, dataDir, nodes: 1, threads: 1 }))).to.equal('SYNOD_BAD_OPTION');
    expect(await codeOf(restoreBackup({ file, dataDir: source, threads: 2 }))).to.equal('SYNOD_BAD_OPTION');
    const controller = new AbortController();
    const onProgress = (part: number): void => void (part > 0.5 && controller.abort());
    const aborted = restoreBackup({ file, dataDir, signal: controller.signal, onProgress });
    expect(await codeOf(aborted)).to.equal('SYNOD_GIVEN_UP');
    const whole = readFileSync(file);
    for (const content of [whole.subarray(0, -1), whole.with(19, 0), whole.with(200, whole[200]! ^ 1)]) {
      writeFileSync(file, content);
      expect(await codeOf(restoreBackup({ file, dataDir }))).to.equal('SYNOD_BAD_BACKUP');
    }
    expect(readdirSync(parent)).to.deep.equal([]);
  });

  it('rejects threads for a backup that has another application', async () => {
    const [file, dataDir] = [newPath(), newPath()];
    {
      await using cluster = await createCluster({
        protocol: 'raft',
        nodes: 1,
        application: kv,
        journal: 'memory',
      });
      await openKeyValueStore(await cluster.client()).put('colour', 'blue');
      await cluster.backUp(file);
    }
    expect((await rejectionOf(restoreBackup({ file, dataDir, threads: 1 }))).message).to.include('"kv"');
    expect(existsSync(dataDir)).to.equal(false);
  });

  it('changes the number of threads of a closed folder on the command line', async () => {
    const [source, file, dataDir] = [newPath(), newPath(), newPath()];
    {
      await using system = await createActorSystem<Machines>({ ...COMMON, dataDir: source, threads: 1 });
      for (const id of ['a', 'b', 'c']) await system.start('bank', { id });
    }
    const main = fileURLToPath(new URL('dist/src/cli/main.js', ROOT));
    const synod = (...args: string[]): string =>
      execFileSync(process.execPath, [main, ...args], { encoding: 'utf8' });
    synod('backup', file, '--data', source);
    expect(synod('restore', file, '--data', dataDir, '--threads', '2')).to.include('threads: 2');
    await using system = await createActorSystem<Machines>({ ...COMMON, dataDir, threads: 2 });
    for (const id of ['a', 'b', 'c'])
      expect((await system.get('bank', id).getSnapshot()).value).to.equal('closed');
  });

  for (const [kind, layout] of [
    ['threads', { threads: 1 }],
    ['a cluster', { replicate: { protocol: 'raft', nodes: 1 } }],
  ] as const)
    it(`never gives the offset of a lost event to another one, in ${kind}`, async () => {
      const [first, second] = [newPath(), newPath()];
      const open = async (file?: string) => {
        const dataDir = newPath();
        if (file !== undefined)
          await restoreBackup({ file, dataDir, ...('replicate' in layout && { nodes: 1 }) });
        return createActorSystem<typeof import('../streams/machines.ts')>({
          machines: moduleBeside('../streams/machines', import.meta.url),
          dataDir,
          ...layout,
          ...(file === undefined && { emitted: { eventsMax: 100 } }),
        });
      };
      /** Emits three events, and returns all offsets after the given one. */
      const emit = async (chat: Chat, after: number, earlier = 0): Promise<number[]> => {
        for (let count = 0; count < 3; count++) await chat.ask({ type: 'note' }, PATIENT);
        const offsets: number[] = [];
        for await (const { offset } of chat.events({ after }))
          if (offsets.push(offset) === earlier + 3) break;
        return offsets;
      };
      const expectGone = async (chat: Chat, offsets: readonly number[]): Promise<void> => {
        for (const after of offsets)
          expect(await codeOf(chat.events({ after }).next())).to.equal('SYNOD_EVENTS_GONE');
      };
      const lost: number[] = [];
      {
        await using system = await open();
        const chat = await system.start('chat', { id: 'c' });
        await emit(chat, 0);
        await system.backUp(first);
        lost.push(...(await emit(chat, 3)));
        await emit(await system.start('chat', { id: 'later' }), 0);
      }
      let kept: number[];
      {
        await using system = await open(first);
        const chat = system.get('chat', 'c');
        kept = await emit(chat, 0, 3);
        expect(kept).to.deep.equal([1, 2, 3, kept[3], kept[3]! + 1, kept[3]! + 2]);
        await expectGone(chat, lost);
        const later = await system.start('chat', { id: 'later' });
        await emit(later, 0);
        await expectGone(later, [1]);
        await system.backUp(second);
        lost.push(...(await emit(chat, kept.at(-1)!)));
      }
      {
        await using system = await open(second);
        const chat = system.get('chat', 'c');
        expect((await emit(chat, 3, 3)).slice(0, 3)).to.deep.equal(kept.slice(3));
        await expectGone(chat, lost);
      }
      await using system = await open(first);
      await emit(system.get('chat', 'c'), 3);
      await expectGone(system.get('chat', 'c'), kept.slice(3));
    });

  it('keeps the previous file if the system closes during a backup', async () => {
    const folder = newPath();
    const file = join(folder, 'backup');
    mkdirSync(folder);
    writeFileSync(file, 'previous');
    const system = await createActorSystem<Machines>({ ...COMMON, dataDir: newPath(), threads: 2 });
    const code = codeOf(system.backUp(file));
    await system[Symbol.asyncDispose]();
    expect(await code).to.equal('SYNOD_CLOSED');
    await until(() => readdirSync(folder).length === 1);
    expect(readFileSync(file, 'utf8')).to.equal('previous');
  });
});
