import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import { unpack } from '../../../../actors/encoding/codec.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { chatroom } from '../../../../src/applications/chatroom/application.ts';
import { kv } from '../../../../src/applications/key-value-store/application.ts';
import { probe } from '../../../../src/protocols/eventual/sampler.ts';
import { contextOf } from '../../../../src/protocols/shared/sampling.ts';
import { loadDisplay } from '../../../../src/tools/inspector/protocol-display.ts';
import type { ClusterSample, NodeSample } from '../../../../src/tools/inspector/samples/samples.ts';
import { RecordedSession } from '../../../../src/tools/inspector/sessions/recorded-session.ts';
import { SimulatedSession } from '../../../../src/tools/inspector/sessions/simulated-session.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';
import { traceExperiment } from '../../../../src/tools/simulation/record.ts';
import { createSimulatedCluster } from '../../../../src/tools/simulation/simulated-cluster.ts';
import { seeds } from '../../../seeds.ts';

const OPTIONS = {
  raft: { protocol: 'raft', application: [kv, chatroom] },
  paxos: { protocol: 'paxos', application: [kv, chatroom] },
  '2pc': { protocol: '2pc' },
  'paxos-commit': { protocol: '2pc', coordinator: 'replicated' },
  eventual: { protocol: 'eventual' },
} as const;
const MOMENTS = 12;

/** Returns the first of this test's values in a string or in a record. */
const valueIn = (data: string | Uint8Array = '') => /<\d+>/.exec(Buffer.from(data).toString('latin1'))?.[0];

/** Compares a sample with the records on a node's disk, which this function decodes by itself. */
function expectJournal(
  world: SimulatedHost,
  node: string,
  { raft, paxos, transactions, versions }: NodeSample,
): void {
  const records = [...world.diskOf(node).records.from('')];
  const table = (...prefix: string[]) =>
    records
      .filter(({ key }) => prefix.every((part, index) => key[index] === part))
      .map(({ key, value }) => ({ key, fields: unpack(value) as unknown[], value: valueIn(value) }));
  expect(raft ?? paxos ?? transactions ?? versions).to.be.an('object');
  if (raft) {
    expect([raft.term, raft.votedFor ?? null]).to.deep.equal(table('raft', 'vote')[0]?.fields ?? [0, null]);
    expect(raft.entries.map(({ index, term, text }) => [index, term, valueIn(text)])).to.deep.equal(
      table('entry')
        .map(({ fields: [index, term], value }) => [index, term, value])
        .slice(raft.base)
        .slice(-12),
    );
  }
  if (paxos) {
    expect(paxos.promised).to.equal(table('acceptor', 'ballot')[0]?.fields.join('.') ?? 'nothing');
    const accepted = table('accepted').map(({ fields: [slot, round, leader], value }) => [
      slot,
      `${round}.${leader}`,
      value,
    ]);
    expect(paxos.accepted.map(({ slot, ballot, text }) => [slot, ballot, valueIn(text)])).to.deep.equal(
      accepted.filter(([slot]) => Number(slot) > Number(accepted.at(-1)![0]) - 12),
    );
  }
  if (transactions) {
    const shown = transactions.transactions.flatMap(({ id, records: kinds, text }) =>
      kinds.map((kind) => [id, kind, kind === 'READY' ? valueIn(text) : undefined]),
    );
    expect(shown).to.deep.equal(table('group').map(({ key, fields, value }) => [key[1], fields[0], value]));
    const votes = table('accepted')
      .slice(-128)
      .filter(({ fields }) => fields.length > 3);
    expect(transactions.transactions.flatMap(({ id, accepted }) => accepted.map(() => id))).to.have.members(
      votes.map(({ fields }) => (unpack(fields[3] as Uint8Array) as number[])[0]),
    );
  }
  if (versions) {
    const bytes = Buffer.concat(
      [...records, ...world.storeDiskOf(node).records.from('')].map(({ value }) => value),
    );
    for (const { text } of versions.keys.flatMap((key) => key.versions))
      expect(bytes.includes(text), text).to.equal(true);
    // Only a recovery can say which of the records are superseded.
    const { journal, store } = world.contentsOf(node);
    expect(versions.keys).to.deep.equal(probe({ journal, store }).versions!.keys);
  }
}

describe('the data of the Cluster view', () => {
  for (const [protocol, options] of Object.entries(OPTIONS)) {
    it(`equals the journals of ${protocol} at random moments, also after going back in time`, async () => {
      const withValues = new Set<boolean>();
      const { view, sampler } = await loadDisplay(protocol);
      for (const seed of seeds(20, 200)) {
        const random = seededRandom(seed);
        let world!: SimulatedHost;
        await using session = new SimulatedSession({
          introduction: { title: '', subtitle: '', view },
          sampler,
          make(trace) {
            const made = createSimulatedCluster({
              ...options,
              nodes: 3,
              seed,
              trace,
              skipIdle: false,
            } as never);
            world = made.world;
            void made.cluster.start().catch(() => {});
            return { ...made, prompt: pagePrompt(made.cluster) };
          },
        });
        const check = async (): Promise<ClusterSample> => {
          const sample = await session.sample();
          for (const [node, shown] of Object.entries(sample.nodes)) {
            expect(shown.isUp).to.equal(world.running.includes(node));
            // The memory of such a node is ahead of its disk.
            const replica = contextOf<{ state: { hasRedo?: boolean } }>(world.contentsOf(node), 'replica');
            if (world.isFlushing(node) || replica?.state.hasRedo) continue;
            expectJournal(world, node, shown);
            if (valueIn(JSON.stringify(shown))) withValues.add(shown.isUp);
          }
          return sample;
        };

        const moments: (readonly [at: number, sample: ClusterSample])[] = [];
        for (let turn = 0; turn < MOMENTS; turn++) {
          const node = random.integer(0, 2);
          const link = `${node} ${(node + 1) % 3}`;
          const faults = [
            `crash ${node}`,
            `restart ${node}`,
            `restart ${node}`,
            `disconnect ${link}`,
            `connect ${link}`,
            `move ${node}`,
          ];
          if (turn > 2)
            await session.order({ do: 'prompt', line: faults[random.integer(0, faults.length - 1)]! });
          if (turn > 0) await session.order({ do: 'prompt', line: `set k${turn % 2} <${turn}>` });
          let isQuiet = false;
          for (let steps = turn === 0 ? 100 : random.integer(1, 40); steps > 0 && !isQuiet; steps--)
            isQuiet = (await session.order({ do: 'step' })) !== undefined;
          const sample = await check();
          if (!isQuiet) moments.push([session.history.end - 1, sample]);
        }

        await session.order({ do: 'prompt', line: 'help' });
        for (const [at, sample] of moments) expect(await session.sample(at)).to.deep.equal(sample);
        const [to, sample] = moments[random.integer(0, moments.length - 1)]!;
        await session.order({ do: 'rewind', to });
        expect(await check()).to.deep.equal(sample);
      }
      expect([...withValues], 'whether the nodes that had values were up').to.have.members([true, false]);
    });

    it(`comes from the disk of a node that has crashed in a trace of ${protocol}`, async () => {
      const trace = await traceExperiment('seed 2', {
        protocol,
        seed: 2,
        nodes: 3,
        faultPhaseMs: 300,
        faults: { crash: 1 },
      });
      await using session = new RecordedSession(trace);
      const records = session.history.from(0, Number.POSITIVE_INFINITY);
      const at = records.findIndex(({ event }) => event === 'crash');
      const { node, atMs } = records[at] as { node: string; atMs: number };
      const sample = await session.sample(at);
      expect(sample.atMs).to.equal(atMs);
      const { view } = await loadDisplay(protocol);
      expect(sample.nodes[node]).to.include({ isUp: false }).and.to.have.property(view.sampled!);
      expect((await session.sample(10)).nodes[node]).to.include({ isUp: true });
    });
  }
});
