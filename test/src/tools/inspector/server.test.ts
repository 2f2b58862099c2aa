import { request } from 'node:http';
import { expect } from 'chai';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import { History } from '../../../../src/tools/inspector/history.ts';
import type { PageOrder } from '../../../../src/tools/inspector/messages.ts';
import { programViewOf } from '../../../../src/tools/inspector/protocol-views.ts';
import { InspectorServer } from '../../../../src/tools/inspector/server.ts';
import type { Session } from '../../../../src/tools/inspector/sessions/session.ts';

class StubSession implements Session {
  readonly history = new History(1000);
  readonly clock = { nowMs: 0, speed: 0 };
  readonly orders: PageOrder[] = [];
  isWatched = false;

  async introduce() {
    return {
      title: '<b>',
      subtitle: '',
      world: 'recorded',
      view: programViewOf('x', []),
      charts: {},
      prompt: [],
    } as const;
  }
  async look() {
    return {};
  }
  async compare() {
    return undefined;
  }
  async order(order: PageOrder): Promise<undefined> {
    this.orders.push(order);
  }
  watched(isWatched: boolean) {
    this.isWatched = isWatched;
  }
  async [Symbol.asyncDispose]() {}
}

interface HttpResponse {
  readonly status: number | undefined;
  readonly body: string;
}

function httpRequest(
  url: string,
  headers: Record<string, string> = {},
  body?: string,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const sent = request(url, { headers, method: body === undefined ? 'GET' : 'POST' }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (part) => {
        text += part;
      });
      response.on('end', () => resolve({ status: response.statusCode, body: text }));
    });
    sent.on('error', reject);
    sent.end(body);
  });
}

describe('InspectorServer', () => {
  it('listens on loopback by default, and rejects requests without the token or from other sites', async () => {
    await using server = await InspectorServer.open(new StubSession());
    const { origin, port, pathname } = new URL(server.url);
    expect(server.url).to.match(/^http:\/\/127\.0\.0\.1:\d+\/[0-9a-f]{32}\/$/);
    const statusOf = async (url: string, headers?: Record<string, string>) =>
      (await httpRequest(url, headers)).status;
    expect(await statusOf(server.url)).to.equal(200);
    expect(await statusOf(`${origin}/`)).to.equal(404);
    expect(await statusOf(`${origin}/${'0'.repeat(32)}/`)).to.equal(404);
    expect(await statusOf(`${server.url}../package.json`)).to.equal(404);
    expect(await statusOf(`${server.url}package.json`)).to.equal(404);
    // Simulate DNS rebinding: another site whose name resolves to this server.
    expect(await statusOf(server.url, { host: `attacker.example:${port}` })).to.equal(404);
    expect(await statusOf(server.url, { origin: 'http://attacker.example' })).to.equal(404);
    expect(await statusOf(`http://localhost:${port}${pathname}`)).to.equal(200);
  });

  it('throws BadOptionError if the port is in use or invalid', async () => {
    await using server = await InspectorServer.open(new StubSession());
    const port = Number(new URL(server.url).port);
    const openError = (options: object) =>
      InspectorServer.open(new StubSession(), options).then(
        () => expect.fail('expected the server not to start'),
        (error: unknown) => error,
      );
    expect(await openError({ port }))
      .to.be.instanceOf(BadOptionError)
      .and.to.have.property('message')
      .that.includes('port');
    expect(await openError({ port: 'x' })).to.be.instanceOf(BadOptionError);
  });

  it('passes valid orders to the session, and rejects malformed or oversized ones', async () => {
    const session = new StubSession();
    await using server = await InspectorServer.open(session);
    const order = (body: string) =>
      httpRequest(`${server.url}order`, { origin: new URL(server.url).origin }, body);
    expect((await order('{"do":"crash","node":"1"}')).status).to.equal(200);
    expect(session.orders).to.deep.equal([{ do: 'crash', node: '1' }]);
    for (const wrong of ['', 'x', '[]', '{"do":"shout"}', '{"do":"crash"}', '{"do":"play","speed":"fast"}'])
      expect((await order(wrong)).status, wrong).to.equal(400);
    expect((await order(`"${'x'.repeat(2 * 1024 * 1024)}"`)).status).to.equal(413);
    expect(session.orders).to.have.length(1);
  });

  it('sends a newly connected page the retained history and a summary of the compacted records', async () => {
    const session = new StubSession();
    await using server = await InspectorServer.open(session);
    session.history.add({ atMs: 0, event: 'start', node: '0', life: 1 });
    for (let atMs = 1; atMs <= 2500; atMs++)
      session.history.add({
        atMs,
        event: 'state',
        node: '0',
        actor: '0/x',
        on: 'go',
        before: 'a',
        after: `s${atMs}`,
      });
    const events = await new Promise<Record<string, unknown>[]>((resolve, reject) => {
      let text = '';
      const sent = request(`${server.url}events`, (response) => {
        response.setEncoding('utf8').on('data', (part: string) => {
          text += part;
          if (!text.includes('"clock"')) return;
          sent.destroy();
          resolve(
            text
              .trim()
              .split('\n\n')
              .map((line) => JSON.parse(line.slice('data: '.length))),
          );
        });
      });
      sent.on('error', reject);
      sent.end();
    });
    const [introduction, first] = events;
    expect(introduction).to.include({ event: 'introduction' });
    expect(first).to.include({ event: 'records', from: session.history.first });
    expect(first?.summary).to.deep.equal([
      { atMs: session.history.first, event: 'start', node: '0', life: 1 },
      {
        atMs: session.history.first,
        event: 'state',
        node: '0',
        actor: '0/x',
        on: 'xstate.init',
        before: null,
        after: `s${session.history.first - 1}`,
      },
    ]);
    const records = events.flatMap((event) => (event.records as unknown[]) ?? []);
    expect(records)
      .to.have.length(session.history.end - session.history.first)
      .and.to.be.below(1001);
  });
});
