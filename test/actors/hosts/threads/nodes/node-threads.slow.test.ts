import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import { expect } from 'chai';
import { NodeThread, NodeThreads } from '../../../../../actors/hosts/threads/nodes/node-threads.ts';
import { useTemporaryFolder } from '../../../../temporary-folder.ts';
import { Workbench } from '../workbench.ts';

const ping = { type: 'ping', text: 'x' } as never;

const OPTIONS = { memoryMbMax: undefined, loadingMsMax: 10_000 };

/** Returns the URL of a module that creates the file `mark` when it is loaded. */
function markingModule(mark: string): string {
  const code = `import { writeFileSync } from 'node:fs'; writeFileSync(${JSON.stringify(mark)}, '')`;
  return `data:text/javascript,${encodeURIComponent(code)}`;
}

describe('spare node thread', () => {
  const folder = useTemporaryFolder();

  it('preloads the program after keepSpare, and is handed out only once', async () => {
    const mark = join(folder(), 'mark');
    const module = markingModule(mark);
    const threads = new NodeThreads({ ...OPTIONS, module, spareAfterMs: 0 });
    const other = threads.take();
    expect(existsSync(mark)).to.equal(false);
    threads.keepSpare();
    while (!existsSync(mark)) await sleep(5);
    const first = threads.take();
    expect(first).not.to.equal(threads.take());
    await Promise.all([first.close(), other.close(), threads.close()]);
  });

  it('preloads the program and its worker before the node starts, if the host names the worker', async () => {
    const marks = [join(folder(), 'program'), join(folder(), 'worker')] as const;
    const modules = { module: markingModule(marks[0]), preloadedWorker: markingModule(marks[1]) };
    const threads = new NodeThreads({ ...OPTIONS, ...modules, spareAfterMs: undefined });
    threads.startEarly(1);
    while (!marks.every((mark) => existsSync(mark))) await sleep(5);
    await threads.close();
  });

  for (const [isInMemory, expected] of [
    [false, 2],
    [true, 0],
  ] as const)
    it(`starts ${expected} threads early for two nodes ${isInMemory ? 'without' : 'with'} files, and loads no program`, async () => {
      const mark = join(folder(), 'mark');
      const threads = new NodeThreads({
        ...OPTIONS,
        module: markingModule(mark),
        isInMemory,
        spareAfterMs: undefined,
      });
      const started: Worker[] = [];
      const note = (thread: Worker): void => void started.push(thread);
      process.on('worker', note);
      threads.startEarly(2);
      await threads.close();
      process.off('worker', note);
      expect(started.map(({ threadId }) => threadId)).to.deep.equal(Array(expected).fill(-1));
      expect(existsSync(mark)).to.equal(false);
    });

  it('reports the cause to the node that has taken it if it exits while it preloads', async () => {
    const code = `setTimeout(() => { throw new Error('broken'); }); await new Promise(() => {});`;
    const program = `data:text/javascript,${encodeURIComponent(code)}`;
    const thread = new NodeThread(OPTIONS);
    thread.preload({ program, worker: 'node:os', memoryMbMax: undefined });
    expect(await thread.run({} as never, [], new AbortController().signal).catch(String)).to.match(/broken/);
    await thread.close();
  });

  it('exits and fails the node that takes it when preloading exceeds the time limit', async () => {
    const mark = join(folder(), 'mark');
    const thread = new NodeThread({ ...OPTIONS, loadingMsMax: 300 });
    thread.prepare(`${markingModule(mark)};await new Promise(() => {})`);
    while (!existsSync(mark)) await sleep(5);
    const failure = await thread.run({} as never, [], new AbortController().signal).catch(String);
    expect(failure).to.match(/not ready after 300 ms/);
    await thread.close();
  });

  it('runs restarted and added nodes, and exits with the host in any state', async () => {
    for (const waitMs of [0, 100]) {
      await using bench = new Workbench(folder(), { spareThreadAfterMs: 0 });
      await bench.host.start(['a', 'b', 'c']);
      await sleep(waitMs);
      await bench.host.kill('b');
      await bench.host.start(['b']);
      expect(await bench.ask('b', ping)).to.include({ text: 'x' });
      await sleep(waitMs);
      await bench.host.add(`d${waitMs}`);
      expect(await bench.ask(`d${waitMs}`, ping)).to.include({ text: 'x' });
      await sleep(waitMs);
      expect(bench.ended).to.deep.equal([]);
    }
  });
});
