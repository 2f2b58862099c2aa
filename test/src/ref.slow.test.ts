import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { moduleBeside, nodeArguments } from '../files.ts';

const PROGRAM = nodeArguments(moduleBeside('./cluster/programs/leave-open', import.meta.url));

describe('a process that leaves an actor system and a cluster open', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  function launch(name: string, ref: boolean): ChildProcess {
    const temporary = join(folder, name);
    mkdirSync(temporary);
    return spawn(process.execPath, [...PROGRAM, join(temporary, 'data'), String(ref)], {
      env: { ...process.env, TMPDIR: temporary },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
  }

  it('exits cleanly after its last call with `ref: false`, and keeps running with `ref: true`', async () => {
    const staying = launch('staying', true);
    await once(staying.stdout!, 'data');
    // Started second, so the first process would have exited by the time this one does, if it were going to.
    const ending = launch('ending', false);
    const [printed, exit] = await Promise.all([text(ending.stdout!), once(ending, 'exit')]);
    expect([printed, ...exit]).to.deep.equal(['1\n', 0, null]);
    expect(staying.exitCode).to.equal(null);
    staying.kill();
    await once(staying, 'exit');

    expect(readdirSync(join(folder, 'ending'))).to.deep.equal(['data']);
    const dataDir = join(folder, 'ending', 'data');
    expect(readdirSync(dataDir)).to.have.members(['0', 'cluster.json']);
    const machines = moduleBeside('./durable/machines', import.meta.url);
    await using system = await createActorSystem<typeof import('./durable/machines.ts')>({
      machines,
      dataDir,
    });
    expect((await system.get('counter', 'a').getSnapshot()).context.count).to.equal(1);
  });
});
