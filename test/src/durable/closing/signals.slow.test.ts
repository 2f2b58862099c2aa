import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { moduleBeside, nodeArguments } from '../../../files.ts';

async function startServer() {
  const child = spawn(process.execPath, nodeArguments(moduleBeside('./signalled-server', import.meta.url)));
  const exited = once(child, 'exit');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const nextLine = async (): Promise<unknown> => (await lines.next()).value;
  expect(await nextLine()).to.equal('started');
  async function expectToSurvive(signal: NodeJS.Signals): Promise<void> {
    child.kill(signal);
    child.stdin.write('\n');
    expect(await nextLine()).to.equal('alive');
  }
  return { child, exited, nextLine, expectToSurvive, [Symbol.dispose]: () => void child.kill('SIGKILL') };
}

describe("the drain of a framework's server", () => {
  it('outlasts repeated SIGTERMs and a doubled SIGINT', async () => {
    using server = await startServer();
    for (const signal of ['SIGTERM', 'SIGTERM', 'SIGTERM', 'SIGINT', 'SIGINT'] as const)
      await server.expectToSurvive(signal);
    // A drain that was cut short would have aborted the step by now.
    await sleep(2500);
    server.child.stdin.end();
    expect([await server.nextLine(), await server.exited]).to.deep.equal(['finished', [null, 'SIGTERM']]);
  });

  it('ends at a second SIGINT that comes a second later', async () => {
    using server = await startServer();
    await server.expectToSurvive('SIGINT');
    await sleep(1200);
    server.child.kill('SIGINT');
    expect(await server.exited).to.deep.equal([null, 'SIGINT']);
  });
});
