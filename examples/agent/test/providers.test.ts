// Tests the adapter with what real providers and tools return.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { createGateway, generateText, streamText } from 'ai';
import { fromSteps, type Steps } from 'synod/actor';
import { createTestSystem } from 'synod/testing';
import { type Decision, durable, type Model, type Progress } from '../ai-sdk.ts';
import { answer, conversation, queues } from '../machines.ts';

const QUESTION = 'I live at 17 Juniper Lane, c/o bob';

const streamed = (delta: object, finish_reason?: string) =>
  new Response(`data: ${JSON.stringify({ choices: [{ delta, finish_reason }] })}\n\n`);

/** Gives all calls the same id, and the wrong finish reason. */
const toolCalls = (name: string, ...orders: unknown[]) =>
  streamed(
    {
      tool_calls: orders.map((order, index) => ({
        index,
        id: 'call',
        function: { name, arguments: JSON.stringify({ order }) },
      })),
    },
    'stop',
  );

const modelOf = (
  fetch: typeof globalThis.fetch,
  create: typeof createGateway | typeof createOpenAICompatible = createOpenAICompatible,
): Model => create({ name: 'model', baseURL: 'http://127.0.0.1', apiKey: 'none', fetch })('default');

/** After these responses, the provider answers "Fine." */
async function converse(responses: Response[], shop: object = {}, create?: typeof createGateway) {
  const requests: { body: string; timeMs: number }[] = [];
  const reports: unknown[] = [];
  const model = modelOf(async (_, request) => {
    requests.push({ body: String(request!.body), timeMs: Date.now() });
    return responses.shift() ?? streamed({ content: 'Fine.' }, 'stop');
  }, create);
  const system = await createTestSystem({
    machines: {
      queues,
      answer,
      conversation,
      provide: () => ({ answer: { services: { model, shop } } }),
    },
    onAttemptFailed: (_, error) => reports.push(error),
  });
  const actor = await system.start('conversation', { id: 'acme.1', input: { tenant: 'acme' } });
  async function say() {
    await actor.send({ type: 'message', id: String(requests.length), text: QUESTION });
    await system.advance(300_000);
    const { context } = await actor.getSnapshot();
    const { parts, metadata } = context.messages.at(-1)!;
    const text = parts.map((part) => (part.type === 'text' ? part.text : '')).join('');
    return { context, answer: [text, Object(metadata).problem] };
  }
  return { system, actor, requests, reports, say, [Symbol.asyncDispose]: () => system.close() };
}

test('the result of a tool reaches the model as JSON', async () => {
  const row = {
    at: new Date(0),
    cents: 5n,
    tags: new Set(['a']),
    ratio: Number.NaN,
    none: undefined,
    error: Object.assign(new Error(), { toJSON: () => 'a token' }),
  };
  await using chat = await converse([toolCalls('track', 'o-1')], {
    track: () => Object.assign(row, { row }),
  });
  await chat.say();
  assert.deepEqual((await chat.say()).answer, ['Fine.', undefined]);
  const json = {
    at: '1970-01-01T00:00:00.000Z',
    cents: '5',
    tags: ['a'],
    ratio: null,
    error: 'An error has occurred.',
    row: null,
  };
  assert.equal(JSON.parse(chat.requests.at(-1)!.body).messages[3].content, JSON.stringify(json));
});

test('a cut answer is repeated or marked', async () => {
  for (const reason of [undefined, 'length', 'content_filter']) {
    await using chat = await converse([streamed({ content: 'It costs 1' }, reason)]);
    assert.deepEqual((await chat.say()).answer, reason ? ['It costs 1', 'cut'] : ['Fine.', undefined]);
  }
  await using chat = await converse(
    Array.from({ length: 10 }, () => toolCalls('track', 'o-1')),
    { track() {} },
  );
  assert.deepEqual((await chat.say()).answer, ['', 'cut']);
});

test('Retry-After is obeyed, and an error that quotes the prompt is reported without it', async () => {
  for (const create of [undefined, createGateway]) {
    const body = { error: { message: `too many tokens in "${QUESTION}"`, type: 'rate_limit_exceeded' } };
    await using chat = await converse(
      [Response.json(body, { status: 429, headers: { 'Retry-After': '90' } })],
      {},
      create,
    );
    await chat.say();
    assert.equal(chat.requests[1]!.timeMs - chat.requests[0]!.timeMs, 90_000);
    assert.equal(chat.reports.length, create ? 5 : 1);
    assert.match(inspect(chat.reports), /too many tokens/);
    assert.doesNotMatch(inspect(chat.reports, { depth: 20 }), /Juniper|bob/);
  }
});

test('an approval belongs to one call, even if calls share an id', async () => {
  const refunds: string[] = [];
  await using chat = await converse([toolCalls('refund', 'o-1', 'o-2')], {
    refund: (order: string) => refunds.push(order),
  });
  const { approvals, chunks } = (await chat.say()).context.progress!;
  const { approvalId, toolCallId } = approvals[1]!;
  await chat.system.crash();
  await chat.actor.send({ type: 'decision', approvalId, approved: true });
  const shown = chunks.flatMap((chunk) =>
    chunk.type === 'tool-input-available' && chunk.toolCallId === toolCallId ? [chunk.input] : [],
  );
  assert.deepEqual([shown, refunds], [[{ order: 'o-2' }], ['o-2']]);
});

test('the error of a tool reaches the operator, but neither the model nor the page', async () => {
  await using chat = await converse([toolCalls('track', 'o-1')], {
    track: () => Promise.reject(new Error('no route to db-7')),
  });
  assert.doesNotMatch(JSON.stringify([await chat.say(), chat.requests]), /db-7/);
  assert.match(inspect(chat.reports), /db-7/);
});

test('an error of the SDK is reported once, also after a crash', async () => {
  await using chat = await converse([toolCalls('track', [QUESTION]), toolCalls('refund', 'o-1')]);
  await chat.say();
  await chat.system.crash();
  await chat.actor.cancel();
  assert.deepEqual(
    chat.reports.map((error) => (error as Error).name),
    ['AI_InvalidToolInputError'],
  );
  assert.doesNotMatch(inspect(chat.reports), /Juniper|bob/);
});

test('a replay sees the same metadata', async () => {
  const responses = [
    Response.json({ id: 'r-1', choices: [{ message: { content: 'Hi' }, finish_reason: 'stop' }] }),
    streamed({ content: 'Hi' }, 'stop'),
  ];
  const seen: unknown[][] = [];
  const summary = fromSteps(async (steps: Steps<unknown, Decision, unknown, Progress>) => {
    const options = {
      model: durable(steps, 'a').model(modelOf(async () => responses.shift()!)),
      prompt: 'Hello',
    };
    const { response, providerMetadata } = await generateText(options);
    seen.push([response.id, providerMetadata, response, await streamText(options).response]);
    await steps.sleep('pause', 2000);
  });
  await using system = await createTestSystem({ machines: { summary } });
  const actor = await system.start('summary', { id: 's-1' });
  await system.advance(1000);
  await system.crash();
  await actor.output();
  assert.deepEqual(seen[0]!.slice(0, 2), ['r-1', { model: {} }]);
  assert.deepEqual(seen[1], seen[0]);
});
