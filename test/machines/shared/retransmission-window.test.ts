import { expect } from 'chai';
import { RetransmissionWindow } from '../../../machines/shared/retransmission-window.ts';
import fc from '../../fast-check.ts';

describe('RetransmissionWindow', () => {
  it('matches a map of the unacknowledged items while it grows, wraps and is acknowledged out of order', async () => {
    const round = fc.record({
      pushes: fc.nat(100),
      inOrder: fc.nat(100),
      offsets: fc.array(fc.integer({ min: -2, max: 130 })),
    });
    await fc.assert(
      fc.property(fc.array(round, { maxLength: 20 }), (rounds) => {
        const window = new RetransmissionWindow<{ number: number }>();
        const model = new Map<number, { number: number }>();
        let next = 1;
        const acknowledge = (number: number) => {
          expect(window.acknowledge(number)).to.equal(model.get(number));
          expect(window.at(number)).to.equal(undefined);
          model.delete(number);
        };
        for (const { pushes, inOrder, offsets } of rounds) {
          for (const end = next + pushes; next < end; next++) {
            model.set(next, { number: next });
            window.push(model.get(next)!);
          }
          for (let count = 0; count < inOrder; count++) acknowledge(window.first);
          for (const offset of offsets) acknowledge(window.first + offset);
          const visited: unknown[] = [];
          window.forEach((item) => void visited.push(item), 0);
          expect(visited).to.deep.equal([...model.values()]);
          window.forEach(({ number }) => void expect(number).to.be.at.least(next - 5), next - 5);
          const first = Math.min(next, ...model.keys());
          expect([window.first, window.next, window.size]).to.deep.equal([first, next, next - first]);
          expect(window.some(({ number }) => number === first + 1)).to.equal(model.has(first + 1));
        }
      }),
    );
  });

  it('moves the send cursor to the first unacknowledged item on a rewind', () => {
    const window = new RetransmissionWindow();
    for (const item of [{}, {}, {}]) window.push(item);
    window.nextToSend = window.next;
    window.acknowledge(1);
    window.rewind();
    expect(window.nextToSend).to.equal(2);
  });

  it('reports a repeated gap as new only after it is forgotten or the window is rewound', () => {
    const window = new RetransmissionWindow();
    expect([2, 2, 3].map((gap) => window.noteGap(gap))).to.deep.equal([true, false, true]);
    window.forgetGap();
    expect(window.noteGap(3)).to.equal(true);
    window.rewind();
    expect(window.noteGap(3)).to.equal(true);
  });

  it('lists the unacknowledged items, and numbers new items as requested after it is cleared', () => {
    const window = new RetransmissionWindow<{ readonly name: string }>();
    for (const name of 'abc') window.push({ name });
    window.acknowledge(2);
    expect(window.toArray()).to.deep.equal([{ name: 'a' }, { name: 'c' }]);
    window.clear(3);
    expect([window.size, window.nextToSend, window.at(3)]).to.deep.equal([0, 3, undefined]);
    window.push({ name: 'd' });
    expect(window.at(3)).to.deep.equal({ name: 'd' });
  });
});
