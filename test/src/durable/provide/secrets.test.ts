import { inspect } from 'node:util';
import { expect } from 'chai';
import { assign, createMachine, fromPromise } from 'xstate';
import { fromSteps, withRetry } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import type { Any } from '../functions/harness.ts';
import { TestSdk } from '../monitoring/sdk.ts';

const TOKEN = 'sk_live_SECRET';
const CONFIG = { token: TOKEN, currency: 'euro', retryOn: ['insufficient_funds'] };
const headers = { authorization: `Bearer ${TOKEN}` };

class ApiError extends Error {
  readonly code = 'insufficient_funds';
  readonly currency = 'euro';
  readonly url = new URL(`https://example.com/?key=${TOKEN}`);
  readonly config = { headers };
}

function refuse(): never {
  throw new ApiError(`401 for ${TOKEN}`, { cause: new Error(TOKEN) });
}

/** Returns all that an operator can see of an actor that has run for a minute. */
async function run(machine: Any, exported: object = {}) {
  using sdk = new TestSdk();
  const reported: unknown[] = [];
  const report = (...values: unknown[]): void => void reported.push(values.filter(Error.isError));
  await using system: Any = await createTestSystem({
    machines: { machine, provide: (_config: unknown) => ({}), ...exported },
    config: CONFIG,
    onActorFailed: report,
    onAttemptFailed: report,
    onWarning: report,
  } as Any);
  const actor = await sdk.inSpan('call', (): Any => system.start('machine', { id: 'a' }));
  await system.advance(60_000);
  const description = await actor.describe();
  const snapshot = await actor.getSnapshot().then((found: Any) => found.toJSON(), String);
  const spans = sdk.spans.map(({ status, events }) => [status, events]);
  const seen = [description, snapshot, await actor.history(), reported, spans];
  return { description, text: inspect(seen, { depth: null, maxStringLength: null }) };
}

describe('a secret from config in an error', () => {
  const promise = fromPromise(async () => refuse());
  const keep = assign({ error: ({ event }: Any) => event.error });
  const machines: Record<string, unknown> = {
    'an action': createMachine({ entry: refuse }),
    'a step': fromSteps(({ step }) => step('call', refuse, { attemptsMax: 2 })),
    'a step that is going to be retried': fromSteps(({ step }) =>
      step('call', refuse, { backOffMs: 600_000, backOffMsMax: 600_000 }),
    ),
    'a promise': createMachine({ invoke: { src: promise } }),
    'a promise with onError': createMachine({ invoke: { src: promise, onError: { actions: keep } } } as Any),
    'a spawned promise': createMachine({
      context: ({ spawn }: Any) => ({ child: spawn('promise', { id: 'child' }) }),
      on: { 'xstate.error.actor.child': { actions: keep } },
    } as Any).provide({ actors: { promise } }),
    withRetry: createMachine({
      invoke: { src: withRetry(promise, { attemptsMax: 2 }), onError: { actions: keep } },
    } as Any),
    'a child machine': createMachine({
      invoke: { src: createMachine({ after: { 10: { actions: refuse } } }), onError: {} },
    }),
  };
  for (const [title, machine] of Object.entries(machines))
    it(`is neither stored, reported nor traced if it comes from ${title}`, async () => {
      const { text } = await run(machine);
      expect(text).to.include('401 for [config]').and.not.include(TOKEN);
    });

  it('is replaced in a copy, which keeps the code and short values', async () => {
    const { error } = (await run(machines['a step'])).description;
    expect(error).to.deep.include({
      code: 'insufficient_funds',
      currency: 'euro',
      url: 'https://example.com/?key=[config]',
      config: { headers: { authorization: 'Bearer [config]' } },
    });
    expect(headers.authorization).to.include(TOKEN);
  });

  it('reaches retryIf unchanged', async () => {
    const seen: unknown[] = [];
    const retryIf = (error: unknown): boolean => seen.push(error) === 0;
    await run(fromSteps(({ step }) => step('call', refuse, { retryIf })));
    expect(seen[0])
      .to.be.instanceOf(ApiError)
      .and.include({ message: `401 for ${TOKEN}` });
  });

  it('is left out if the codec of the error rejects the redacted data', async () => {
    const api = {
      test: (value: unknown) => value instanceof ApiError,
      encode: () => TOKEN,
      decode: (token: string) => (token === TOKEN ? new ApiError(`401 for ${token}`) : JSON.parse('')),
    };
    const { description, text } = await run(machines['a step'], { codecs: { api } });
    expect(description.error).to.include({ message: '401 for [config]', code: 'insufficient_funds' });
    expect(text).to.not.include(TOKEN);
  });

  it('leaves the class of an error without it as it is', async () => {
    const seen: unknown[] = [];
    const error = new (class CardError extends Error {})('no euro');
    const onError = { actions: ({ event }: Any) => seen.push(event.error) };
    await run(createMachine({ invoke: { src: fromPromise(() => Promise.reject(error)), onError } }));
    expect(seen[0]).to.equal(error);
  });
});
