import { inspect } from 'node:util';
import { expect } from 'chai';
import { jsonReader, TAGS, toPublicJson } from '../../../../src/durable/web/json.ts';
import { toJson } from '../../../../src/tools/inspector/api/json-values.ts';
import fc from '../../../fast-check.ts';
import { isLong } from '../../../long.ts';
import { hasTypicalSeeds } from '../../../seeds.ts';
import { SECRET } from './machines.ts';
import { BASE, serve, useSystem } from './served.ts';

const RUNS = { numRuns: isLong ? 100_000 : 500 };

const KEYS = [
  'type',
  'item',
  'synod.replyTo',
  'xstate$$type',
  '__proto__',
  'constructor',
  '$$',
  '$actor',
  '$error',
];
const key = fc.oneof(fc.constantFrom(...KEYS, ...Object.keys(TAGS)), fc.string({ maxLength: 3 }));
const word = fc.constantFrom(
  'keep',
  'xstate.stop',
  'synod.start',
  '*',
  '',
  '\ud800',
  '-0',
  '2030-02-30',
  'AQ==',
  'A',
);
const { json } = fc.letrec<{ json: unknown }>((tie) => ({
  json: fc.oneof(
    { maxDepth: 4 },
    word,
    fc.jsonValue({ maxDepth: 1 }),
    fc.array(tie('json'), { maxLength: 3 }),
    fc.array(fc.tuple(key, tie('json')), { maxLength: 2 }).map(Object.fromEntries),
  ),
}));

/** Usually the valid value, so that most requests pass the other checks. */
const mostly = <Value>(valid: fc.Arbitrary<Value>, odd: fc.Arbitrary<Value>) =>
  fc.oneof({ arbitrary: valid, weight: 8 }, { arbitrary: odd, weight: 1 });
const segment = fc.oneof(
  fc.constantFrom('', '.', '..', '%', '%2e%2e', '%2F', '%00', '%ed%a0%80', '__proto__'),
  fc.webSegment(),
);
const header = fc.string({
  unit: fc.integer({ min: 0x20, max: 0xff }).map((code) => String.fromCharCode(code)),
});
const eventText = fc
  .tuple(mostly(fc.constant<unknown>('keep'), word), key, json, json)
  .map(([type, key, item, value]) => Buffer.from(JSON.stringify({ [key]: item, value, type })));
const damaged = fc
  .tuple(eventText, fc.nat(), fc.nat(255))
  .map(([text, at, byte]) => text.fill(byte, at % text.length, (at % text.length) + 1));

const request = fc
  .record({
    route: mostly(
      fc.constantFrom('/send', '/send', '/send', '', '/snapshots', '/events'),
      segment.map((text) => `/${text}`),
    ),
    machine: mostly(fc.constant('cart'), segment),
    id: mostly(fc.constant('fuzzed'), segment),
    query: mostly(
      fc.constant(''),
      fc.webQueryParameters().map((text) => `?after=${text}`),
    ),
    method: mostly(fc.constant(''), fc.constantFrom('GET', 'POST', 'PUT', 'OPTIONS', 'HEAD')),
    headers: mostly(
      fc.constant({}),
      fc.dictionary(
        fc.constantFrom('content-type', 'content-length', 'origin', 'idempotency-key', 'last-event-id'),
        header,
      ),
    ),
    body: mostly(eventText, damaged),
  })
  .map(({ route, machine, id, query, method, headers, body }) => {
    const used = method || (route === '/send' ? 'POST' : 'GET');
    const init = { method: used, headers: { 'content-type': 'application/json', ...headers } };
    return [
      `${BASE}/${machine}/${id}${route}${query}`,
      { ...init, ...(used.startsWith('P') && { body }) },
    ] as const;
  });

describe('the parsing of createHandler', () => {
  const { system } = useSystem();

  it('accepts only plain events, and refuses every other request with a client error', async () => {
    const cart = await system().start('cart', { id: 'fuzzed' });
    const statuses = new Set<number>();
    let sent = 0;
    const handler = serve(system(), {
      authorize({ event }) {
        if (event === undefined) return true;
        sent++;
        expect(event.type).to.match(/^(?!xstate\.|synod\.|\*$)./s);
        // Keys have a colon, unlike the strings in values and the keys of maps.
        expect(inspect(event, { depth: null })).to.not.match(
          /('synod\.replyTo'|'xstate\$\$type'|\['__proto__'\]):|RemoteActor/,
        );
        return true;
      },
    });
    await fc.assert(
      fc.property(request, async ([url, init]) => {
        const response = await handler(new Request(url, init));
        statuses.add(response.status);
        expect(response.status).to.be.below(500);
        if (response.status < 400 || init.method === 'HEAD') return response.body?.cancel();
        const text = await response.text();
        expect(text).to.have.length.below(2000).and.not.include(SECRET);
        expect(JSON.parse(text).error).to.have.keys('code', 'message', 'status');
      }),
      RUNS,
    );
    if (hasTypicalSeeds) expect([...statuses]).to.include.members([200, 400, 403, 404, 405, 415]);
    expect(sent).to.be.above(RUNS.numRuns / 20);
    expect((await cart.getSnapshot()).status).to.equal('active');
  });
});

describe('toPublicJson', () => {
  const invalid = (expected: string) => new Error(expected);

  it("writes plain data in the inspector's form, from which it can be read again", async () => {
    const read = jsonReader({ tags: TAGS, invalid });
    const values = [
      fc.string(),
      fc.double(),
      fc.bigInt(),
      fc.date(),
      fc.constant(null),
      fc.uint8Array().map(Buffer.from),
    ];
    await fc.assert(
      fc.property(fc.anything({ key, values, withMap: true, withSet: true, maxDepth: 3 }), (value) => {
        const json = JSON.parse(JSON.stringify(toPublicJson(value, invalid)));
        expect(json).to.deep.equal(toJson(value));
        expect(read(json, 'value')).to.deep.equal(value);
      }),
      { ...RUNS, numRuns: RUNS.numRuns / 5 },
    );
  });

  it('omits undefined properties, and writes other classes as JSON.stringify does', () => {
    const point = new (class {
      x = 1;
    })();
    const value = { absent: undefined, list: [undefined], url: new URL('http://a.test/'), point };
    expect(toPublicJson(value, invalid)).to.deep.equal({
      list: [{ $undefined: true }],
      url: 'http://a.test/',
      point: { x: 1 },
    });
  });

  it('rejects built-in objects whose content would be lost', () => {
    for (const value of [new ArrayBuffer(1), new Blob(['a']), new FormData(), new Float32Array(1), /a/])
      expect(() => toPublicJson({ value }, invalid)).to.throw(`data, not ${value.constructor.name}`);
  });

  it('rejects an object that shares its parts exponentially often', () => {
    const shared = Array.from({ length: 50 }).reduce((part) => [part, part], 0);
    expect(() => toPublicJson(shared, invalid)).to.throw('at most 1000000 values');
  });
});
