import { expect } from 'chai';
import { pause, seededRandom } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/simulated-host.ts';
import { ThreadHost } from '../../../../actors/hosts/threads/thread-host.ts';
import { ActorSystem } from '../../../../src/actor-system/system/actor-system.ts';
import { moduleBeside } from '../../../files.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { HostedBackend } from './backend.ts';
import * as machines from './machines.ts';
import { SHARDS } from './program.ts';

const { player, PLAYERS } = machines;
const PROGRAM = {
  module: moduleBeside('./program', import.meta.url).href,
  options: { machines: moduleBeside('./machines', import.meta.url).href, idleMs: 50 },
};
const HOPS = 600;
const PATIENT = { timeoutMs: Number.POSITIVE_INFINITY };
const numbered = (count: number): number[] => Array.from({ length: count }, (_, number) => number);

async function open(backend: HostedBackend, onActorFailed: (actor: { id: string }) => void) {
  const options = { machines: { player }, clientId: 'test', onActorFailed };
  const system = await ActorSystem.open<typeof machines, readonly (number | undefined)[]>(backend, options);
  const players = await Promise.all(
    numbered(PLAYERS).map((input) => system.start('player', { id: `p${input}`, input })),
  );
  return { system, players };
}

describe('a backend that hosts many shards on one thread', () => {
  const folder = useTemporaryFolder();

  for (const seed of [1, 2, 3])
    it(`delivers each event between shards once while shards move and threads crash, with seed ${seed}`, async () => {
      const host = new SimulatedHost({ nodes: ['0'], program: PROGRAM, seed });
      const problems: string[] = [];
      const onWarning = (warning: Error & { code?: string }) =>
        warning.code === 'SYNOD_EXECUTOR_ENDED' || problems.push(warning.message);
      const backend = new HostedBackend(host, { onWarning });
      const random = seededRandom(seed);
      const play = async (): Promise<number[]> => {
        const { system, players } = await open(backend, ({ id }) => problems.push(id));
        const hops = async () =>
          (await Promise.all(players.map((actor) => actor.getSnapshot()))).flatMap(
            ({ context }) => context.hops,
          );
        await players[0]!.send({ type: 'ball', hop: 0, last: HOPS });
        for (let round = 0; round < 12; round++) {
          await pause(host.clock, random.integer(1, 60));
          if (round === 4) host.crashWorker('0', 0);
          else if (round === 8) await system.crash(0).then(() => system.restart(0));
          else backend.move(SHARDS[random.integer(0, SHARDS.length - 1)]!);
        }
        expect((await hops()).length, 'hops during the faults').to.be.within(1, HOPS - 1);
        await pause(host.clock, 60_000);
        expect(await system.status(), 'actors in memory').to.deep.equal(SHARDS.map(() => 0));
        expect((await system.count()).total).to.equal(PLAYERS);
        return hops().finally(() => system.close());
      };
      expect((await host.runWhile(play(), 600_000)).sort((a, b) => a - b)).to.deep.equal(numbered(HOPS));
      expect(problems).to.deep.equal([]);
    });

  it('runs all shards on one executor, and blames only the actor whose code fails', async () => {
    const host = new ThreadHost({
      nodes: ['0'],
      program: PROGRAM,
      dataDir: folder(),
      identity: { protocol: 'hosted' },
    });
    await using backend = new HostedBackend(host, {});
    const { players } = await open(backend, () => {});
    const read = () => Promise.all(players.map((actor) => actor.getSnapshot(PATIENT).catch(() => undefined)));
    expect(new Set((await read()).map((snapshot) => snapshot!.context.thread)).size).to.equal(1);

    await players[1]!.send({ type: 'throwLater' });
    await players[1]!.output(PATIENT).catch(() => {});
    await players[2]!.ask({ type: 'exit' }, PATIENT).catch(() => {});
    const stopped = (await read()).flatMap((snapshot, number) =>
      snapshot?.status === 'active' ? [] : [number],
    );
    expect(stopped).to.deep.equal([1, 2]);
  });
});
