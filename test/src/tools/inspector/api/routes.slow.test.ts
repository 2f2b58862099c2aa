import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { type InspectorServer, openInspector } from 'synod/inspector';
import { ClosedError } from '../../../../../actors/support/errors.ts';
import { HttpOperator } from '../../../../../src/tools/inspector/api/http-operator.ts';
import { ApiRoutes } from '../../../../../src/tools/inspector/api/routes.ts';
import { InspectorServer as Server } from '../../../../../src/tools/inspector/server.ts';
import { rejectionOf } from '../../../../errors.ts';
import { until } from '../../../../until.ts';
import { HOSTILE, jsonLines, openShop, type Shop } from '../../../cli/actors/shop.ts';
import { all } from '../../../durable/operating/systems.ts';

const TOKEN = 'a-token_of-sufficient-length-0123';

async function respond(
  url: string,
  body?: unknown,
  headers: Record<string, string> = {},
): Promise<IncomingMessage> {
  const sent = request(url, { headers, method: body === undefined ? 'GET' : 'POST' });
  sent.end(typeof body === 'string' ? body : JSON.stringify(body));
  return (await once(sent, 'response'))[0];
}

describe('the HTTP API', () => {
  let system: Shop;
  let inspector: InspectorServer;
  const call = async (target: string, body?: unknown, headers?: Record<string, string>) => {
    const response = await respond(new URL(target, `${inspector.url}api/`).href, body, headers);
    const lines = jsonLines(await text(response));
    return { status: response.statusCode, lines, body: lines[0] };
  };

  before(async () => {
    system = await openShop();
    inspector = await openInspector(system, { token: TOKEN, allowedHosts: ['Shop.internal'] });
  });
  after(async () => {
    await inspector?.[Symbol.asyncDispose]();
    await system?.[Symbol.asyncDispose]();
  });

  it('operates actors with any id, and carries values that JSON lacks', async () => {
    for (const id of ['..', '.', 'a/b?c=d&e#f', '%2e +', `\0${HOSTILE}`]) {
      const actor = await system.start('note', { id });
      const name = { machine: 'note', id };
      const query = new URLSearchParams(name);
      await call('send', { ...name, event: { type: 'set', value: { $bigint: '7' } } });
      expect((await actor.getSnapshot()).context.value).to.equal(7n);
      expect((await call(`show?${query}`)).body).to.deep.include({
        id,
        context: { value: { $bigint: '7' } },
      });
      expect((await call(`history?${query}`)).lines.at(-1).event).to.deep.equal({ type: 'set' });
      expect([(await call('stop', name)).status, (await call(`show?${query}`)).status]).to.deep.equal([
        200, 404,
      ]);
    }
  });

  it('sends once for each idempotency key, and repeats the first outcome', async () => {
    const actor = await system.start('note', { id: 'keyed' });
    const name = { machine: 'note', id: 'keyed' };
    const statusOf = async (key: string, body: object, route = 'send') =>
      (await call(route, { ...name, ...body }, { 'Idempotency-Key': key })).status;
    const set = (value: number) => ({ event: { value, type: 'set' } });
    await actor.send({ type: 'set', value: 1 }, { idempotencyKey: 'direct' });
    expect([await statusOf('a', set(2)), await statusOf('direct', set(1))]).to.deep.equal([200, 200]);
    expect((await actor.getSnapshot()).context.value).to.equal(2);
    expect(await statusOf('a', set(3))).to.equal(422);
    expect(await statusOf('a', { ...set(2), idempotencyKey: 'b' })).to.equal(400);
    expect([await statusOf('', set(2)), await statusOf('a', {}, 'stop')]).to.deep.equal([400, 400]);
    const throwing = { event: { type: 'throw', message: 'bug' } };
    expect(await statusOf('throw', throwing)).to.equal(409);
    await actor.delete();
    expect([await statusOf('throw', throwing), await statusOf('a', set(2))]).to.deep.equal([409, 200]);
  });

  it('erases an actor, and the dead letters of an actor that does not exist', async () => {
    const [name, query] = [{ machine: 'note', id: 'erased' }, 'machine=note&id=erased'];
    const actor = await system.start('note', { id: name.id });
    expect([(await call('erase', name)).status, (await call(`show?${query}`)).status]).to.deep.equal([
      200, 404,
    ]);
    await actor.send({ type: 'set', value: 1 }).catch(() => {});
    expect((await call(`dead-letters?${query}`)).lines).to.have.length(1);
    expect((await call('erase', name)).status).to.equal(200);
    expect((await call(`dead-letters?${query}`)).lines).to.deep.equal([]);
  });

  it('truncates a context at valueBytesMax', async () => {
    await (await system.start('note', { id: 'large' })).ask({ type: 'set', value: 'a'.repeat(100_000) });
    const { context } = (await call('show?machine=note&id=large&valueBytesMax=100')).body;
    expect(context.value.$truncated).to.be.above(99_900);
  });

  it('retries by filter, and names the actors that failed again', async () => {
    await system.start('note', { id: 'r' });
    const sent = await call('send', { machine: 'note', id: 'r', event: { type: 'throw', message: 'bug' } });
    expect([sent.status, sent.body.error.code]).to.deep.equal([409, 'SYNOD_ACTOR_FAILED']);
    expect((await call('count?status=error')).body.groups).to.deep.equal([
      { machine: 'note', status: 'error', isPaused: false, value: { open: 'draft' }, count: 1 },
    ]);
    expect((await call('dead-letters?id=r')).body).to.deep.include({
      event: { type: 'throw', message: 'bug' },
    });
    const { body } = await call('retry-all', { filter: {} });
    expect([body.failed, body.failures[0].id]).to.deep.equal([1, 'r']);
    expect((await call('retry-all', { filter: {}, skip: true })).body).to.deep.equal({
      retried: 1,
      failed: 0,
      failures: [],
    });
  });

  it('pauses and resumes one actor or many, and stores a keyed event once for a paused actor', async () => {
    const [actor] = await Promise.all(['p-1', 'p-2'].map((id) => system.start('note', { id })));
    const [name, filter] = [{ machine: 'note', id: 'p-1' }, { idPrefix: 'p-' }];
    const ids = async (isPaused: boolean) =>
      (await call(`list?idPrefix=p-&isPaused=${isPaused}`)).lines.map(({ id }) => id);
    expect((await call('pause', name)).body).to.deep.equal({});
    expect([await ids(true), await ids(false)]).to.deep.equal([['p-1'], ['p-2']]);
    const send = async () =>
      (await call('send', { ...name, event: { type: 'file' }, idempotencyKey: 'k' })).body;
    expect([await send(), await send()]).to.deep.equal([{ isPaused: true }, { isPaused: true }]);
    expect(await actor!.describe()).to.include({ mailboxDepth: 1 });
    expect((await call('pause-all', { filter })).body).to.deep.equal({ paused: 1 });
    expect((await call('resume', name)).body).to.deep.equal({});
    expect((await call('resume-all', { filter })).body).to.deep.equal({ resumed: 1 });
    expect([await send(), (await actor!.getSnapshot()).value]).to.deep.equal([{}, 'filed']);
  });

  it('rejects the pause of a failed actor as a conflict, whatever the actor threw', async () => {
    const actor = await system.start('note', { id: 'failed' });
    await actor.ask({ type: 'throw', message: 'bug', code: 'SYNOD_CLOSED' }).catch(() => {});
    const { status, body } = await call('pause', { machine: 'note', id: 'failed' });
    expect([status, body.error.code]).to.deep.equal([409, 'SYNOD_ACTOR_FAILED']);
  });

  it('responds to a bad request with a status, a code and the name of the argument', async () => {
    const name = { machine: 'note', id: 'missing' };
    for (const [target, body, status, start] of [
      ['list?limit=many', undefined, 400, 'SYNOD_BAD_OPTION limit:'],
      ['list?stauts=error', undefined, 400, 'SYNOD_BAD_OPTION stauts:'],
      ['list?status=done&status=error', undefined, 400, 'SYNOD_BAD_OPTION status:'],
      ['count?attributes={"id":9007199254740993}', undefined, 400, 'SYNOD_BAD_OPTION attributes: JavaScript'],
      ['count?matches={', undefined, 400, 'SYNOD_BAD_OPTION matches:'],
      ['history?machine=note', undefined, 400, 'SYNOD_BAD_OPTION id:'],
      ['history?machine=note&id=missing', undefined, 404, 'SYNOD_NO_SUCH_ACTOR'],
      ['send', { ...name, event: {} }, 400, 'SYNOD_BAD_OPTION event:'],
      ['send', { machine: 'nte', id: 'a', event: { type: 'a' } }, 400, 'SYNOD_BAD_OPTION machine:'],
      ['dead-letters?machine=ordr', undefined, 400, 'SYNOD_BAD_OPTION machine:'],
      ['history?machine=ordr&id=a', undefined, 400, 'SYNOD_BAD_OPTION machine:'],
      ['send', { ...name, event: { type: '' } }, 400, 'SYNOD_BAD_OPTION event.type:'],
      ['send', { ...name, event: { type: 'xstate.stop' } }, 400, 'SYNOD_BAD_OPTION event.type:'],
      [
        'send',
        { ...name, event: { type: 'a', at: { $date: '2026-02-31' } } },
        400,
        'SYNOD_BAD_OPTION event.at.$date:',
      ],
      ['retry', { ...name, skip: 'yes' }, 400, 'SYNOD_BAD_OPTION skip:'],
      ['retry?skip=true', name, 400, 'SYNOD_BAD_REQUEST'],
      ['retry-all', {}, 400, 'SYNOD_BAD_OPTION filter:'],
      ['list?isPaused=yes', undefined, 400, 'SYNOD_BAD_OPTION isPaused:'],
      ['pause', name, 404, 'SYNOD_NO_SUCH_ACTOR'],
      ['resume', { ...name, skip: true }, 400, 'SYNOD_BAD_OPTION skip:'],
      ['pause-all', {}, 400, 'SYNOD_BAD_OPTION filter:'],
      ['erase', { machine: 'note' }, 400, 'SYNOD_BAD_OPTION id:'],
      ['stop', '{', 400, 'SYNOD_BAD_REQUEST'],
      ['stop', ' '.repeat(1024 * 1024 + 1), 413, 'SYNOD_BAD_REQUEST'],
      ['stop', undefined, 405, 'SYNOD_BAD_REQUEST'],
      ['constructor', undefined, 404, 'SYNOD_BAD_REQUEST'],
    ] as const) {
      const response = await call(target, body);
      const { code, message } = response.body.error;
      expect([response.status, `${code} ${message}`.slice(0, start.length)], target).to.deep.equal([
        status,
        start,
      ]);
    }
  });

  it('accepts the token in a header, but only from allowed hosts and origins', async () => {
    const authorization = `Bearer ${TOKEN}`;
    for (const [headers, status] of [
      [{ authorization }, 200],
      [{ authorization, host: 'shop.internal:80' }, 200],
      [{}, 401],
      [{ authorization: `${authorization}4` }, 401],
      [{ authorization, host: 'attacker.example' }, 403],
      [{ authorization, origin: 'http://attacker.example' }, 403],
    ] as const)
      expect((await call('/api/count', undefined, headers)).status).to.equal(status);
    const { message } = await rejectionOf(openInspector(system, { token: 'short-secret' }));
    expect(message)
      .to.match(/^token: /)
      .and.not.include('short-secret');
  });

  it("rejects all changes with readOnly, including the page's orders", async () => {
    await using readOnly = await openInspector(system, { readOnly: true });
    for (const name of [
      'send',
      'retry',
      'retry-all',
      'pause',
      'pause-all',
      'resume',
      'resume-all',
      'stop',
      'erase',
    ]) {
      const { status, body } = await call(`${readOnly.url}api/${name}`, {});
      expect([status, body.error.code]).to.deep.equal([403, 'SYNOD_READ_ONLY']);
    }
    expect((await respond(`${readOnly.url}order`, { do: 'crash', node: '0' })).resume().statusCode).to.equal(
      403,
    );
    expect((await call(`${readOnly.url}api/count`)).status).to.equal(200);
  });
});

describe('a listing over HTTP', () => {
  const serve = (list: () => AsyncGenerator<object>) =>
    Server.open(
      { async [Symbol.asyncDispose]() {} } as never,
      {},
      new ApiRoutes({ reader: { list } } as never),
    );

  it('is streamed, and ends when the client stops reading', async () => {
    let isEnded = false;
    await using server = await serve(async function* () {
      try {
        for (;;) yield { id: 'a'.repeat(500) };
      } finally {
        isEnded = true;
      }
    });
    using operator = new HttpOperator(new URL(server.url));
    for await (const _ of operator.list({})) break;
    await until(() => isEnded);
  });

  it('reports an error that occurs after the first line', async () => {
    await using server = await serve(async function* () {
      yield { id: 'a' };
      throw new ClosedError('the listing');
    });
    using operator = new HttpOperator(new URL(server.url));
    expect((await rejectionOf(all(operator.list({})))).code).to.equal('SYNOD_CLOSED');
  });
});
