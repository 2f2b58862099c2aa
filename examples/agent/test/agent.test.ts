import assert from 'node:assert/strict';
import { test } from 'node:test';
import { APICallError, type UIMessage } from 'ai';
import { MockLanguageModelV4 } from 'ai/test';
import { createTestSystem, type TestSystem, testCrashes, testRaces } from 'synod/testing';
import type { Model } from '../ai-sdk.ts';
import * as machines from '../machines.ts';
import { createShop, scriptedModel } from '../stand-in.ts';

const DAY_MS = 24 * 60 * 60 * 1000;
const REFUNDED = 'The order has been refunded. Is there anything else I can do for you?';

/** The orders that the shop has refunded. */
let refunds: string[];

function options(model: Model = scriptedModel(null)) {
  refunds = [];
  const shop = createShop((order) => refunds.push(order));
  const { answer, conversation, queues, attributes } = machines;
  const provide: typeof machines.provide = (_, { services }) => ({
    answer: { services: { model, shop: services.shop } },
  });
  const config = { baseURL: undefined, apiKey: '', model: '' };
  return {
    machines: { answer, conversation, queues, attributes, provide },
    config,
    services: { shop },
    emitted: { eventsMax: 1000 },
  };
}

type System = TestSystem<ReturnType<typeof options>['machines']>;

async function say(system: System, text: string) {
  const actor = await system.start('conversation', { id: 'acme.1', input: { tenant: 'acme' } });
  await actor.send({ type: 'message', id: text, text }, { idempotencyKey: text });
  return actor;
}

async function askForRefund(system: System, order = 'o-1') {
  const actor = await say(system, `Please refund ${order}`);
  const { context } = await actor.waitFor(({ context }) => Boolean(context.progress?.approvals.length));
  return { actor, approvalId: context.progress!.approvals[0]!.approvalId };
}

const textOf = ({ parts }: UIMessage) =>
  parts.map((part) => (part.type === 'text' ? part.text : '')).join('');

async function historyOf(system: System): Promise<UIMessage[]> {
  return (await system.get('conversation', 'acme.1').waitFor((snapshot) => snapshot.matches('idle'))).context
    .messages;
}

test('a crash at any point leaves one refund and one complete answer', async () => {
  await testCrashes(
    () => options(),
    async (system) => {
      const { actor, approvalId } = await askForRefund(system);
      await actor.send({ type: 'decision', approvalId, approved: true });
      assert.deepEqual((await historyOf(system)).map(textOf), ['Please refund o-1', REFUNDED]);
      assert.deepEqual(refunds, ['o-1']);
    },
  );
});

test('a refund waits three days for its approval', async () => {
  await using system = await createTestSystem(options());
  await askForRefund(system);
  await system.advance(2 * DAY_MS);
  assert.equal(
    (await system.count({ machine: 'conversation', attributes: { needsApproval: true } })).total,
    1,
  );
  await system.advance(DAY_MS);
  assert.match(textOf((await historyOf(system))[1]!), /^Nobody approved/);
  assert.deepEqual(refunds, []);
});

test('a repeated approval does not apply to the next refund', async () => {
  await using system = await createTestSystem(options());
  const { actor, approvalId } = await askForRefund(system);
  await actor.send({ type: 'decision', approvalId, approved: true });
  await askForRefund(system, 'o-2');
  await actor.send({ type: 'decision', approvalId, approved: true });
  assert.deepEqual(refunds, ['o-1']);
});

test('if an approval crosses a stop, the history says what the shop has done', async () => {
  await testRaces(
    () => ({ ...options(), runs: 30 }),
    async (system) => {
      const { actor, approvalId } = await askForRefund(system);
      await Promise.all([
        actor.send({ type: 'decision', approvalId, approved: true }),
        system.client().get('conversation', actor.id).cancel(),
      ]);
      const isRefunded = JSON.stringify(await historyOf(system)).includes('has been refunded');
      assert.deepEqual(refunds, isRefunded ? ['o-1'] : []);
    },
  );
});

test('a stop keeps the text so far, and the conversation continues', async () => {
  const start = (controller: ReadableStreamDefaultController) => {
    controller.enqueue({ type: 'text-start', id: 'text' });
    controller.enqueue({ type: 'text-delta', id: 'text', delta: 'Perhaps' });
  };
  await using system = await createTestSystem(
    options(new MockLanguageModelV4({ doStream: async () => ({ stream: new ReadableStream({ start }) }) })),
  );
  for (const text of ['Hello', 'Anyone?']) await (await say(system, text)).cancel();
  const history = await historyOf(system);
  assert.deepEqual(history.map(textOf), ['Hello', 'Perhaps', 'Anyone?', 'Perhaps']);
  assert.deepEqual(history[1]!.metadata, { problem: 'stopped' });
});

test('a model call is retried only if the provider says that this may help', async () => {
  const statuses = [503, 429, 401, 503];
  const doStream = () =>
    Promise.reject(
      new APICallError({ message: 'refused', url: '', requestBodyValues: {}, statusCode: statuses.shift()! }),
    );
  await using system = await createTestSystem(options(new MockLanguageModelV4({ doStream })));
  await say(system, 'Hello');
  await system.advance(60_000);
  assert.deepEqual([(await historyOf(system))[1]!.metadata, statuses], [{ problem: 'failed' }, [503]]);
});
