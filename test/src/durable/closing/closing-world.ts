import { type AnyStateMachine, assign, createMachine, fromCallback, fromPromise, setup } from 'xstate';
import { type Clock, pause } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/simulated-host.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { PROTOCOLS, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import { LocalBackend } from '../../../../src/durable/backends/local/local-backend.ts';
import type { ReplicatedActorSystem } from '../../../../src/durable/backends/replicated/replicated-backend.ts';
import { openReplicated } from '../../../../src/durable/backends/replicated/replicated-backend.ts';
import { settingsInProcess } from '../../../../src/durable/backends/replicated/start-replicated.ts';
import { Executor, type ExecutorSettings } from '../../../../src/durable/executor/executor.ts';
import { userCodeOf } from '../../../../src/durable/executor/module/machines-module.ts';
import { withRetry } from '../../../../src/durable/logic/retry/with-retry.ts';
import { actorSystemProgram } from '../../../../src/durable/programs/local.ts';
import { replicatedSystem } from '../../../../src/durable/programs/replicated.ts';
import { ActorSystem } from '../../../../src/durable/system/actor-system.ts';

export const GRACE_MS = 10_000;
const LIMIT_MS = 120_000;

export interface Layout {
  /** Undefined for a durable system. */
  readonly protocol?: ProtocolName;
  readonly partitions?: number;
}

/** The input of a promise. After an abort, the promise resolves immediately with a partial result. */
export interface Job {
  readonly name: string;
  readonly ms: number;
  readonly rejects?: boolean;
}

/** An actor system on virtual time whose promises take virtual time, and whose nodes can close one by one. */
export class ClosingWorld implements AsyncDisposable {
  readonly host: SimulatedHost;
  readonly group: LocalBackend | Cluster;
  system!: ActorSystem | ReplicatedActorSystem;
  /** The nodes on which each job has started, in order. */
  readonly starts = new Map<string, string[]>();
  /** The time at which each job was aborted. */
  readonly aborts = new Map<string, number>();
  /** The jobs whose async action has finished. */
  readonly finishedActions = new Set<string>();
  readonly executors = new Map<string, Executor>();

  private constructor({ protocol, partitions }: Layout) {
    const nodes = protocol === undefined ? ['0'] : ['0', '1', '2'];
    const settings = { machines: '', closeGraceMs: GRACE_MS };
    this.host = new SimulatedHost({
      nodes,
      seed: 1,
      program:
        protocol === undefined
          ? actorSystemProgram({ ...settings, isDurable: true })
          : PROTOCOLS[protocol].program({
              nodes,
              applications: [replicatedSystem({ ...settings, partitions })],
              settings: settingsInProcess({ protocol, nodes: 3 }),
            }),
      loadWorker: async ({ options }, context, node) => {
        const code = userCodeOf(this.#machinesOn(node, context.clock));
        // Cleanups never end, which must not delay a handover.
        const busy = { ...context, whenIdle: () => {} };
        this.executors.set(node, new Executor(busy, code, options as ExecutorSettings));
        return this.executors.get(node)!;
      },
    });
    this.group = protocol === undefined ? new LocalBackend(this.host) : new Cluster(protocol, this.host);
  }

  static async open(layout: Layout): Promise<ClosingWorld> {
    const world = new ClosingWorld(layout);
    const { group, host } = world;
    const options = { machines: world.#machinesOn('client', host.clock), clientId: 'test' };
    if (group instanceof Cluster) await world.run(group.start());
    world.system =
      group instanceof Cluster
        ? await world.run(openReplicated(group, options))
        : await world.run(ActorSystem.open(group, options));
    await world.advance(100);
    return world;
  }

  get nowMs(): number {
    return this.host.clock.now();
  }

  run<Result>(promise: Promise<Result>): Promise<Result> {
    return this.host.runWhile(promise, LIMIT_MS);
  }

  advance(ms: number): Promise<void> {
    return this.run(pause(this.host.clock, ms));
  }

  /** Starts actors whose ids are the names of their jobs. Returns the ids. */
  async start(machine: string, job: Omit<Job, 'name'>, count = 8): Promise<string[]> {
    const ids = Array.from({ length: count }, (_, index) => `${machine}-${job.ms}-${index}`);
    await this.run(
      Promise.all(ids.map((id) => this.system.start(machine, { id, input: { ...job, name: id } }))),
    );
    await this.advance(50);
    return ids;
  }

  outputsOf(machine: string, ids: readonly string[]): Promise<unknown[]> {
    return this.run(
      Promise.all(ids.map((id) => this.system.get(machine, id).output({ timeoutMs: LIMIT_MS }))),
    );
  }

  /** Closes nodes as their processes would. Resolves with the time that this has taken. */
  async close(nodes: readonly number[], drainMs = 0): Promise<number> {
    const startMs = this.nowMs;
    await this.run(Promise.all(nodes.map((node) => this.host.drain(String(node), drainMs))));
    const elapsedMs = this.nowMs - startMs;
    await this.run(Promise.all(nodes.map((node) => this.group.crash(node))));
    return elapsedMs;
  }

  async restart(nodes: readonly number[]): Promise<void> {
    await this.run(Promise.all(nodes.map((node) => this.group.restart(node))));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.run(this.group[Symbol.asyncDispose]());
  }

  #machinesOn(node: string, clock: Pick<Clock, 'after'>): Record<string, AnyStateMachine> {
    const work = fromPromise<string, Job>(({ input: { name, ms, rejects }, signal }) => {
      this.starts.set(name, [...(this.starts.get(name) ?? []), node]);
      return new Promise((resolve, reject) => {
        clock.after(ms, () => (rejects ? reject(new Error('rejected')) : resolve('complete')));
        signal.addEventListener('abort', () => {
          this.aborts.set(name, this.nowMs);
          resolve('partial');
        });
      });
    });
    const retried = withRetry(work, { attemptsMax: 2, backOffMs: 600_000, backOffMsMax: 600_000 });
    const single = invoking(work);
    const chain = setup({ actors: { work, single } }).createMachine({
      context: ({ input }) => input as Job,
      initial: 'first',
      states: {
        first: {
          invoke: {
            src: 'work',
            input: ({ context }) => ({ ...context, name: `${context.name} first` }) as Job,
            onDone: 'second',
          },
        },
        second: {
          invoke: { src: 'single', input: ({ context }: { context: Job }) => context, onDone: 'done' },
        },
        done: { type: 'final' },
      },
      output: 'complete',
    });
    const lamp = createMachine({
      invoke: { src: fromCallback(() => {}) },
      after: { 30000: {} },
      on: { flip: {} },
    });
    const queued = invoking(withRetry(work, { concurrencyMax: 8, limitName: 'queue' }));
    const act = async ({ context }: { context: Job }): Promise<void> => {
      await new Promise<void>((resolve) => clock.after(context.ms, resolve));
      this.finishedActions.add(context.name);
    };
    const acting = (type: 'atomic' | 'final'): AnyStateMachine =>
      createMachine({
        context: ({ input }) => input as Job,
        initial: 'acting',
        states: { acting: { type, entry: act } },
      });
    return {
      queued,
      single,
      nested: invoking(invoking(work)),
      retried: invoking(retried),
      chain,
      lamp,
      acting: acting('atomic'),
      actingAtEnd: acting('final'),
    };
  }
}

/** Returns a machine whose output is the output of `logic`, or the message of its error. */
function invoking(logic: unknown): AnyStateMachine {
  const keep = assign(({ event }) => ({ result: event.output ?? event.error.message }));
  // A custom action makes the executor wait for the journal before it processes the result.
  const finish = { target: 'done', actions: [keep, () => {}] };
  return setup({ actors: { logic: logic as AnyStateMachine } }).createMachine({
    context: ({ input }) => ({ job: input, result: undefined }),
    initial: 'working',
    states: {
      working: {
        invoke: {
          src: 'logic',
          input: ({ context }: { context: { job: Job } }) => context.job,
          onDone: finish as never,
          onError: finish as never,
        },
      },
      done: { type: 'final' },
    },
    output: ({ context }) => context.result,
  });
}
