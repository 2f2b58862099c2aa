import type { ProgramReference } from '../../../actors/core/program.ts';
import { pause } from '../../../actors/core/world.ts';
import { SimulatedHost } from '../../../actors/hosts/simulated/simulated-host.ts';
import { emitWarning } from '../../../actors/support/inert.ts';
import { warningCallback } from '../../../actors/support/isolated-callback.ts';
import { checkOption, checkOptions, milliseconds, required } from '../../../actors/support/options.ts';
import { Arrivals, arrivalMemory } from '../../../machines/shared/arrivals.ts';
import { CallScope } from '../../cluster/call-scope.ts';
import { Cluster } from '../../cluster/cluster.ts';
import type { NodeGroup } from '../../cluster/node-group.ts';
import { PROTOCOLS } from '../../cluster/protocols.ts';
import { TimeoutError } from '../../errors.ts';
import { LocalBackend } from '../backends/local/local-backend.ts';
import { openReplicated } from '../backends/replicated/replicated-backend.ts';
import { settingsInProcess } from '../backends/replicated/start-replicated.ts';
import type { CallTransit } from '../client/shard-session.ts';
import type { Interception } from '../executor/instance/interception.ts';
import type { UserCode } from '../executor/module/machines-module.ts';
import { scope as actorScope } from '../logic/scope.ts';
import { actorSystemProgram } from '../programs/local.ts';
import { replicatedSystem } from '../programs/replicated.ts';
import { ActorReference } from '../references/actor-reference.ts';
import { ServiceHost } from '../services/service-host.ts';
import { actorSettings, checkPerProcess, checkRetention } from '../settings.ts';
import type { Transit } from '../shard/settings.ts';
import { ActorSystem } from '../system/actor-system.ts';
import { Activity, type Deed, isEffect } from './activity.ts';
import { DelayLoops } from './delay-loops.ts';
import { Deployment, versionOf } from './deployment.ts';
import { type Caller, driven } from './driven.ts';
import { Driver, type Holder } from './driver.ts';
import { ExpiredWaits } from './expired-waits.ts';
import { onUnhandledIn, openScope, runIn, type Scope } from './machine-scope.ts';
import { CODE_OPTIONS } from './options.ts';
import { RealWork } from './real-work.ts';
import type { Task } from './task.ts';
import { TestExecutors } from './test-executors.ts';
import type { AnyTestOptions, TestCode } from './types.ts';

const START_MS = Date.UTC(2030, 0, 1);
const REAL_WAIT_MS = 3000;
const ELECTION_MS_MAX = 10_000;
/** A task that calls `interleave` more often may be polling, and must not keep virtual time from moving. */
const PAUSES_MAX = 1000;
const CLIENT_ID = 'test';
const DURATION = required(milliseconds(0));

/** The points at which a race test takes control of the order. */
export interface Interference {
  readonly holder: Holder;
  readonly transit: Transit;
  readonly calls: CallTransit & {
    /** Returns the caller for a client of a system. The system's own client has the number 0. */
    callerOf(client: number, plain: Caller): Caller;
  };
  /** @param hasResources Whether the module has a `provide` function, which may have opened something. */
  intercept(code: UserCode, hasResources: boolean): Interception;
  /** Returns whether the race test has taken over the rest of a task that has called `interleave`. */
  holdsTask(task: Task, minMs: number, resume: () => void): boolean;
}

/** A simulated host, the actor system on it, and the means by which a test controls them. */
export class TestWorld {
  readonly host: SimulatedHost;
  /** Called with everything that an actor does. */
  onDeed: ((deed: Deed) => void) | undefined;
  /** Called when a node has crashed because of the host's `interruptAt`. */
  onInterrupted: (() => void) | undefined;
  readonly #options: AnyTestOptions;
  readonly #interference: Interference | undefined;
  readonly #deployment: Deployment;
  readonly #activity: Activity;
  readonly #executors: TestExecutors;
  readonly #driver: Driver;
  readonly #realWork: RealWork;
  readonly #scope: Scope;
  readonly #calls = new CallScope();
  readonly #group: LocalBackend | Cluster;
  /** The host's time at `startMs`. */
  #originMs = 0;
  /** Resolves when all requested restarts have finished. */
  #restarted: Promise<unknown> = Promise.resolve();
  readonly #arrivalMemory = arrivalMemory();
  readonly #arrivals = new Arrivals(() => this.now(), this.#arrivalMemory);
  #clients = 0;
  #jobs = 0;
  #closeScope: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(
    options: AnyTestOptions & { readonly expiredWaits?: ExpiredWaits },
    interference?: Interference,
  ) {
    const {
      seed = 1,
      threads = 1,
      realWaitMs = REAL_WAIT_MS,
      expiredWaits = new ExpiredWaits(),
      replicate,
    } = options;
    this.#options = options;
    this.#interference = interference;
    this.#deployment = new Deployment(versionOf(options));
    checkRetention(options, Object.keys(this.#deployment.machines));
    checkPerProcess(options, this.#deployment.version.code.queues.list);
    const loops = new DelayLoops();
    this.#activity = new Activity((deed) => {
      if (isEffect(deed)) realWork.renew();
      const loop = loops.note(deed, this.host.clock.now());
      if (loop !== undefined) this.#driver.fail(loop);
      this.onDeed?.(deed);
    });
    const onWarning = options.onWarning ?? emitWarning;
    const realWork = new RealWork(realWaitMs, this.#activity, expiredWaits, warningCallback(onWarning));
    this.#realWork = realWork;
    let hasTicks = false;
    this.#scope = {
      now: () => this.now(),
      noteResource: (type, resource, task) => {
        hasTicks ||= type === 'TickObject' && actorScope.getStore()?.part === 'body';
        realWork.noteResource(type, resource, task);
      },
      interleave: (task, resume) => {
        const minMs = ++task.pauses > PAUSES_MAX ? 1 : 0;
        if (!interference?.holdsTask(task, minMs, resume)) this.host.clock.after(minMs, resume);
      },
    };
    this.#executors = new TestExecutors({
      deployment: this.#deployment,
      activity: this.#activity,
      services: ServiceHost.of(options),
      run: (code) => this.runMachineCode(code),
      takeTicks() {
        const had = hasTicks;
        hasTicks = false;
        return had;
      },
      warn: onWarning,
      intercept: (...values) => interference?.intercept(...values),
    });
    const nodes = Array.from({ length: replicate?.nodes ?? threads }, (_, node) => String(node));
    this.host = new SimulatedHost({
      nodes,
      program: programOf(options, nodes, this.#arrivalMemory),
      ...(interference && { sharedOptions: { transit: interference.transit } }),
      seed,
      // Messages and flushes take no time, so that a delay ends exactly when a test expects it to.
      network: { latencyMsMin: 0, latencyMsMax: 0 },
      disk: { flushMsMin: 0, flushMsMax: 0 },
      loadWorker: (reference, context, node) => this.#executors.load(reference, context, node),
      onSchedule: () => this.#driver.wake(),
      onIncarnation: (event) => event.event === 'crash' && this.#executors.stop(event.node),
    });
    this.#driver = new Driver(
      this.host,
      realWork,
      replicate === undefined ? 0 : ELECTION_MS_MAX,
      interference?.holder,
    );
    const onNodeEnded = (_node: number, error: Error | undefined) =>
      error === undefined ? this.onInterrupted?.() : this.#driver.fail(error);
    const events = { onWarning, onNodeEnded };
    this.#group =
      replicate === undefined
        ? new LocalBackend(this.host, events)
        : new Cluster(replicate.protocol, this.host, events);
  }

  /** The virtual time that has passed since the system was opened. */
  get elapsedMs(): number {
    return this.host.clock.now() - this.#originMs;
  }

  /** Whether virtual time has ever stood still for real timers or I/O. */
  get hasRealWork(): boolean {
    return this.#realWork.hasWaited;
  }

  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /** See {@link RealWork.isQuiet}. */
  isQuiet(withinMs: number): boolean {
    return this.#realWork.isQuiet(withinMs);
  }

  /** See {@link onUnhandledIn}. */
  onUnhandled(listener: (error: unknown) => void): () => void {
    return onUnhandledIn(this.#scope, listener);
  }

  /** Moves virtual time for as long as `promise` is pending and anything is left to happen. */
  runUntil<Result>(promise: Promise<Result>): Promise<Result> {
    return this.#driver.call(promise).then();
  }

  now(): number {
    return this.host.timeMs;
  }

  /** Starts the nodes, and resolves with the test system. */
  async open(): Promise<object> {
    const { startMs = START_MS } = this.#options;
    this.host.timeMs = startMs;
    this.#closeScope = openScope(this.#scope);
    let system: object;
    try {
      system = await this.#driver.call(this.#start(), 'restart');
    } catch (error) {
      await this.close();
      throw error;
    }
    this.#originMs = this.host.clock.now();
    // The start took virtual time, which a test should not have to account for.
    this.host.timeMs = startMs;
    return this.#viewOf(system);
  }

  runMachineCode<Result>(code: () => Result): Result {
    this.noteChange();
    return runIn(this.#scope, code);
  }

  /** See {@link Driver.noteChange}. */
  noteChange(): void {
    this.#driver.noteChange();
  }

  /** Crashes all nodes and restarts them. Calls `whileDown` in between. */
  async crash(whileDown?: () => void): Promise<void> {
    await this.#driver.call(
      this.#calls.run('crashing the system', () => this.#restart(whileDown)),
      'restart',
    );
  }

  /** @param hasLeftovers Whether to wait also for the timers that completed promises have left behind. */
  close(hasLeftovers = false): Promise<void> {
    this.#closing ??= this.#close(hasLeftovers);
    return this.#closing;
  }

  async #start(): Promise<object> {
    // A shard treats the due time 0 as "must stay in memory".
    await pause(this.host.clock, 1);
    const group = this.#group;
    const { onActorFailed, onDeadLetter, onWarning } = this.#options;
    const { machines, codecs, schemas } = this.#deployment;
    const options = {
      machines,
      clientId: CLIENT_ID,
      makeId: () => `00000000-0000-4000-8000-${String(++this.#jobs).padStart(12, '0')}`,
      transit: this.#interference?.calls,
      codecs,
      schemas,
      settings: this.#options,
      onActorFailed,
      onDeadLetter,
      onWarning,
    };
    if (group instanceof LocalBackend)
      return ActorSystem.open(group, {
        ...options,
        arrivals: this.#arrivals,
      });
    await group.start();
    const system = await openReplicated(group, options);
    // Elections leave the clock at a fraction of a millisecond.
    const nowMs = this.host.clock.now();
    await pause(this.host.clock, Math.ceil(nowMs) - nowMs);
    return system;
  }

  async advance(ms: number): Promise<void> {
    checkOption(DURATION, ms, 'ms');
    await this.#driver.call(
      this.#calls.run('advancing time', () => pause(this.host.clock, ms)),
      'advance',
    );
  }

  /** Returns the test system for a new client. */
  #viewOf(system: object): object {
    const plain: Caller = {
      invoke: (target, name, method, values) => {
        const result = method.apply(target, values);
        return name === 'backUp' ? this.#realWork.awaitFilesOf(result as Promise<unknown>) : result;
      },
      drive: (promise, target) =>
        this.#driver.call(promise.catch((error: unknown) => Promise.reject(this.#explain(error, target)))),
    };
    const caller = this.#interference?.calls.callerOf(this.#clients++, plain) ?? plain;
    const view: object = driven(system, caller, {
      now: () => this.now(),
      advance: (ms: number) => this.advance(ms),
      crash: (node?: number) =>
        node === undefined ? this.crash() : this.#driver.call(this.#group.crash(node)),
      deploy: (code: TestCode<unknown>) => this.#deploy(code).then(() => view),
      client: () => this.#viewOf(system),
      close: () => this.close(),
      [Symbol.asyncDispose]: () => this.close(),
    });
    return view;
  }

  async #deploy(code: TestCode<unknown>): Promise<void> {
    checkOptions(CODE_OPTIONS, code);
    const version = versionOf(code);
    // Unlike a crash, a deploy lets the actors finish their work first.
    await this.advance(0);
    this.#executors.announceStop();
    await this.advance(0);
    await this.#driver.call(
      this.#calls.run('deploying', () => this.#restart(() => this.#deployment.change(version))),
      'restart',
    );
  }

  /** Restarts all nodes after any earlier restart, and never in the middle of an event. */
  #restart(whileDown?: () => void): Promise<void> {
    const group: NodeGroup = this.#group;
    const restarted = this.#restarted.then(async () => {
      await Promise.all(group.nodes.map((node) => group.crash(node)));
      whileDown?.();
      await Promise.all(group.nodes.map((node) => group.restart(node)));
      if (group instanceof Cluster) await group.settled();
    });
    this.#restarted = restarted.catch(() => {});
    return restarted;
  }

  async #close(hasLeftovers: boolean): Promise<void> {
    this.#driver.abandonCalls();
    this.#calls.close();
    this.#calls.failAll();
    try {
      const closed = this.#group[Symbol.asyncDispose]();
      // A driver that has failed no longer runs the host, which a cluster needs in order to close its sessions.
      await this.#driver.call(closed, 'restart').catch(() => this.host[Symbol.asyncDispose]());
      await this.#executors.closed();
      while (this.#realWork.isBusy(hasLeftovers)) await this.#realWork.poll();
    } finally {
      this.#closeScope?.();
    }
  }

  /** Adds the state of the actor to a timeout, and explains that the timeout is virtual. */
  #explain(error: unknown, target: object): unknown {
    if (!(error instanceof TimeoutError && target instanceof ActorReference)) return error;
    const state = this.#activity.describe(`${target.machine}/${target.id}`);
    const message =
      `${error.message}. ${state === undefined ? '' : `${state}. `}The timeout is in virtual time: ` +
      'for a longer delay, call system.advance(ms) first, and for a slow real service, increase realWaitMs';
    return Object.assign(error, { stack: error.stack?.replace(error.message, () => message), message });
  }
}

function programOf(
  options: AnyTestOptions,
  nodes: readonly string[],
  memory: SharedArrayBuffer,
): ProgramReference {
  const { threads, replicate } = options;
  // No executor imports the module, so its URL is irrelevant.
  const settings = { machines: '', ...actorSettings(options), resultsWaitMs: 0, keptMsMin: 1 };
  if (replicate === undefined)
    return actorSystemProgram({ ...settings, isDurable: true, arrivalMemory: memory });
  const applications = [replicatedSystem({ ...settings, threads, partitions: replicate.partitions })];
  return PROTOCOLS[replicate.protocol].program({
    nodes,
    applications,
    settings: settingsInProcess(replicate),
  });
}
