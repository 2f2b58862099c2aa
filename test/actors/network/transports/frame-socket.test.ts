import { PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { expect } from 'chai';
import { VirtualClock } from '../../../../actors/hosts/simulated/virtual-clock.ts';
import { FrameSocket } from '../../../../actors/network/transports/frame-socket.ts';

/** Both ends of an in-memory connection. While `isCut` is set, writes are dropped silently. */
class Connection {
  readonly clock = new VirtualClock();
  readonly ended: string[] = [];
  readonly #ways = [new PassThrough(), new PassThrough()] as const;

  constructor() {
    for (const end of [0, 1] as const) {
      const socket = this.#ways[end];
      const write = socket.write.bind(socket);
      const other = this.#ways[1 - end]!;
      // Deliver each end's writes to the other end.
      socket.write = ((piece: Uint8Array) => !this.isCut && other.push(piece)) as typeof write;
      new FrameSocket(socket, this.clock, 1000, {
        frame: () => {},
        closed: (reason) => this.ended.push(`${end} at ${this.clock.now()} ms: ${reason?.message}`),
      }).trust();
    }
  }

  isCut = false;

  async pass(ms: number): Promise<void> {
    const untilMs = this.clock.now() + ms;
    while ((this.clock.nextMs ?? Number.POSITIVE_INFINITY) <= untilMs) {
      this.clock.step();
      await turn();
    }
  }
}

describe('an idle FrameSocket', () => {
  it('stays open because both sides send heartbeats', async () => {
    const connection = new Connection();
    await connection.pass(60_000);
    expect(connection.ended).to.deep.equal([]);
  });

  it('closes within seconds when the peer goes silent without closing the connection', async () => {
    const connection = new Connection();
    await connection.pass(10_000);
    connection.isCut = true;
    await connection.pass(6000);
    expect(connection.ended).to.deep.equal([
      '0 at 15000 ms: nothing was received for 4000 ms',
      '1 at 15000 ms: nothing was received for 4000 ms',
    ]);
  });
});

describe('a FrameSocket that receives a frame slowly', () => {
  it('reports the progress until the frame is complete', async () => {
    const clock = new VirtualClock();
    const [sending, receiving] = [new PassThrough(), new PassThrough()];
    const written: Buffer[] = [];
    sending.write = ((piece: Buffer) => written.push(Buffer.from(piece)) > 0) as typeof sending.write;
    const sender = new FrameSocket(sending, clock, 1000, { frame: () => {}, closed: () => {} });
    sender.send(new Uint8Array(396));
    sender.flush();
    const bytes = Buffer.concat(written);
    const events: string[] = [];
    new FrameSocket(receiving, clock, 1000, {
      frame: () => events.push('frame'),
      arriving: () => events.push('arriving'),
      closed: () => {},
    }).trust();
    for (let offset = 0; offset < bytes.length; offset += 100) {
      receiving.push(bytes.subarray(offset, offset + 100));
      await turn();
      clock.after(60, () => {});
      clock.step();
    }
    expect(events).to.deep.equal(['arriving', 'arriving', 'frame']);
  });
});
