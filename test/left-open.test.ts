import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect } from 'chai';
import { createMachine, fromPromise } from 'xstate';
import { createTestSystem } from '../src/tools/testing/index.ts';
import { releaseHandles } from './left-open.ts';

const DAY_MS = 86_400_000;

describe('a socket and a child process that a test file leaves open', () => {
  it('are reported, and do not stall a later test system', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const socket = connect(port, '127.0.0.1');
    await Promise.all([once(server, 'connection'), once(socket, 'connect')]);
    const child = spawn(process.execPath, ['-e', 'process.stdin.resume()']);
    try {
      expect(releaseHandles()).to.include.members([
        `a socket on port ${port}`,
        `the process ${process.execPath} -e process.stdin.resume()`,
      ]);
      const waiter = createMachine({ invoke: { src: fromPromise(() => new Promise(() => {})) } });
      await using system = await createTestSystem({ machines: { waiter }, startMs: 0, realWaitMs: DAY_MS });
      await system.start('waiter', { id: '1' });
      await system.advance(1000);
      expect(system.now()).to.equal(1000);
    } finally {
      child.kill();
      socket.destroy();
      await Promise.all([once(child, 'close'), once(server.close(), 'close')]);
    }
  });
});
