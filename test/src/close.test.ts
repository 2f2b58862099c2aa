import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { chatroom, createActorSystem, createCluster, openChatroom } from 'synod';
import { createTestSystem } from 'synod/testing';
import { createMachine } from 'xstate';
import { codeOf } from '../errors.ts';
import { moduleBeside, ROOT } from '../files.ts';

const MANIFEST = JSON.parse(readFileSync(new URL('package.json', ROOT), 'utf8'));
const machines = { idle: createMachine({}) };

/** Yields each name that a source file exports, with the file that declares it. */
function* exportsOf(file: URL): Generator<readonly [name: string, file: URL]> {
  const source = readFileSync(file, 'utf8').replace(/\/\*\*.*?\*\//gs, '');
  for (const [, name] of source.matchAll(/^export (?:abstract )?(?:class|interface) (\w+)/gm))
    yield [name!, file];
  for (const [, list, path] of source.matchAll(/^export (?:type )?(?:\*|\{([^}]*)\}) from '(\.[^']+)'/gm))
    for (const entry of exportsOf(new URL(path!, file)))
      if (list === undefined || new RegExp(`\\b${entry[0]}\\b`).test(list)) yield entry;
}

/** Returns whether an exported class or interface supports `await using`, and whether it has `close`. */
async function membersOf(name: string, file: URL): Promise<{ isDisposable: boolean; hasClose: boolean }> {
  const declaration = new RegExp(`^export interface ${name}\\b.*?(\\{\\}|^\\})$`, 'ms');
  const text = declaration.exec(readFileSync(file, 'utf8'))?.[0];
  if (text !== undefined)
    return { isDisposable: /asyncDispos/i.test(text), hasClose: /^ {2}close\??\(/m.test(text) };
  const module = moduleBeside(`../../${file.href.slice(ROOT.href.length, -'.ts'.length)}`, import.meta.url);
  const { prototype } = (await import(String(module)))[name];
  return { isDisposable: Symbol.asyncDispose in prototype, hasClose: 'close' in prototype };
}

describe('close()', () => {
  it('exists on every exported class and interface that supports `await using`', async () => {
    const entryPoints = Object.values<{ default?: string }>(MANIFEST.exports).flatMap(
      (entry) => entry.default?.replace(/^\.\/dist\/(.*)\.js$/, '$1.ts') ?? [],
    );
    const hasCloseByName = new Map<string, boolean>();
    for (const [name, file] of entryPoints.flatMap((path) => [...exportsOf(new URL(path, ROOT))])) {
      const { isDisposable, hasClose } = await membersOf(name, file);
      if (isDisposable) hasCloseByName.set(name, hasClose);
    }
    expect([...hasCloseByName.keys()]).to.include.members([
      'Client',
      'Chatroom',
      'LeaderStage',
      'SimulatedHost',
    ]);
    expect([...hasCloseByName].filter(([, hasClose]) => !hasClose)).to.deep.equal([]);
  });
});

for (const close of ['close', Symbol.asyncDispose] as const) {
  describe(`calling ${String(close)}`, () => {
    it('closes a chat room, a client and a cluster', async () => {
      const options = { nodes: 1, journal: 'memory', application: chatroom } as const;
      await using cluster = await createCluster({ protocol: 'raft', ...options });
      const client = await cluster.client();
      const room = openChatroom(cluster, client, 'anna');
      const caughtUp = room.caughtUp(99);
      await room[close]();
      await caughtUp;
      await client[close]();
      expect(client.isClosed).to.equal(true);
      await cluster[close]();
      expect(await codeOf(cluster.client())).to.equal('SYNOD_CLOSED');
    });

    for (const protocol of ['2pc', 'eventual'] as const) {
      it(`closes a client of a ${protocol} cluster`, async () => {
        await using cluster = await createCluster({
          protocol: protocol as '2pc',
          nodes: 2,
          journal: 'memory',
        });
        const client = await cluster.client({ node: 0 } as object);
        await client[close]();
        expect(await codeOf(client.get('a'))).to.equal('SYNOD_CLOSED');
      });
    }

    it('closes an actor system', async () => {
      await using system = await createActorSystem<typeof import('./durable/machines.ts')>({
        machines: moduleBeside('./durable/machines', import.meta.url),
        threads: 1,
      });
      await system[close]();
      expect(await codeOf(system.start('counter', { id: 'a' }))).to.equal('SYNOD_CLOSED');
    });

    for (const options of [{}, { replicate: { protocol: 'raft', nodes: 3 } }] as const) {
      it(`closes a ${'replicate' in options ? 'replicated' : 'durable'} test system`, async () => {
        await using system = await createTestSystem({ machines, ...options });
        await system[close]();
        expect(await codeOf(system.start('idle', { id: 'a' }))).to.equal('SYNOD_CLOSED');
        expect(await codeOf(system.advance(1))).to.equal('SYNOD_CLOSED');
      });
    }
  });
}
