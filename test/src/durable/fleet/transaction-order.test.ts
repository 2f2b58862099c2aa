import { expect } from 'chai';
import { TRANSACTION_MS_MAX, TransactionOrder } from '../../../../src/durable/client/transaction-order.ts';
import type { Operation } from '../../../../src/durable/messages/operations.ts';
import fc from '../../../fast-check.ts';

const operation = (kind: string, id: string) =>
  ({ kind, machine: id === 'c' ? 'cart' : 'order', id }) as Operation;

describe('TransactionOrder', () => {
  it('lets no call overtake a committed row, however long the inbox stays unread', async () => {
    const step = fc.record({
      id: fc.constantFrom('a', 'b', 'c'),
      afterMs: fc.nat(1.5 * TRANSACTION_MS_MAX),
      openMs: fc.option(fc.nat(TRANSACTION_MS_MAX), { freq: 2 }),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 30 }), (steps) => {
        const order = new TransactionOrder();
        let unread: { id: string; committedMs: number }[] = [];
        let nowMs = 0;
        for (const { id, afterMs, openMs } of steps) {
          nowMs += afterMs;
          if (openMs !== null) {
            order.noteWritten(operation('post', id), nowMs);
            unread.push({ id, committedMs: nowMs + openMs });
            continue;
          }
          const machines = order.noteSending(operation('send', id), nowMs);
          const isAwaited = (other: string) =>
            machines && (other === id || machines.includes(operation('post', other).machine));
          unread = unread.filter((row) => row.committedMs > nowMs || !isAwaited(row.id));
          expect(unread.filter((row) => row.id === id && row.committedMs <= nowMs)).to.deep.equal([]);
        }
      }),
    );
  });

  it('delays neither reads, nor calls to other actors, nor calls long afterwards', () => {
    const order = new TransactionOrder();
    order.noteWritten(operation('post', 'a'), 0);
    order.noteWritten(operation('start', 'b'), 0);
    expect(order.noteSending(operation('read', 'a'), 0)).to.equal(undefined);
    expect(order.noteSending(operation('send', 'b'), 0)).to.equal(undefined);
    const waits = [1, 2, 2].map((period) =>
      order.noteSending(operation('send', 'a'), period * TRANSACTION_MS_MAX),
    );
    expect(waits).to.deep.equal([[], ['order'], undefined]);
  });
});
