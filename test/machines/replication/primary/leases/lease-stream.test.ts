import { expect } from 'chai';
import { LeaseStream } from '../../../../../machines/replication/primary/leases/lease-stream.ts';
import type {
  LeaseData,
  LeaseHeartbeat,
} from '../../../../../machines/replication/primary/leases/messages.ts';
import fc from '../../../../fast-check.ts';

const SIZES = [0, 10, 256 * 1024, 256 * 1024 + 1, 1_500_000];

describe('LeaseStream', () => {
  it('delivers each frame once and in order, however messages are lost, repeated and reordered', async () => {
    const step = fc.record({
      kind: fc.constantFrom('push', 'deliver', 'deliver', 'repeat', 'lose', 'tick'),
      pick: fc.nat(100),
    });
    const property = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const ends = [new LeaseStream('1/end', 1), new LeaseStream('0/end', 1)];
      const sent: string[][] = [[], []];
      const received: string[][] = [[], []];
      const network: { to: number; message: LeaseData | LeaseHeartbeat }[] = [];
      const describe = (frame: Uint8Array) => `${frame.byteLength} ${frame[0]} ${frame.at(-1)}`;
      const flush = () => {
        for (const [from, end] of ends.entries())
          for (const effect of end.takeEffects())
            if (effect.effect === 'send')
              network.push({ to: 1 - from, message: effect.message as LeaseData });
      };
      const deliver = ({ to, message }: (typeof network)[number]) => {
        for (const [, frame] of ends[to]!.receive(message))
          received[1 - to]!.push(describe(frame as Uint8Array));
        flush();
      };
      const tick = () => {
        for (const end of ends) {
          end.tick();
          end.requestHeartbeat();
        }
        flush();
      };
      for (const [number, { kind, pick }] of steps.entries()) {
        if (kind === 'push') {
          const frame = new Uint8Array(SIZES[pick % SIZES.length]!).fill(number);
          sent[pick % 2]!.push(describe(frame));
          ends[pick % 2]!.push(['frame', frame]);
          flush();
        } else if (kind === 'tick') {
          tick();
        } else if (network.length > 0) {
          const [taken] = network.splice(pick % network.length, 1);
          if (kind === 'repeat') network.push(taken!);
          if (kind !== 'lose') deliver(taken!);
        }
      }
      for (let ticks = 0; ticks < 12; ticks++) {
        tick();
        while (network.length > 0) deliver(network.shift()!);
      }
      expect(received).to.deep.equal(sent);
    });
    await fc.assert(property, { numRuns: 60 });
  });
});
