import { expect } from 'chai';
import { FrameReader } from '../../../../actors/network/transports/frame-socket.ts';
import fc from '../../../fast-check.ts';

const FRAME_BYTES_MAX = 1000;

/** Encodes frames as a byte stream. */
function stream(frames: readonly Uint8Array[]): Buffer {
  return Buffer.concat(
    frames.flatMap((frame) => {
      const header = Buffer.alloc(4);
      header.writeUInt32BE(frame.length);
      return [header, frame];
    }),
  );
}

describe('FrameReader', () => {
  it('reassembles frames from chunks of any size, and skips empty frames', async () => {
    const frames = fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 12 });
    await fc.assert(
      fc.property(frames, fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1 }), (sent, pieces) => {
        const received: Uint8Array[] = [];
        const reader = new FrameReader(FRAME_BYTES_MAX, (frame) => received.push(frame));
        const bytes = stream(sent);
        for (let position = 0, next = 0; position < bytes.length; next++) {
          const length = pieces[next % pieces.length]!;
          reader.read(bytes.subarray(position, position + length));
          position += length;
        }
        const whole = sent.filter(({ length }) => length > 0);
        expect(received.map((frame) => Buffer.from(frame).toString('hex'))).to.deep.equal(
          whole.map((frame) => Buffer.from(frame).toString('hex')),
        );
      }),
    );
  });

  it('rejects an oversized frame from its header alone', () => {
    const reader = new FrameReader(FRAME_BYTES_MAX, () => {});
    const header = Buffer.alloc(4);
    header.writeUInt32BE(FRAME_BYTES_MAX + 1);
    expect(() => reader.read(header))
      .to.throw('1001 bytes')
      .with.property('code', 'SYNOD_BAD_FRAME');
  });
});
