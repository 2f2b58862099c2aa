import { pause } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/simulated-host.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { PROTOCOLS } from '../../../../src/cluster/protocols.ts';
import { LocalBackend } from '../../../../src/durable/backends/local/local-backend.ts';
import { openReplicated } from '../../../../src/durable/backends/replicated/replicated-backend.ts';
import { actorSystemProgram } from '../../../../src/durable/programs/local.ts';
import { replicatedSystem } from '../../../../src/durable/programs/replicated.ts';
import { trialMemory } from '../../../../src/durable/shard/probation/trial-locks.ts';
import { ActorSystem } from '../../../../src/durable/system/actor-system.ts';
import { Processes } from '../../../../src/protocols/durable/fleet/processes.ts';
import { openRun } from '../../../../src/protocols/durable/simulated-machines.ts';
import { instrumentedProgram } from '../../../../src/tools/simulation/watch/instrumented-program.ts';
import { driverOf } from '../../../drive.ts';
import { job, MACHINES_URL, patient, ticker } from './virtual-machines.ts';

export type Mode = 'durable' | 'replicated' | 'partitioned';

export const NO_TIMEOUT = { timeoutMs: Number.POSITIVE_INFINITY };
const CLIENT = { machines: { job, patient, ticker }, clientId: 'client', onActorFailed() {} };

/** Opens a system in which each node stands for a process under a supervisor. */
export async function open(mode: Mode) {
  const nodes = mode === 'durable' ? ['0'] : ['0', '1', '2'];
  const machines = MACHINES_URL;
  const applications = [replicatedSystem({ machines, ...(mode === 'partitioned' && { partitions: 6 }) })];
  const programOf = () =>
    mode === 'durable'
      ? actorSystemProgram({ machines, isDurable: true, trialMemory: trialMemory(1) })
      : PROTOCOLS.raft.program({ nodes, applications });
  const program = instrumentedProgram(programOf, [], { isComplete: true });
  const processes = new Processes();
  const host = new SimulatedHost({
    nodes,
    seed: 1,
    program: program.reference,
    loadWorker: processes.around(),
  });
  const run = driverOf(host, 1_800_000);
  const group = mode === 'durable' ? new LocalBackend(host) : new Cluster('raft', host, {});
  if (group instanceof Cluster) await run(group.start());
  type Machines = typeof CLIENT.machines;
  const system = await run<Pick<ActorSystem<Machines>, 'start' | 'count'>>(
    group instanceof Cluster ? openReplicated<Machines>(group, CLIENT) : ActorSystem.open(group, CLIENT),
  );
  const world = {
    deaths: 0,
    /** The input of a `patient` or a `job`. */
    input: (): { run: string } => ({ run: registered.name }),
    /** Called when the step of a `job` starts. */
    onStep(_id: string): void {},
    run,
    system,
    now: () => host.clock.now(),
    pass: (ms: number) => run(pause(host.clock, ms)),
    start: (id: string) => system.start('patient', { id, input: { run: registered.name }, ...NO_TIMEOUT }),
    async kill(node = '0'): Promise<void> {
      world.deaths += 1;
      void host.kill(node);
      await group.crash(Number(node));
      await group.restart(Number(node));
    },
    async [Symbol.asyncDispose]() {
      await group[Symbol.asyncDispose]();
      for (const disposable of [program, registered]) disposable[Symbol.dispose]();
    },
  };
  const kill = (afterMs = 0, signal?: AbortSignal): void => {
    const { node, clock } = processes.current!;
    const die = () => !signal?.aborted && host.running.includes(node) && void world.kill(node);
    if (afterMs === 0) die();
    else clock.after(afterMs, die);
  };
  const registered = openRun(0, {
    fleet: () => ({ kill }),
    record: (id: string) => world.onStep(id),
  } as never);
  return world;
}
