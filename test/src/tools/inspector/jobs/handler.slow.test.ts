import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { type ConsoleHandlerOptions, createConsoleHandler } from 'synod/inspector';
import { latestFirst } from '../../../../../src/durable/operating/latest-actors.ts';
import { moduleBeside } from '../../../../files.ts';
import { PATIENT } from '../../../../timeouts.ts';
import { until } from '../../../../until.ts';
import { shownLines } from '../../../cli/actors/description-text.ts';
import { temporaryPaths } from '../../../durable/harness.ts';
import { all } from '../../../durable/operating/systems.ts';

const open = (options: object = {}) =>
  createActorSystem({
    machines: moduleBeside('./machines', import.meta.url),
    threads: 1,
    closeGraceMs: 0,
    onActorFailed() {},
    onWarning() {},
    ...options,
  });

function clientOf(system: ActorSystem, options: Partial<ConsoleHandlerOptions> = {}) {
  const handler = createConsoleHandler(system, { basePath: '/ops', authorize: () => true, ...options });
  const call = (path: string, body?: object, headers = {}) =>
    handler(
      new Request(`http://localhost/ops/${path}`, {
        headers,
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
      }),
    );
  return { call, json: async (path: string, body?: object) => (await call(`api/${path}`, body)).json() };
}

describe('createConsoleHandler', () => {
  const newPath = temporaryPaths();
  let system: ActorSystem;
  let routes: string[];
  before(async () => {
    system = await open();
    routes = (await clientOf(system).json('unknown')).error.message.match(/api\/[a-z-]+/g);
    expect(routes).to.include.members(['api/latest', 'api/set-queue']);
  });
  after(() => system.close());

  it('needs authorize and a system', () => {
    expect(() => createConsoleHandler(system, {} as never)).to.throw(/^authorize/);
    expect(() => clientOf(Promise.resolve(system) as never)).to.throw(/await it first/);
  });

  it('refuses every path unless authorize returns true', async () => {
    const fail = () => Promise.reject(new Error('secret'));
    for (const [authorize, status] of [
      [() => false, 403],
      [async () => ({ id: 'user' }), 403],
      [() => new Response('ok'), 403],
      [() => new Response(null, { status: 401 }), 401],
      [fail, 503],
    ] as const) {
      const { call } = clientOf(system, { authorize: authorize as never, onError() {} });
      for (const path of ['', 'page.js', 'features', 'unknown', '../other', ...routes])
        for (const response of [await call(path), await call(path, {})]) {
          expect(response.status, path).to.equal(status);
          expect(await response.text()).not.to.contain('secret');
        }
    }
  });

  it('rejects every change if it is read-only, and tells authorize which routes are changes', async () => {
    let seen = {};
    const { call } = clientOf(system, {
      readOnly: true,
      authorize: ({ action, isChange }) => {
        seen = { action, isChange };
        return true;
      },
    });
    for (const path of routes) {
      const isChange = /send|retry|cancel|pause|resume|stop|erase|set-|-schedule/.test(path);
      expect((await call(path, {})).status, path).to.equal(isChange ? 403 : 405);
      expect(seen).to.deep.equal({ action: path.slice('api/'.length), isChange });
      if (isChange) expect((await call(path)).status).to.equal(405);
    }
  });

  it('serves other origins only the page, and has no route to the nodes', async () => {
    const { call } = clientOf(system);
    for (const headers of [
      { origin: 'http://other.test' },
      { origin: 'null' },
      { 'sec-fetch-site': 'same-site' },
    ]) {
      expect((await call('', undefined, headers)).status).to.equal(200);
      for (const path of routes)
        for (const body of [undefined, {}]) expect((await call(path, body, headers)).status).to.equal(403);
    }
    for (const path of ['order', 'look', 'events', 'constructor', 'api/constructor'])
      for (const body of [undefined, { do: 'crash', node: '0' }])
        expect((await call(path, body)).status).to.equal(404);
  });

  it('groups callers by the error of their callees, and marks a skipped step', async () => {
    const { json } = clientOf(system);
    await system.enqueue('campaign', [{ id: 'a' }, { id: 'b' }], PATIENT);
    await until(async () => (await system.count({ machine: 'campaign', status: 'error' })).total === 2);
    const { message, actors } = await json('failures?machine=campaign');
    expect([message, actors.length]).to.deep.equal(['another actor has failed: full', 2]);
    const ids = ['a', ...Array(3000).fill('x'.repeat(500))];
    expect(await json('retry-all', { filter: { machine: 'campaign' }, ids, skip: true })).to.include({
      retried: 1,
    });
    const show = async (id: string) => shownLines(await json(`show?machine=campaign&id=${id}`)).join('\n');
    expect(await show('a'))
      .to.match(/call send +skipped/)
      .and.match(/sleep rest +sleeping/);
    expect(await show('b')).to.match(/sleep rest +suspended/);
  });

  it('does not say that a paused actor is waiting for a permit', async () => {
    await using own = await open();
    await own.queue('mail').pause(PATIENT);
    const [job] = await own.enqueue('mail', [{ id: 'm', input: {} }], PATIENT);
    await until(async () => (await own.queue('mail').describe(PATIENT)).waiting === 1);
    const show = async (changes = {}) =>
      shownLines({ ...(await clientOf(own).json('show?machine=mail&id=m')), ...changes }).join('\n');
    // Without `steps`, the description is that of a statechart with an invocation.
    const asStatechart = { steps: undefined };
    expect(await show()).to.match(/smtp.send +waiting for a permit/);
    expect(await show(asStatechart)).to.match(/attempt 1, waiting for a permit/);
    await job!.pause(PATIENT);
    expect(await show()).to.match(/smtp.send +suspended/);
    expect(await show(asStatechart)).to.match(/attempt 1(?!, waiting)/);
  });

  for (const mode of ['memory', 'folder', 'raft'])
    it(`pages through the latest runs, groups their errors, and lists a drain (${mode})`, async () => {
      const options =
        mode === 'folder'
          ? { dataDir: newPath() }
          : mode === 'raft'
            ? { replicate: { protocol: 'raft', nodes: 1 } }
            : {};
      let own = await open(options);
      await using _ = { [Symbol.asyncDispose]: () => own.close({ drainMs: 0 }) };
      await own.enqueue(
        'mail',
        Array.from({ length: 300 }, (_, index) => ({
          id: `m-${index}`,
          input: index % 10 ? {} : { error: 'full' },
        })),
        PATIENT,
      );
      await until(async () => (await own.count({ status: 'active' })).total === 0);
      if (mode === 'folder') own = await own.close().then(() => open(options));
      const { json } = clientOf(own);
      const expected = (await all(own.list()))
        .sort(latestFirst)
        .map((run) =>
          run.status === 'error'
            ? { ...run, message: 'full', input: '{"error":"full"}' }
            : { ...run, input: '{}' },
        );
      for (const search of ['', '&idPrefix=m']) {
        const runs: typeof expected = [];
        for (
          let after = '';
          runs.length < 300;
          after = `&enteredBefore=${runs.at(-1)!.enteredAt}&afterId=${runs.at(-1)!.id}`
        )
          runs.push(...(await json(`latest?machine=mail&limit=70${search}${after}`)).actors);
        expect(runs).to.deep.equal(expected);
      }
      expect((await json('failures?machine=mail')).actors).to.have.length(30);
      if (mode === 'folder')
        expect((await json('processes')).processes[0]).to.include({ inMemory: 0, state: 'running' });

      await own.start('encode', { id: 'e', input: 'key' });
      await until(async () => (await json('show?machine=encode&id=e')).steps?.[0]?.permittedAt > 0);
      void own.close({ drainMs: 600_000 });
      await until(async () => (await json('processes')).processes[0].state === 'leaving');
      await until(async () => (await json('processes')).processes[0].attempts[0]?.step === 'encode');
    });
});
