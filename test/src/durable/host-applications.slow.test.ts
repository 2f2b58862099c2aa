import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { createActorSystem, fromReference, type SynodError } from 'synod';
import { type AnyStateMachine, createActor, waitFor } from 'xstate';
import { moduleBeside, ROOT } from '../../files.ts';

/**
 * Uses each feature that depends on XState internals: children, references, delays, promises and emitted
 * events.
 */
const MACHINES = `
  import { assign, emit, fromPromise, sendTo, setup, spawnChild } from 'xstate';
  const child = setup({}).createMachine({
    on: { ask: { actions: sendTo(({ event }) => event.sender, { type: 'answer' }) } },
  });
  export const machine = setup({ actors: { child, work: fromPromise(async () => 40) } }).createMachine({
    context: { sum: 0 },
    entry: spawnChild('child', { id: 'child' }),
    invoke: { src: 'work', onDone: { actions: assign({ sum: ({ context, event }) => context.sum + event.output }) } },
    after: { 20: { actions: sendTo('child', ({ self }) => ({ type: 'ask', sender: self })) } },
    on: { answer: { actions: [assign({ sum: ({ context }) => context.sum + 2 }), emit({ type: 'answered' })] } },
  });`;

describe('an actor system embedded in a host application', () => {
  it('runs and restores machines that use a different copy of XState', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
    try {
      const copy = join(folder, 'node_modules/xstate');
      mkdirSync(copy, { recursive: true });
      cpSync(fileURLToPath(new URL('node_modules/xstate', ROOT)), copy, { recursive: true });
      writeFileSync(join(folder, 'machines.mjs'), MACHINES);
      const machines = pathToFileURL(join(folder, 'machines.mjs'));
      const dataDir = join(folder, 'data');
      const open = () => createActorSystem<{ machine: AnyStateMachine }>({ machines, dataDir, threads: 1 });
      {
        await using system = await open();
        const actor = await system.start('machine', { id: 'a', input: undefined });
        await actor.waitFor(({ context }) => context.sum === 42);
      }
      await using system = await open();
      const actor = createActor(fromReference(system.get('machine', 'a'))).start();
      await waitFor(actor, ({ context }) => context.sum === 42);
      actor.send({ type: 'answer' });
      await waitFor(actor, ({ context }) => context.sum === 44);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });

  it('rejects with SYNOD_NESTED_CLUSTER if the machines module starts the system when it is imported', async () => {
    const { started } = (await import(moduleBeside('./self-starter', import.meta.url).href)) as {
      started: Promise<AsyncDisposable>;
    };
    const error = await started.then(
      async (system) => {
        await system[Symbol.asyncDispose]();
        return expect.fail('it started');
      },
      (reason: SynodError) => reason,
    );
    expect(error).to.have.property('code', 'SYNOD_NESTED_CLUSTER');
  });
});
