import { expect } from 'chai';
import { pause, seededRandom } from '../../../actors/core/world.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import { ReplicatedState } from '../../../machines/replication/replicated-state.ts';
import { encodeChunk } from '../../../machines/replication/sessions/command.ts';
import { MESSAGE_BYTES_MAX } from '../../../machines/shared/limits.ts';
import { type ListedResults, splitResults } from '../../../machines/shared/refusal.ts';
import { defineApplication } from '../../../src/applications/define-application.ts';
import { restoredWrites } from '../../../src/cluster/backup/restore-backup.ts';
import type { ProtocolName } from '../../../src/cluster/protocols.ts';
import { RefusedError } from '../../../src/errors.ts';
import { createCluster } from '../../../src/index.ts';
import { createSimulatedCluster } from '../../../src/tools/simulation/simulated-cluster.ts';
import { driverOf } from '../../drive.ts';
import { rejectionOf, thrownBy } from '../../errors.ts';
import { applyNext, openChunk } from '../../machines/replication/counter.ts';
import { seeds } from '../../seeds.ts';
import { type Fault, stock } from './programs/stock.ts';

const REJECTION = { code: 'OUT_OF_STOCK', message: 'not enough', data: { left: 2, tag: Uint8Array.of(1) } };
const STAMP = { type: 'stamp', item: 'a' };

/** A lagging node needs a snapshot. */
const SHORT_LOG = { raft: { logKeptBytes: 0 }, paxos: { decisionBytesMax: 1 } };

async function started(protocol: ProtocolName = 'raft', seed = 1, options = {}) {
  const { cluster, world } = createSimulatedCluster({
    protocol,
    nodes: 3,
    application: stock,
    seed,
    ...options,
  });
  const drive = driverOf(world);
  await drive(cluster.start());
  const client = await drive(cluster.client({ timeoutMs: 50_000 }));
  const failure = (call: Promise<unknown>) => drive(rejectionOf<RefusedError>(call));
  return { cluster, world, drive, client, failure, [Symbol.asyncDispose]: () => drive(cluster.close()) };
}

function opened(
  applications: readonly Application[] = [stock],
  journal = new MemoryJournal(),
): ReplicatedState {
  const state = new ReplicatedState(journal, applications);
  applyNext(state, openChunk());
  return state;
}

/** Applies operations as the next slot. The first one has the number `first` in its session. */
function applyAll(
  state: ReplicatedState,
  first: number,
  calls: readonly unknown[],
  session = 1,
): ListedResults {
  const operations = calls.map((call) => ['stock', call] as const);
  const chunk = encodeChunk({ kind: 'operations', session, first, acknowledged: 0, operations });
  return applyNext(state, chunk)[0] as ListedResults;
}

function save(state: ReplicatedState, journal: MemoryJournal): void {
  journal.commit(state.takeDirty()!, () => state.persisted());
}

const fail = (fault: Fault) => ({ type: 'fail', fault }) as const;

describe('defineApplication', () => {
  it('rejects unknown and inherited names without any effect', async () => {
    await using test = await started();
    const { client, drive, failure } = test;
    const untyped: Application = stock;
    const types = ['stmap', 'constructor', '__proto__', 'toString', 'hasOwnProperty', ['stamp'], ['all'], 1];
    for (const input of [...types.map((type) => ({ type })), {}, 'stamp', null, undefined])
      for (const call of [() => client.execute(untyped, input), () => client.query(untyped, input)]) {
        const error = await failure(call());
        expect(error.code, error.message).to.equal('SYNOD_UNKNOWN_OPERATION');
        expect(error.rejection).to.equal(undefined);
      }
    const { message } = await failure(client.execute(untyped, { type: 'all' }));
    expect(message).to.match(/version 1 of application "stock" has no operation "all".*: stamp, fail$/);
    expect(await drive(client.execute(stock, { type: 'stamp', item: 'a' }))).to.equal(1);
    expect(await drive(client.query(stock, { type: 'all' }))).to.deep.equal({ 'item/a': 1 });
  });

  it('passes on the version, the previous application and the checks', () => {
    const kept = { name: 'stock', module: 'x', version: '2', previous: stock, check() {}, checkQuery() {} };
    expect(defineApplication({ ...kept, operations: {} })).to.include(kept);
  });

  it('names the invalid part of a definition', () => {
    const valid = { name: 'a', module: 'x', version: '1', operations: {} };
    const changes = {
      version: { version: undefined },
      'operations.add': { operations: { add: 1 } },
      querys: { querys: {} },
    };
    for (const [name, change] of Object.entries(changes)) {
      const { code, message } = thrownBy(() => defineApplication({ ...valid, ...change } as never));
      expect([code, message.split(':')[0]]).to.deep.equal(['SYNOD_BAD_OPTION', name]);
    }
    expect(thrownBy(() => defineApplication(undefined as never)).code).to.equal('SYNOD_BAD_OPTION');
  });
});

describe("an application's errors", () => {
  for (const [kind, code] of [
    ['apply', 'SYNOD_OPERATION_FAILED'],
    ['query', 'SYNOD_QUERY_FAILED'],
  ]) {
    const errorOf = ({ client, failure }: Awaited<ReturnType<typeof started>>, fault: Fault) =>
      failure(kind === 'apply' ? client.execute(stock, fail(fault)) : client.query(stock, fail(fault)));

    it(`give the caller the code and the data of a rejection in ${kind}`, async () => {
      await using test = await started();
      const error = await errorOf(test, 'rejection');
      expect(error).to.be.instanceOf(RefusedError).and.deep.include({ code, rejection: REJECTION });
      const bare = { code: 'OUT_OF_STOCK', message: 'not enough' };
      expect((await errorOf(test, 'bare')).rejection).to.deep.equal(bare);
      expect((await errorOf(test, 'deep')).rejection?.data).to.be.an('array');
      for (const fault of ['prefixed', 'synodError'] as const)
        expect(await errorOf(test, fault)).to.deep.include({
          code: 'SYNOD_OUT_OF_STOCK',
          rejection: { ...bare, code: 'SYNOD_OUT_OF_STOCK', data: 2 },
        });
      expect(await test.drive(test.client.query(stock, { type: 'all' }))).to.deep.equal({});
    });

    it(`give the caller the stack of a bug in ${kind}, and no rejection`, async () => {
      await using test = await started();
      const messages: [Fault, string][] = [
        ['bug', 'TypeError'],
        ['uncoded', 'not enough'],
        ['nodeError', 'TypeError'],
        ['systemError', 'not enough'],
        ['notPlain', 'OUT_OF_STOCK is not plain data'],
        ['getter', 'OUT_OF_STOCK is not plain data'],
        ['tooLarge', 'OUT_OF_STOCK exceeds 64 KiB'],
      ];
      for (const [fault, message] of messages) {
        const error = await errorOf(test, fault);
        expect([error.code, error.rejection], fault).to.deep.equal([code, undefined]);
        expect(error.message).to.include(message);
        expect(error.stack).to.match(/stock\.[jt]s:\d+/);
        expect(error.stack).not.to.match(/replicated-state/);
      }
    });
  }

  it('are the same for a repeated request after a restart, and no stack is stored', () => {
    const journal = new MemoryJournal();
    const state = opened([stock], journal);
    const calls = [fail('rejection'), fail('deep'), fail('bug')];
    const { results, messages } = applyAll(state, 1, calls);
    const [rejection, deep, [place, message, details] = []] = messages!;
    expect(details?.frames).to.match(/stock\.[jt]s/);
    const dirtyBytes = state.dirtyBytes;
    save(state, journal);
    const repeated = applyAll(new ReplicatedState(journal, [stock]), 1, calls);
    expect(repeated.results).to.deep.equal(results);
    expect(JSON.stringify(repeated.messages)).to.equal(JSON.stringify([rejection, deep, [place, message]]));

    const { stackTraceLimit } = Error;
    const stackless = opened();
    try {
      Error.stackTraceLimit = 0;
      applyAll(stackless, 1, calls);
    } finally {
      Error.stackTraceLimit = stackTraceLimit;
    }
    expect(stackless.dirtyBytes).to.equal(dirtyBytes);
  });

  it('enter the checksum with their `SYNOD_` code only, as in earlier releases', () => {
    const refusing = { ...stock, apply: () => ({ refused: 'SYNOD_OPERATION_FAILED' }) };
    const totalsOf = (application: Application, fault: Fault) => {
      const state = opened([application]);
      applyAll(state, 1, [fail(fault)]);
      return state.digests.totals;
    };
    for (const fault of ['rejection', 'bug', 'notPlain', 'tooLarge'] as const)
      expect(totalsOf(stock, fault), fault).to.deep.equal(totalsOf(refusing, fault));
  });

  it('are split across messages if their data is large', () => {
    const parts = splitResults(applyAll(opened(), 1, Array(300).fill(fail('large'))));
    expect(
      parts.flatMap(({ from, listed }) => listed.messages!.map(([place]) => from + place)),
    ).to.deep.equal([...Array(300).keys()]);
    for (const { listed } of parts) expect(JSON.stringify(listed).length).to.be.below(MESSAGE_BYTES_MAX);
  });
});

describe('state.position', () => {
  for (const protocol of ['raft', 'paxos'] as const)
    it(`rises and is the same on all nodes through crashes, lost messages and snapshots: ${protocol}`, async () => {
      for (const seed of seeds(3, 100)) {
        const options = { network: { lossProbability: 0.05 }, settings: SHORT_LOG[protocol] };
        await using test = await started(protocol, seed, options);
        const { cluster, world, client, drive } = test;
        const random = seededRandom(seed);
        const positions: Record<string, number> = {};
        const stamp = async (item: string) => {
          positions[`item/${item}`] = await client.execute(stock, { type: 'stamp', item });
        };
        for (let round = 0; round < 6; round++) {
          const node = random.integer(0, 2);
          const rejected = () => rejectionOf<RefusedError>(client.execute(stock, fail('rejection')));
          const calls = Promise.all([stamp(`${round}a`), rejected(), stamp(`${round}b`)]);
          await drive(pause(world.clock, random.integer(0, 5)));
          await drive(cluster.crash(node));
          expect((await drive(calls))[1].rejection).to.deep.equal(REJECTION);
          await drive(pause(world.clock, random.integer(0, 5000)));
          await drive(cluster.restart(node));
        }
        const inOrder = Object.keys(positions).toSorted();
        expect(inOrder.map((key) => positions[key])).to.deep.equal(inOrder.map((_, index) => index + 1));
        await drive(cluster.settled());
        for (const node of cluster.nodes) {
          const stored = client.query(stock, { type: 'all' }, { node, consistency: 'stale' });
          expect(await drive(stored)).to.deep.equal(positions);
        }
      }
    });

  it('is the same for deferred operations', () => {
    const journal = new MemoryJournal();
    const first = opened([stock], journal);
    applyAll(first, 1, [STAMP]);
    save(first, journal);
    const without = new ReplicatedState(journal, []);
    applyAll(without, 2, [{ ...STAMP, item: 'b' }, fail('bug'), { ...STAMP, item: 'c' }]);
    save(without, journal);
    const state = new ReplicatedState(journal, [stock]);
    while (state.isReplaying) state.replayNext();
    expect(state.query('stock', { type: 'all' })).to.deep.equal({ 'item/a': 1, 'item/b': 2, 'item/c': 3 });
    expect(applyAll(state, 5, [STAMP]).results).to.deep.equal([4]);
  });

  it('continues from the backup after a restore', async () => {
    const journal = new MemoryJournal();
    const state = opened([stock], journal);
    applyAll(state, 1, [STAMP, STAMP]);
    save(state, journal);
    using snapshot = state.openSnapshot();
    const pieces = [snapshot.read(null, MESSAGE_BYTES_MAX)];
    const restored = new MemoryJournal();
    for await (const writes of restoredWrites(pieces, state.applied, null)) restored.commit(writes, () => {});
    const next = new ReplicatedState(restored, [stock]);
    const [{ session }] = applyNext(next, openChunk()) as [{ kind: 'closed'; session: number }];
    expect(applyAll(next, 1, [STAMP], session).results).to.deep.equal([3]);
  });
});

describe('an application whose module exports other versions', () => {
  const copies: Record<string, Application> = {
    'version "2" and a `previous` with version "1"': { ...stock, version: '2', previous: stock },
    'version "1" and a `previous` with version "2"': { ...stock, previous: { ...stock, version: '2' } },
    'no version': { ...stock, version: undefined },
  };
  for (const protocol of ['raft', 'paxos'] as const)
    for (const [versions, application] of Object.entries(copies))
      it(`does not start on threads with ${protocol} if the given object has ${versions}`, async () => {
        const error = await rejectionOf(createCluster({ protocol, nodes: 1, application }));
        expect(error).to.include({ code: 'SYNOD_BAD_OPTION' });
        expect(error.message).to.include(`has ${versions}, but the nodes load it from ${stock.module}`);
        expect(error.message).to.include('set its `module` to import.meta.url');
      });
});
