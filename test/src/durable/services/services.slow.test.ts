import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { trace } from '@opentelemetry/api';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { currentActor } from 'synod/actor';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE, temporaryPaths, untilBalanced } from '../harness.ts';
import { TestSdk } from '../monitoring/sdk.ts';
import type { Desk } from './machines.ts';

type Machines = typeof import('./machines.ts');

const open = (work: Desk['work'], options: object = {}) =>
  createActorSystem<Machines>({
    machines: moduleBeside('./machines', import.meta.url),
    threads: 1,
    services: { desk: { greet: () => 'hello', work } },
    ...options,
  });

describe('services on real threads', () => {
  const newPath = temporaryPaths();
  const postgres = usePostgres();

  it('continue the trace and know the actor, in a replicated system', async () => {
    using sdk = new TestSdk();
    const work = () =>
      trace.getTracer('test').startActiveSpan('query', (span) => span.end() ?? currentActor());
    await using system = await open(work, { replicate: { protocol: 'raft', nodes: 1 }, dataDir: newPath() });
    const actor = await sdk.inSpan('call', () => system.start('job', { id: 'j', input: 'a', ...PATIENT }));
    expect(await actor.output(PATIENT)).to.deep.equal({
      machine: 'job',
      id: 'j',
      step: 'work',
      attempt: 1,
      isReplaying: false,
    });
    await system.close();
    expect(sdk.paths).to.include('call > job xstate.init > job invoke step > query');
  });

  it('abort their signals when the executor is replaced, and when the system has closed', async () => {
    const signals: AbortSignal[] = [];
    const work = (_: string, signal: AbortSignal) => signals.push(signal) && once(signal, 'abort');
    await using system = await open(work, { dataDir: newPath(), onActorFailed() {}, onWarning() {} });
    await system.start('job', { id: 'j', input: 'a' });
    await until(() => signals.length === 1);
    await system.start('killer', { id: 'k' });
    await until(() => signals[0]!.aborted && signals.some(({ aborted }) => !aborted));
    await system.close();
    expect(signals.every(({ aborted }) => aborted)).to.equal(true);
  });

  it('are not called for a resumed actor before the application has the system', async () => {
    const dataDir = newPath();
    await using first = await open(() => new Promise(() => {}), { dataDir, closeGraceMs: 100 });
    await first.start('job', { id: 'j', input: 'a' });
    await first.close();
    const failures: unknown[] = [];
    const work = async (): Promise<number> => (await second.count()).total;
    await using second = await open(work, {
      dataDir,
      onAttemptFailed: (_: unknown, error: unknown) => failures.push(error),
    });
    expect([await second.get('job', 'j').output(PATIENT), failures]).to.deep.equal([1, []]);
  });

  it('use up no attempt by calling a system that closes, and see no context of the code that opened it', async () => {
    const [dataDir, request, seen] = [newPath(), new AsyncLocalStorage<string>(), [] as unknown[]];
    const work = async (): Promise<never> => {
      seen.push(request.getStore());
      for (;;) await first.count();
    };
    await using first = await request.run('tenant', () =>
      open(work, { dataDir, onAttemptFailed: () => seen.push('failure') }),
    );
    await first.start('job', { id: 'j', input: 'a' });
    await until(() => seen.length > 0);
    await first.close();
    await using second = await open(() => currentActor()!.attempt, { dataDir });
    expect([await second.get('job', 'j').output(PATIENT), seen]).to.deep.equal([1, [undefined]]);
  });

  it('run, and report their failures, in the process that runs the actor', async () => {
    const target = {
      connectionString: postgres().url,
      schema: postgres().newSchema(),
      shards: 4,
      ...STEADY_LEASE,
    };
    const reported = new Map<string, string>();
    const openAs = (name: string) =>
      open(() => (currentActor()!.attempt === 1 ? Promise.reject(new Error(name)) : name), {
        postgres: target,
        onAttemptFailed: ({ id }: { id: string }, { message }: Error) =>
          reported.set(id, `${name} ${message}`),
      });
    await using first = await openAs('first');
    await using _second = await openAs('second');
    await untilBalanced(first as never, 2);
    const ids = Array.from({ length: 20 }, (_, number) => String(number));
    const names = await Promise.all(
      ids.map(async (id) => (await first.start('job', { id, input: id, ...PATIENT })).output(PATIENT)),
    );
    expect(new Set(names).size).to.equal(2);
    expect(ids.map((id) => reported.get(id))).to.deep.equal(names.map((name) => `${name} ${name}`));
  });
});
