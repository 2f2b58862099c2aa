import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { createCluster, type SynodError } from 'synod';
import { moduleBeside, nodeArguments } from '../../files.ts';

const options = { protocol: 'raft', nodes: 3, journal: 'memory' } as const;

async function errorOf(work: Promise<AsyncDisposable>): Promise<SynodError> {
  const cluster = await work.catch((error: SynodError) => error);
  if (cluster instanceof Error) return cluster;
  await cluster[Symbol.asyncDispose]();
  return expect.fail('the cluster started, but should have failed');
}

describe('createCluster when no node can load its program', () => {
  const modules: readonly (readonly [how: string, code: string, error: string, message: RegExp])[] = [
    ['throws', 'throw new Error("no licence here")', 'SYNOD_MODULE_FAILED', /no licence here/],
    [
      'has a missing import',
      'import "data:text/javascript,export {a} from \'no-such\'"',
      'SYNOD_MODULE_FAILED',
      /no-such/,
    ],
    ['exits the thread', 'process.exit(3)', 'SYNOD_START_FAILED', /node \d did not start: .* code 3/],
    ['waits forever', 'await new Promise(() => {})', 'SYNOD_START_FAILED', /not ready after 1000 ms/],
    ['loops forever', 'for (;;);', 'SYNOD_START_FAILED', /not ready after 1000 ms/],
  ];
  for (const [how, code, expected, message] of modules) {
    it(`reports the cause if the module ${how}`, async () => {
      const module = `data:text/javascript,${encodeURIComponent(code)}`;
      const application = { name: 'echo', module, apply: () => 1, query: () => 1 };
      // The limit must outlast the thread's own imports, during which stopping it can abort Node.js (nodejs/node#63323).
      const limit = expected === 'SYNOD_START_FAILED' ? { loadingMsMax: 1000 } : {};
      const error = await errorOf(createCluster({ ...options, application, ...limit }));
      expect(error).to.have.property('code', expected);
      expect(error.message).to.match(message);
    });
  }

  it('lets the other nodes finish their imports if the module throws on one node', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'synod-loading-'));
    try {
      // The first thread to create the folder `first` throws. The others take longer, and leave a file.
      const code = `
        import { mkdirSync, writeFileSync } from 'node:fs';
        import { setTimeout } from 'node:timers/promises';
        import { threadId } from 'node:worker_threads';
        const folder = ${JSON.stringify(folder)};
        let isFirst = true;
        try { mkdirSync(folder + '/first'); } catch { isFirst = false; }
        if (!isFirst) await setTimeout(200);
        if (!isFirst) writeFileSync(folder + '/' + threadId, '');
        throw new Error('no licence here');`;
      const module = `data:text/javascript,${encodeURIComponent(code)}`;
      const application = { name: 'echo', module, apply: () => 1, query: () => 1 };
      const error = await errorOf(createCluster({ ...options, application }));
      expect(error).to.have.property('code', 'SYNOD_MODULE_FAILED');
      expect(readdirSync(folder)).to.have.length(3);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('reports the cause if the heap is too small to start a thread', async () => {
    // The V8 of Node.js 26 can abort the process if one of its background threads finds a heap full ("Check failed:
    // GetTimerForCollectionRequest(kind).IsStarted()"). So this test has its own process, without those threads.
    const script = nodeArguments(moduleBeside('./programs/tiny-heap', import.meta.url));
    const { stdout } = await promisify(execFile)(process.execPath, ['--single-threaded', ...script]);
    expect(stdout).to.match(/^SYNOD_NODE_DIED: .*memory.*Raise memoryMbMax/);
  });

  it('suggests a fix if the module starts a cluster on import', async () => {
    const { started } = (await import(moduleBeside('./programs/self-starter', import.meta.url).href)) as {
      started: Promise<AsyncDisposable>;
    };
    const error = await errorOf(started);
    expect(error).to.have.property('code', 'SYNOD_NESTED_CLUSTER');
    expect(error.message).to.match(/its own module.*isMainThread/);
  });
});
