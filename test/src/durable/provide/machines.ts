import { appendFileSync, existsSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { fromMachine } from 'synod';
import type { Provide } from 'synod/actor';
import { assign, fromCallback, fromPromise, sendTo, setup, spawnChild } from 'xstate';

export interface Config {
  /** The file to which the provided code appends what it does. */
  readonly log: string;
  readonly secret: string;
  readonly step: number;
  /** The port to which the pool connects on first use. */
  readonly port?: number;
  readonly fault?: 'blockOnClose' | 'hang' | 'throw' | 'throwOnClose' | 'uncaught' | 'uncaughtWhilePending';
}

export const counter = setup({
  types: { context: {} as { count: number }, events: {} as { type: 'add' | 'addIfAllowed' | 'note' } },
  actions: { add: () => {}, note: () => {} },
  guards: { isAllowed: () => false },
}).createMachine({
  context: { count: 0 },
  on: {
    add: { actions: 'add' },
    addIfAllowed: { guard: 'isAllowed', actions: 'add' },
    note: { actions: 'note' },
  },
});

export const parent = setup({
  types: { events: {} as { type: 'add' } },
  actors: { counter },
  actions: { spawnHelper: () => {} },
}).createMachine({
  entry: [spawnChild(counter as never, { id: 'unnamed' }), 'spawnHelper'],
  invoke: { id: 'named', src: 'counter' },
  on: { add: { actions: ['named', 'unnamed', 'helper'].map((id) => sendTo(id, { type: 'add' })) } },
});

export const job = setup({
  actors: { lease: fromCallback(() => {}), query: fromPromise(async () => {}) },
  delays: { pause: 1e9 },
}).createMachine({
  invoke: { src: 'lease' },
  initial: 'pausing',
  states: {
    pausing: { after: { pause: 'ready' } },
    ready: { on: { query: 'querying' } },
    querying: { invoke: { src: 'query', onDone: 'ready' } },
  },
  on: {
    exitOnce: {
      actions({ event }) {
        if (!existsSync(event.file)) return;
        rmSync(event.file);
        process.exit(1);
      },
    },
  },
});

type Machines = { counter: typeof counter; parent: typeof parent; job: typeof job };

export const provide: Provide<Machines, Config> = async ({ log, secret, step, port, fault }, { onClose }) => {
  const note = (line: string) => appendFileSync(log, `${line}\n`);
  if (fault === 'hang') await new Promise(() => {});
  if (fault === 'throw' || existsSync(`${log}.outage`)) throw new Error(`cannot log in with ${secret}`);
  note(`opened ${step}`);
  let connection: Socket | undefined;
  onClose(async () => {
    connection?.destroy();
    await new Promise(setImmediate);
    note(`closed ${step}`);
    if (fault === 'blockOnClose') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    if (fault === 'throwOnClose') throw new Error(`cannot log out with ${secret}`);
  });
  if (fault?.startsWith('uncaught')) void Promise.reject(new Error(`cannot log in with ${secret}`));
  if (fault === 'uncaughtWhilePending') await new Promise(() => {});
  const query = () =>
    new Promise<void>((resolve) => {
      connection = connect(port!, '127.0.0.1').once('data', () => resolve());
    });
  const helper = counter.provide({ actions: { add: assign({ count: -step }) } });
  return {
    counter: {
      actions: { add: assign({ count: ({ context }) => context.count + step }), note: () => note('noted') },
      guards: { isAllowed: () => secret !== '' },
    },
    parent: { actions: { spawnHelper: spawnChild(helper, { id: 'helper' as never }) } },
    job: {
      actors: {
        lease: fromCallback(() => () => void setTimeout(() => note('released'), 1)),
        query: fromPromise(query),
      },
      delays: { pause: 1 },
    },
  };
};

export const counters = fromMachine(counter, {
  name: 'counters',
  module: import.meta.url,
  config: { step: 7 },
  provide: ({ step }) => ({ actions: { add: assign({ count: ({ context }) => context.count + step }) } }),
});
