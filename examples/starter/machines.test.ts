import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTestSystem, testCrashes, testRaces } from 'synod/testing';
import * as module from './machines.ts';
import type { Shop } from './shop.ts';

// The tests use everything except `provide`, which would open the real services.
const { provide: _, DAY_MS, ...machines } = module;

/** What the fake shop has done, by idempotency key. A call with a known key adds nothing. */
const ledger = new Map<string, string>();
const shop: Shop = {
  charge: async (card, key) => void ledger.set(key, `charge ${card}`),
  ship: async (item, key) => void ledger.set(key, `ship ${item}`),
};

/** Returns the options for one run, which starts with an empty ledger. */
function options() {
  ledger.clear();
  return { machines, provide: { fulfil: { services: shop } } };
}

const BOOK = { id: 'o-1', input: { item: 'book' } };
const PAY = { type: 'pay', card: '4242' } as const;

test('an unpaid order is cancelled after a day', async () => {
  await using system = await createTestSystem(options());
  const actor = await system.start('order', BOOK);
  await system.advance(DAY_MS - 1);
  assert.equal((await actor.getSnapshot()).value, 'open');
  await system.advance(1);
  assert.equal((await actor.getSnapshot()).value, 'cancelled');
  assert.equal(ledger.size, 0);
});

test('an order is charged and shipped once, wherever the process crashes', async () => {
  await testCrashes(options, async (system) => {
    const actor = await system.start('order', BOOK);
    await actor.send(PAY);
    await system.advance(DAY_MS);
    assert.equal((await actor.getSnapshot()).value, 'shipped');
    assert.deepEqual([...ledger.values()], ['charge 4242', 'ship book']);
  });
});

test('a cancelled order is never charged, in any order of events', async () => {
  const search = () => ({ ...options(), runs: 50, onDeadLetter() {} });
  await testRaces(search, async (system) => {
    const actor = await system.start('order', BOOK);
    const otherTab = system.client().get('order', BOOK.id);
    // If the order has already ended, the later call rejects or becomes a dead letter.
    await Promise.allSettled([otherTab.send({ type: 'cancel' }), actor.send(PAY)]);
    await system.advance(DAY_MS);
    const isCancelled = (await actor.getSnapshot()).matches('cancelled');
    assert.deepEqual([...ledger.values()], isCancelled ? [] : ['charge 4242', 'ship book']);
  });
});
