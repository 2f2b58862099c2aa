import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTestSystem, type TestSystem, testCrashes, testRaces } from 'synod/testing';
import { attributes, conversation, digest } from '../machines.ts';
import { actorsFor, type Model, type Shop } from '../services.ts';
import { answerTo, resultOf } from '../stand-in.ts';

const DAY_MS = 24 * 60 * 60 * 1000;
const machines = { conversation, digest, attributes };

/** Every attempt that has reached the shop. */
let attempts: { key: string; tenant: string; call: string; atMs: number }[];
/** What the shop has carried out: the first call with each key. */
const effects = () => [...new Map(attempts.map(({ key, call }) => [key, call])).values()];

const model: Model = async (messages, { onText }) => {
  const answer = answerTo(messages);
  for (const word of answer.content?.split(/(?= )/) ?? []) onText(await word);
  return answer;
};

const shop: Shop = async (call, { key }) => {
  attempts.push({ key, tenant: call.tenant, call: `${call.name} ${call.arguments}`, atMs: Date.now() });
  return resultOf(call);
};

function options() {
  attempts = [];
  const { answer, callShop } = actorsFor(model, shop);
  const provide = { conversation: { actors: { answer, callShop } }, digest: { actors: { callShop } } };
  return { machines, provide, emitted: { eventsMax: 1000 } };
}

async function say(system: TestSystem<typeof machines>, id: string, text: string) {
  const actor = await system.start('conversation', { id, input: { tenant: id.split('/')[0]! } });
  await actor.send({ type: 'message', text }, { idempotencyKey: text });
  return actor;
}

test('a crash at any point leaves one refund and one complete answer', async () => {
  await testCrashes(options, async (system) => {
    const actor = await say(system, 'acme/1', 'Please refund o-1');
    await say(system, 'acme/1', 'Please refund o-1');
    await actor.waitFor((snapshot) => snapshot.matches('approval'));
    await actor.send({ type: 'approve', call: 'call-1' });

    let shown = { run: '', text: '' };
    for await (const { event, run } of actor.events()) {
      if (event.type === 'answered') break;
      if (event.type === 'token') shown = { run, text: (run === shown.run ? shown.text : '') + event.text };
    }
    const { messages } = (await actor.getSnapshot()).context;
    assert.equal(shown.text, 'The order has been refunded. Is there anything else I can do for you?');
    assert.equal(messages.at(-1)!.content, shown.text);
    assert.equal(messages.map(({ role }) => role).join(), 'user,assistant,tool,assistant');
    assert.deepEqual(effects(), ['refund {"order":"o-1"}']);
  });
});

test('a refund waits three days for its approval', async () => {
  await using system = await createTestSystem(options());
  const actor = await say(system, 'acme/1', 'Please refund o-1');
  await say(system, 'globex/1', 'Please refund o-2');
  const waiting = { machine: 'conversation', matches: 'approval', attributes: { tenant: 'acme' } } as const;
  assert.equal((await system.count(waiting)).total, 1);
  await system.advance(3 * DAY_MS);
  assert.match((await actor.getSnapshot()).context.messages.at(-1)!.content!, /^Nobody approved/);
  assert.deepEqual(effects(), []);
});

test('a repeated approval does not apply to the next refund', async () => {
  await using system = await createTestSystem(options());
  for (const order of ['o-1', 'o-2']) {
    const actor = await say(system, 'acme/1', `Please refund ${order}`);
    await actor.waitFor((snapshot) => snapshot.matches('approval'));
    await actor.send({ type: 'approve', call: 'call-1' });
    await system.advance(1000);
  }
  assert.deepEqual(effects(), ['refund {"order":"o-1"}']);
});

test('if an approval crosses a rejection, the customer is told what the shop has done', async () => {
  const quick = () => ({ ...options(), runs: 50 });
  await testRaces(quick, async (system) => {
    const actor = await say(system, 'acme/1', 'Please refund o-1');
    await actor.waitFor((snapshot) => snapshot.matches('approval'));
    await Promise.all([
      actor.send({ type: 'approve', call: 'call-1' }),
      system.client().get('conversation', actor.id).send({ type: 'reject', call: 'call-1' }),
    ]);
    const { context } = await actor.waitFor((snapshot) => snapshot.matches('idle'));
    const isRefunded = context.messages.at(-1)!.content!.startsWith('The order has been refunded');
    assert.deepEqual(effects(), isRefunded ? ['refund {"order":"o-1"}'] : []);
  });
});

test('a busy tenant gets five calls a second, and does not delay another', async () => {
  await using system = await createTestSystem(options());
  const startMs = system.now();
  for (let number = 0; number < 12; number++) await say(system, `acme/${number}`, 'Where is o-1?');
  await say(system, 'globex/1', 'Where is o-2?');
  await system.advance(5000);
  const secondsOf = (name: string) =>
    attempts.filter(({ tenant }) => tenant === name).map(({ atMs }) => Math.floor((atMs - startMs) / 1000));
  assert.deepEqual(secondsOf('acme'), [0, 0, 0, 0, 0, 1, 1, 1, 1, 1, 2, 2]);
  assert.deepEqual(secondsOf('globex'), [0]);
});

test('a crash at any point leaves one report for each night', async () => {
  await testCrashes(options, async (system) => {
    await (await say(system, 'acme/1', 'Hello')).waitFor((snapshot) => snapshot.matches('idle'));
    await system.advance(2 * DAY_MS);
    assert.deepEqual(effects(), ['report {"answers":1}', 'report {"answers":0}']);
  });
});
