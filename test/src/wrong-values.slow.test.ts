import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import * as synod from 'synod';
import * as machines from 'synod/machines';
import * as runtime from 'synod/runtime';
import * as simulation from 'synod/simulation';
import { type Drive, driverOf } from '../drive.ts';
import fc from '../fast-check.ts';
import { moduleBeside } from '../files.ts';
import { counters } from './durable/counters.ts';
import { publicMethodsOf } from './public-methods.ts';

const { kv, chatroom, chatService } = synod;
const LIMIT_MS = 600_000;

const ODD_PRIMITIVES: readonly unknown[] = [
  undefined,
  null,
  '',
  'x\ud83d',
  'a',
  '0',
  Number.NaN,
  -1,
  0,
  1.5,
  Number.POSITIVE_INFINITY,
  5n,
  true,
];
const ODD_OBJECTS: readonly unknown[] = [
  {},
  [],
  () => {},
  Symbol('odd'),
  new Date(0),
  new Map(),
  { toString: null },
  { timeoutMs: 'soon' },
  { name: '' },
];
const wrong = fc.oneof(
  fc.constantFrom<unknown>(...ODD_PRIMITIVES, ...ODD_OBJECTS),
  fc.anything({
    withBigInt: true,
    withDate: true,
    withMap: true,
    withNullPrototype: true,
    withTypedArray: true,
  }),
);
const invalidArguments = fc.array(wrong, { maxLength: 3 });

type Call = (...args: readonly unknown[]) => unknown;

/**
 * Returns the error message if the call fails without a Synod error code or never settles, and undefined
 * otherwise.
 */
async function problemOf(call: () => unknown, drive: Drive): Promise<string | undefined> {
  try {
    const called = call();
    const isIterator = typeof called === 'object' && called !== null && 'next' in called;
    await drive(Promise.resolve(isIterator ? (called as AsyncIterator<unknown>).next() : called));
    return undefined;
  } catch (error) {
    const { code, message } = error as synod.SynodError;
    return typeof code === 'string' && code.startsWith('SYNOD_') && !code.startsWith('SYNOD_SIMULATION')
      ? undefined
      : message;
  }
}

async function expectCodes(name: string, call: Call, drive: Drive = (work) => work): Promise<void> {
  const property = fc.property(invalidArguments, async (args) => {
    // A length that the log has not reached is valid, and the call then waits for more messages.
    fc.pre(!(name.endsWith('.caughtUp') && Number.isSafeInteger(args[0]) && Number(args[0]) > 0));
    expect(await problemOf(() => call(...args), drive)).to.equal(undefined);
  });
  await fc.assert(property, { numRuns: 40 }).catch((error: Error) => {
    throw new Error(`${name}: ${error.message}`);
  });
}

describe('invalid arguments', () => {
  const previousFolder = process.cwd();
  let folder = '';
  // Some of the generated values are valid file names, so run in a temporary folder.
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
    process.chdir(folder);
  });
  after(() => {
    process.chdir(previousFolder);
    rmSync(folder, { recursive: true, force: true });
  });

  for (const [name, module] of Object.entries({ synod, runtime, machines, simulation })) {
    it(`cause only errors with codes in the exports of ${name}`, async () => {
      for (const [what, exported] of Object.entries(module as Readonly<Record<string, unknown>>)) {
        if (typeof exported !== 'function' || exported.prototype instanceof Error) continue;
        const isClass = String(exported).startsWith('class');
        await expectCodes(what, (...args) =>
          isClass ? Reflect.construct(exported, args) : Reflect.apply(exported, undefined, args),
        );
      }
    });
  }

  for (const protocol of ['paxos', 'raft', '2pc', 'eventual'] as const) {
    it(`cause only errors with codes in the methods of ${protocol} clusters and clients`, async () => {
      const isLog = protocol === 'paxos' || protocol === 'raft';
      const options = {
        protocol,
        nodes: 3,
        seed: 1,
        ...(isLog && { application: [kv, chatroom, chatService, counters] }),
      };
      const { cluster, world } = simulation.createSimulatedCluster(options as never);
      const drive = driverOf(world, LIMIT_MS);
      await drive(cluster.start());
      const client = await drive(cluster.client({ node: 0 } as object));
      const receivers: object[] = [client];
      if (isLog) {
        receivers.push(synod.openKeyValueStore(client as never), synod.openChatService(client as never));
        receivers.push(synod.openActors(client as never, counters));
        receivers.push(synod.openChatroom(cluster as never, client as never, 'anna'));
      }
      if ('begin' in client) receivers.push(client.begin());
      /**
       * Restarts all nodes and restores all links, because an accepted call may have crashed a node or cut a
       * link.
       */
      const heal = async () => {
        const { nodes } = cluster;
        for (const node of nodes) await drive(cluster.restart(node));
        for (const node of nodes) for (const other of nodes) await drive(cluster.connect(node, other));
      };
      for (const receiver of [...receivers, cluster]) {
        for (const method of publicMethodsOf(receiver)) {
          const called = (receiver as Readonly<Record<string, Call>>)[method]!;
          await expectCodes(`${receiver.constructor.name}.${method}`, called.bind(receiver), drive);
          if (receiver === cluster) await heal();
        }
      }
      await drive(cluster[Symbol.asyncDispose]());
    });
  }

  it('cause only errors with codes in the methods of actor systems and references', async () => {
    const machines = moduleBeside('./durable/machines', import.meta.url);
    await using system = await synod.createActorSystem<typeof import('./durable/machines.ts')>({
      machines,
      threads: 1,
      onActorFailed: () => {},
    });
    const counter = await system.start('counter', { id: 'a' });
    /** Applies a short timeout, because an accepted call may wait forever. */
    const drive: Drive = <Value>(work: Promise<Value>) =>
      Promise.race([
        work,
        new Promise<never>((_, reject) => setTimeout(reject, 50, new synod.SynodError('SYNOD_TIMEOUT', ''))),
      ]);
    for (const [receiver, methods] of [
      [counter, publicMethodsOf(counter)],
      [system, ['start', 'get', 'status']],
    ] as const) {
      for (const method of methods) {
        const called = (receiver as unknown as Readonly<Record<string, Call>>)[method]!;
        await expectCodes(`${receiver.constructor.name}.${method}`, called.bind(receiver), drive);
      }
    }
  });

  it('to a store cause errors that identify the invalid key, value or option', async () => {
    const options = { nodes: 1, seed: 1 };
    const log = simulation.createSimulatedCluster({ ...options, protocol: 'paxos', application: kv });
    const eventual = simulation.createSimulatedCluster({ ...options, protocol: 'eventual' });
    for (const { cluster, world } of [log, eventual]) await world.runWhile(cluster.start(), LIMIT_MS);
    const store = synod.openKeyValueStore(await log.world.runWhile(log.cluster.client(), LIMIT_MS));
    const session = await eventual.world.runWhile(eventual.cluster.client({ node: 0 }), LIMIT_MS);
    const calls: readonly (readonly [call: () => Promise<unknown>, message: RegExp])[] = [
      [() => store.get(''), /^a key is empty/],
      [() => store.get('x\ud83d'), /^a key is not a well-formed string/],
      [() => store.get('k'.repeat(513)), /^a key of 513 bytes/],
      [() => store.put('a', 5 as never), /^a value is neither/],
      [() => store.scan('', { limit: 2.5 }).next(), /^limit: expected .*; received 2\.5/],
      [() => session.get('x\ud83d'), /^a key is not a well-formed string/],
      [() => session.put(undefined as never, 1), /^a key is not a well-formed string/],
      [() => session.put('a', 5n as never), /^a value is not plain data .*bigint/],
      [() => session.put('a', new Date() as never), /^a value is not plain data .*Date/],
    ];
    for (const [call, message] of calls) {
      const error = await call().then(
        () => undefined,
        (reason: synod.SynodError) => reason,
      );
      expect(error?.code).to.match(/^SYNOD_/);
      expect(error?.message).to.match(message);
    }
  });
});
