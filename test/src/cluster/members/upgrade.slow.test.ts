import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { connectCluster, openKeyValueStore } from 'synod';
import { checkLinearizability, HistoryRecorder } from '../../../../src/tools/checks/index.ts';
import { isLong } from '../../../long.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';
import { Processes } from './processes.ts';

const KEYS = ['a', 'b', 'c'];
/** Writers without a pause take the processors from the processes that are starting. */
const PAUSE_MS = 20;

describe('releases with different wire versions', () => {
  it('interoperate during a rolling upgrade under write load', async () => {
    await using processes = await Processes.start('raft', 3);
    await using cluster = await connectCluster({ members: processes.members, onNodeEnded: () => {} });
    const recorder = new HistoryRecorder();
    const last = new Map<string, string>();
    let isOver = false;
    const writers = KEYS.map(async (key) => {
      const store = openKeyValueStore(await cluster.client({ timeoutMs: WAIT_MS_MAX }));
      for (let number = 0; !isOver; number++) {
        const written = recorder.invoke({ process: key, f: 'put', key, value: String(number) });
        await store.put(key, String(number));
        written('ok');
        last.set(key, String(number));
        const other = KEYS[number % KEYS.length]!;
        const read = recorder.invoke({ process: key, f: 'get', key: other });
        read('ok', { value: ((await store.get(other)) as string | undefined) ?? null });
        if (!isLong) await pause(PAUSE_MS);
      }
    });

    // A release two versions ahead is incompatible, and both sides report it.
    await processes.end(2, 'SIGTERM');
    processes.preloaded = ['./wire-4.js'];
    const refused = processes.start(2).catch(() => {});
    const reason = 'it supports wire versions 4 to 4, but node 0 supports 2 to 2';
    const hasWarned = (node: number) =>
      processes.warnings.some((warning) => warning.startsWith(`node ${node}`) && warning.includes(reason));
    while (!hasWarned(0) || !hasWarned(2)) await pause(10);
    await processes.end(2, 'SIGKILL');
    await refused;

    processes.preloaded = ['./wire-3.js'];
    for (const node of [2, 0, 1]) {
      await processes.end(node, 'SIGTERM');
      await processes.start(node);
      await cluster.whenUp(node);
      // The first upgraded node has no peer that supports the new version.
      if (node === 2) expect(existsSync(processes.sentFile)).to.equal(false);
      const before = last.get('a');
      while (last.get('a') === before) await pause(10);
    }
    expect(existsSync(processes.sentFile)).to.equal(true);
    isOver = true;
    await Promise.all(writers);

    const limits = { clock: performance, timeLimitMs: WAIT_MS_MAX };
    expect(checkLinearizability(recorder.history, 'kv', limits).verdict).to.equal('ok');
    await cluster.settled();
    const store = openKeyValueStore(await cluster.client());
    for (const node of cluster.nodes)
      for (const key of KEYS)
        expect(await store.get(key, { consistency: 'stale', node })).to.equal(last.get(key));
  });
});
