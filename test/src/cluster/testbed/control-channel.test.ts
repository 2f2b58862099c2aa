import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { VirtualClock } from '../../../../actors/hosts/simulated/virtual-clock.ts';
import { ControlChannel, SILENCE_MS_MAX } from '../../../../src/cluster/testbed/control-channel.ts';

/** Connects a master with a watchdog. `up` is the watchdog's output. */
function connect() {
  const [up, down] = [new PassThrough(), new PassThrough()];
  const received: unknown[] = [];
  const handlers = {
    receive: (message: unknown) => void received.push(message),
    text: (line: string) => void received.push(`text: ${line}`),
    broken: (problem: string) => void received.push(`broken: ${problem}`),
  };
  const master = new ControlChannel('master', up, down, handlers);
  const watchdog = new ControlChannel('watchdog', down, up, handlers);
  return { up, received, master, watchdog };
}

describe('ControlChannel', () => {
  it('separates its messages from other output, even from an unfinished line', async () => {
    const { up, received, watchdog } = connect();
    up.write('Welcome!\r\nYou have mail');
    watchdog.send({ bytes: Uint8Array.of(10, 255) });
    await nextTurn();
    expect(received).to.deep.equal([
      'text: Welcome!',
      'text: You have mail',
      { bytes: Uint8Array.of(10, 255) },
    ]);
  });

  it('breaks once at a damaged message', async () => {
    const { up, received, watchdog } = connect();
    up.write('synod<AAAA\n');
    watchdog.send('late');
    await nextTurn();
    expect(received).to.have.length(1);
    expect(received[0]).to.include('broken: has sent an unreadable message');
  });

  it('stays open while heartbeats arrive, and breaks when they stop', async () => {
    const { received, master, watchdog } = connect();
    const clock = new VirtualClock();
    const runUntil = async (ms: number): Promise<void> => {
      while (clock.now() < ms && clock.step()) await nextTurn();
    };
    for (const channel of [master, watchdog]) channel.keepAlive(clock);
    await runUntil(4 * SILENCE_MS_MAX);
    expect(received).to.deep.equal([]);
    watchdog.close();
    await runUntil(6 * SILENCE_MS_MAX);
    expect(received).to.deep.equal(['broken: has been silent for 15 s']);
  });
});
