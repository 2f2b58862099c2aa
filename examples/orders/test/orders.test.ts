import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTestSystem, type TestSystem, testCrashes, testRaces } from 'synod/testing';
import { delivery, migrations, order, queues, shipment, stock } from '../machines.ts';
import { paymentActors } from '../payments.ts';
import { FakePayments } from './fake-payments.ts';
import * as version1 from './version-1.ts';

const MINUTE_MS = 60 * 1000;
const DAY_MS = 24 * 60 * MINUTE_MS;

const machines = { order, delivery, shipment, stock, queues, migrations };
type System = TestSystem<typeof machines>;

let payments: FakePayments;

/** Returns the options for a system with a new fake payment provider. */
function options() {
  payments = new FakePayments();
  return {
    machines,
    provide: { order: { actors: paymentActors(payments) }, delivery: { services: payments } },
  };
}

/** Puts one book in stock, and orders it. */
async function orderBook(system: System) {
  await (await system.start('stock', { id: 'book' })).send({ type: 'add', count: 1, cents: 1200 });
  const order = await system.start('order', { id: 'o-1', input: { item: 'book' } });
  await order.waitFor((snapshot) => snapshot.matches('awaitingPayment'));
  return order;
}

const stateOf = async (system: System, id = 'o-1') => (await system.get('order', id).getSnapshot()).value;
const booksOf = async (system: System) => (await system.get('stock', 'book').getSnapshot()).context.available;

test('an order closes 30 days after its delivery', async () => {
  await using system = await createTestSystem(options());
  await (await orderBook(system)).send({ type: 'pay', card: '4242' });
  await system.get('shipment', 'o-1').send({ type: 'delivered' });
  await system.advance(29 * DAY_MS);
  await system.crash();
  assert.equal(await stateOf(system), 'delivered');
  await system.advance(DAY_MS);
  assert.equal(await stateOf(system), 'closed');
  assert.deepEqual(payments.ledger, ['charge 1200']);
});

test('the last book goes to the first order, and returns to stock if that is not paid', async () => {
  await using system = await createTestSystem(options());
  await orderBook(system);
  await system.start('order', { id: 'o-2', input: { item: 'book' } });
  assert.equal(await stateOf(system, 'o-2'), 'soldOut');
  await system.advance(30 * MINUTE_MS);
  assert.equal(await stateOf(system), 'cancelled');
  assert.equal(await booksOf(system), 1);
});

test('a declined card is not retried, and the customer can pay with another', async () => {
  await using system = await createTestSystem(options());
  const order = await orderBook(system);
  await order.send({ type: 'pay', card: '0000' });
  assert.equal(await stateOf(system), 'awaitingPayment');
  await order.send({ type: 'pay', card: '4242' });
  assert.equal(await stateOf(system), 'shipping');
});

test('an order whose payment is never confirmed is refunded, and its book returns to stock', async () => {
  await using system = await createTestSystem(options());
  payments.responsesToLose = 20;
  await (await orderBook(system)).send({ type: 'pay', card: '4242' });
  await system.advance(DAY_MS);
  assert.equal(await stateOf(system), 'refunded');
  assert.deepEqual(payments.ledger, ['charge 1200', 'refund']);
  assert.equal(await booksOf(system), 1);
});

test('a lost parcel is charged once and refunded once, wherever the service crashes', async () => {
  await testCrashes(options, async (system) => {
    payments.responsesToLose = 1;
    await (await orderBook(system)).send({ type: 'pay', card: '4242' });
    await system.advance(15 * DAY_MS);
    assert.equal(await stateOf(system), 'refunded');
    assert.deepEqual(payments.ledger, ['charge 1200', 'refund']);
    assert.equal(await booksOf(system), 0);
  });
});

test('a cancellation that crosses the payment leaves either a charge or the book, in any order', async () => {
  const quick = () => ({ ...options(), runs: 50 });
  await testRaces(quick, async (system) => {
    payments.responsesToLose = 1;
    const order = await orderBook(system);
    // A cancelled order has ended, so it rejects the payment.
    await Promise.allSettled([
      order.send({ type: 'pay', card: '4242' }),
      system.client().get('order', 'o-1').send({ type: 'cancel' }),
    ]);
    await system.advance(MINUTE_MS);
    const outcome = [await stateOf(system), payments.ledger, await booksOf(system)];
    assert.deepEqual(
      outcome,
      outcome[0] === 'cancelled' ? ['cancelled', [], 1] : ['shipping', ['charge 1200'], 0],
    );
  });
});

test('orders of version 1 continue in version 2', async () => {
  const code = options();
  await using previous = await createTestSystem({ machines: version1 });
  await (await previous.start('order', { id: 'delivered' })).send({ type: 'deliver' });
  await previous.advance(10 * DAY_MS);
  await previous.start('order', { id: 'open' });

  const system = await previous.deploy(code);
  assert.equal(await stateOf(system, 'open'), 'awaitingPayment');
  // The longer return period counts from the delivery.
  await system.advance(19 * DAY_MS);
  assert.equal(await stateOf(system, 'delivered'), 'delivered');
  await system.advance(DAY_MS);
  assert.equal(await stateOf(system, 'delivered'), 'closed');
});
