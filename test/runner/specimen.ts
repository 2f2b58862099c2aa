/* Tests with the faults that the runner must report. file-runner.slow.test.ts selects them by their titles. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { Worker } from 'node:worker_threads';
import { expect } from 'chai';
import fc from '../fast-check.ts';
import { seeds } from '../seeds.ts';

describe('specimen', () => {
  it('passes with seeds', () => expect([...seeds(3)]).to.have.length(3));

  it('passes with a property', async () => {
    await fc.assert(
      fc.property(fc.nat(), (number) => console.log(`drawn ${number}`)),
      { numRuns: 3 },
    );
  });

  it(`doesn't like "$seed" 12`, () => {
    for (const seed of seeds(5)) expect(seed).not.to.equal(12);
  });

  it('has a cause', async () => {
    await fc.assert(fc.property(fc.constant(1), (number) => void expect(number).to.equal(2)));
  });

  it('leaks', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    await once(connect((server.address() as AddressInfo).port, '127.0.0.1'), 'connect');
    spawn(process.execPath, ['-e', 'process.stdin.resume()']);
    new Worker('setInterval(() => {}, 1000)', { eval: true }).unref();
    setInterval(() => {}, 1000);
  });

  it('never settles', async function () {
    // Mocha starts the timeout after the first `await`, and that timer would keep the process alive.
    await new Promise(setImmediate);
    this.test!.clearTimeout();
    await new Promise(() => {});
  });

  it('exits', () => process.exit(0));

  it('is killed', () => process.kill(process.pid, 'SIGKILL'));
});
