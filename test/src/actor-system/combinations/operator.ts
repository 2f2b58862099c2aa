import { pause } from '../../../../actors/core/world.ts';
import type { ActorDescription, ActorSystem } from '../../../../src/index.ts';
import type {
  ActorWorld,
  Backup,
} from '../../../../src/tools/simulation/protocols/actors/worlds/actor-world.ts';
import { PostgresWorld } from '../../../../src/tools/simulation/protocols/actors/worlds/postgres-world.ts';
import type { CodedError } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { FAULT, type Facts, Ledger } from './ledger.ts';
import type { Action, Scenario } from './scenarios.ts';
import { type Mode, worldOf } from './worlds.ts';

const NODES = ['0', '1'];
const WAIT = { timeoutMs: 60_000 };
const POLL_MS = 250;
const HANDOVER_MS = 30;
/** The actions after which a running attempt may run again. */
const FAULTS: readonly Action[] = [
  'crash',
  'crash an executor',
  'stall',
  'cut off',
  'deploy',
  'restore',
  'retry',
  'retry all',
  'skip',
];
/** By then, the shards have new owners, and have repeated their messages. */
const RECOVERY_MS = 2000;
/** The errors with which the manual lets an actor reject a call, or with which it may have failed. */
const REJECTIONS =
  /^SYNOD_(NO_SUCH_ACTOR|ACTOR_(ENDED|FAILED|UNREADABLE)|UNHANDLED_REQUEST|CANNOT_RETRY|CANCELLED)$/;
/** The errors of a call whose callee an operator has cancelled or deleted. */
const LOST_CALLEES = /^SYNOD_(CANCELLED|ACTOR_ENDED|NO_SUCH_ACTOR)$/;

/** Runs a scenario, and returns the promises that it has broken. */
export async function violationsOf(scenario: Scenario, mode: Mode, seed: number): Promise<string[]> {
  const operator = new Operator(scenario, mode, seed);
  await using world = operator.world;
  await world.host.runWhile(operator.run(), 3_600_000).finally(() => world.violations.throwFirst());
  return [...Ledger.current.violations];
}

class Operator {
  readonly world: ActorWorld;
  readonly #scenario: Scenario;
  readonly #ledger: Ledger;
  readonly #moves = new Map<string, Promise<void>>();
  /** The runs for whose output a caller is waiting. */
  readonly #awaited = new Set<string>();
  #release = 1;
  #fillers = 0;
  #recoveredMs = 0;
  #backup: { readonly data: Backup; readonly facts: Facts } | undefined;

  constructor(scenario: Scenario, mode: Mode, seed: number) {
    const { idleMs, restartsMax, retention } = scenario;
    this.world = worldOf({
      ...{
        mode,
        seed,
        nodes: NODES,
        idleMs,
        restartsMax,
        retention,
        doneMs: 100,
        failedMs: Number.POSITIVE_INFINITY,
      },
      machines: String(moduleBeside('./machines', import.meta.url)),
      release: () => this.#release,
    });
    this.#scenario = scenario;
    this.#ledger = new Ledger(this.world.host.clock);
    this.#ledger.mayRepeat = restartsMax > 0;
    this.#ledger.isOneProcess = mode === 'durable';
    Ledger.current = this.#ledger;
  }

  async run(): Promise<void> {
    const { runs, clock } = this.#ledger;
    await this.world.start();
    await this.#system.start('sink', { id: 'sink' });
    for (const [index, input] of this.#scenario.plans.entries()) {
      runs.set(`r${index}`, { machine: input.machine });
      await this.#system.start(input.machine, { id: `r${index}`, input });
    }
    for (const { afterMs, actions, target } of this.#scenario.script) {
      await pause(clock, afterMs);
      const id = [...runs.keys()][target % runs.size]!;
      for (const action of actions) await this.#attempt(action, id, target);
    }
    await this.#settle();
    await this.#repair();
    if (this.#fillers > 0) await this.#checkFillers();
    if (this.#awaited.size === 0) return;
    await pause(clock, RECOVERY_MS);
    for (const { id, status } of await this.#describeAll()) if (status === 'active') this.#awaited.delete(id);
    for (const id of this.#awaited) this.#ledger.check(false, 'a wait for an output ends with its run', id);
  }

  async #checkFillers(): Promise<void> {
    const { clock } = this.#ledger;
    const countLeft = async () =>
      (await this.#system.count({ machine: 'filler', status: 'active' }, WAIT)).total;
    for (let polls = this.#fillers; polls > 0 && (await countLeft()) > 0; polls--)
      await pause(clock, POLL_MS);
    this.#ledger.check((await countLeft()) === 0, 'no permit leaks', 'a filler still waits');
  }

  get #system(): ActorSystem {
    return this.world.owner as unknown as ActorSystem;
  }

  #actor(id: string) {
    return this.#system.get(this.#ledger.runs.get(id)!.machine, id);
  }

  /** Returns the error with which the system has rejected an action. */
  async #attempt(action: Action, id: string, number = 0): Promise<CodedError | undefined> {
    try {
      await this.#act(action, id, NODES[number % NODES.length]!);
      return undefined;
    } catch (thrown) {
      const error = thrown as CodedError;
      this.#ledger.check(
        REJECTIONS.test(error.code),
        'a call ends as documented',
        `${action} ${id}: ${error}`,
      );
      return error;
    }
  }

  async #act(action: Action, id: string, node: string): Promise<unknown> {
    const [world, ledger, actor] = [this.world, this.#ledger, this.#actor(id)];
    const { cancelled, abandoned } = ledger.facts;
    const queue = this.#system.queue('work');
    if (FAULTS.includes(action)) ledger.mayRepeat = true;
    switch (action) {
      case 'cancel':
        return actor.cancel(WAIT).then(() => cancelled.add(id));
      case 'send a cancellation':
        await actor.send({ type: 'synod.cancel', reason: 'sent' }, WAIT);
        // A read follows the earlier events, unless the actor is paused.
        return actor.getSnapshot(WAIT).then(() => cancelled.add(id));
      case 'cancel all':
        return this.#cancelAll();
      case 'pause and cancel':
        return Promise.all([this.#attempt('pause', id), this.#attempt('cancel', id)]);
      case 'retry':
      case 'skip':
        return actor.retry({ ...WAIT, skip: action === 'skip' });
      case 'retry all':
        return this.#system.retry({}, WAIT);
      case 'pause':
      case 'resume':
        return actor[action](WAIT);
      case 'go':
        return actor.send({ type: 'go', isHarmful: ledger.isBroken }, WAIT);
      case 'await the output':
        this.#awaited.add(id);
        return void Promise.allSettled([actor.output({ timeoutMs: Number.POSITIVE_INFINITY })]).then(() =>
          this.#awaited.delete(id),
        );
      case 'delete':
        await actor.describe(WAIT);
        return actor.delete(WAIT).then(() => abandoned.add(id));
      case 'repair':
      case 'break':
        ledger.isBroken = action === 'break';
        return undefined;
      case 'crash':
        return this.#restart([node]);
      case 'crash an executor':
        ledger.noteLost(node);
        return world.crashExecutor(node, 0);
      case 'enqueue':
        return this.#system.enqueue(
          'filler',
          [0, 0, 1, 2, 3, 4].map((key) => ({ id: `${this.#fillers++}-${key}` })),
          WAIT,
        );
      case 'pause the queue':
        await queue.pause(WAIT);
        ledger.facts.startsLeft = (await queue.describe(WAIT)).running;
        return undefined;
      case 'resume the queue':
        ledger.facts.startsLeft = Number.POSITIVE_INFINITY;
        return queue.resume(WAIT);
      case 'move':
        return this.#move(node);
      case 'move back':
        return this.#move(NODES.find((other) => other !== node)!);
      case 'roll out':
        if (!(world instanceof PostgresWorld)) return this.#deploy();
        await Promise.all(this.#moves.values());
        this.#release = 2;
        return void (await Promise.all(NODES.map((each) => this.#move(each))));
      case 'stall':
      case 'cut off':
        return this.#isolate(node, action);
      case 'deploy':
        return this.#deploy();
      case 'settle':
        return this.#settle();
      case 'back up':
        this.#backup = { facts: structuredClone(ledger.facts), data: await world.backUp() };
        return undefined;
      case 'restore':
        await Promise.all(this.#moves.values());
        if (this.#backup !== undefined)
          await world.restore(this.#backup.data, () => ledger.restore(this.#backup!.facts));
        return this.#restart([]);
    }
  }

  /** Replaces a process in an orderly way. The script continues while that process drains. */
  async #move(node: string): Promise<void> {
    const { host, group } = this.world;
    const replace = async (): Promise<void> => {
      await host.drain(node, WAIT.timeoutMs);
      // A fault has replaced the process meanwhile.
      if (this.#moves.get(node) !== moved) return;
      await group.crash(Number(node));
      await this.world.restart(node);
      this.#recoveredMs = Math.max(this.#recoveredMs, host.clock.now() + RECOVERY_MS);
      this.#moves.delete(node);
    };
    const moved = this.#moves.get(node) ?? this.world.violations.watch(replace());
    this.#moves.set(node, moved);
    await pause(host.clock, HANDOVER_MS);
  }

  async #isolate(node: string, how: 'stall' | 'cut off'): Promise<void> {
    const { world } = this;
    if (!(world instanceof PostgresWorld)) return;
    const [ms, { clock }] = [2 * world.settings.leaseMs, world.host];
    if (how === 'stall') world.host.pause(node, ms);
    else world.network.cutUntilMs.set(node, clock.now() + ms);
    // The manual lets the code of such a process overlap with its repetition, and so with a later cancellation.
    this.#ledger.isolated.add(node);
    this.#ledger.noteLost(node);
    await pause(clock, ms + HANDOVER_MS);
    this.#ledger.isolated.delete(node);
    this.#recoveredMs = clock.now() + RECOVERY_MS;
  }

  async #deploy(): Promise<void> {
    const stored = JSON.stringify(await this.#describeAll());
    const { keys } = this.#ledger.facts;
    await Promise.all(NODES.map((node) => this.world.group.crash(Number(node))));
    // The manual promises no key to a step that has not been stored if its process is killed and restarts with other code.
    for (const name of this.#release === 1 ? keys.keys() : [])
      if (!stored.includes(`"${name}"`)) keys.delete(name);
    await this.#restart(NODES, 2);
  }

  async #cancelAll(): Promise<void> {
    const { cancelled } = this.#ledger.facts;
    let count = 0;
    await this.#system.cancel(
      { machine: 'job' },
      {
        ...WAIT,
        onProgress: (counts, { id }) => {
          if (counts.cancelled === count) return;
          this.#ledger.check(!cancelled.has(id), 'a filter counts a run once', id);
          count = counts.cancelled;
          cancelled.add(id);
        },
      },
    );
  }

  async #restart(nodes: readonly string[], release = this.#release): Promise<void> {
    this.#ledger.mayRepeat = true;
    for (const node of nodes) this.#moves.delete(node);
    await Promise.all(nodes.map((node) => this.world.group.crash(Number(node))));
    for (const node of nodes) this.#ledger.noteLost(node);
    this.#release = release;
    await Promise.all(nodes.map((node) => this.world.restart(node)));
    this.#recoveredMs = this.#ledger.clock.now() + RECOVERY_MS;
  }

  async #describeAll(): Promise<ActorDescription[]> {
    const ledger = this.#ledger;
    const describe = (id: string) =>
      this.#actor(id)
        .describe(WAIT)
        .catch((error: CodedError) => (error.code === 'SYNOD_NO_SUCH_ACTOR' ? [] : Promise.reject(error)));
    const runs = (await Promise.all([...ledger.runs.keys()].map(describe))).flat();
    for (const { id, context, caller } of runs) {
      ledger.noteState(id, Object(context).state ?? 0);
      ledger.check(caller?.id === ledger.runs.get(id)!.call?.run, 'a callee names its caller', id);
    }
    return runs;
  }

  /** Waits until only the operator can make anything happen, and returns the runs. */
  async #settle(): Promise<ActorDescription[]> {
    const { clock } = this.#ledger;
    await Promise.all(this.#moves.values());
    await pause(clock, Math.max(0, this.#recoveredMs - clock.now()));
    const untilMs = clock.now() + WAIT.timeoutMs;
    for (let before = ''; ; await pause(clock, POLL_MS)) {
      const runs = await this.#describeAll();
      const text = JSON.stringify(runs);
      if ((text === before && !runs.some(isBusy)) || clock.now() > untilMs) {
        this.#noteCancelledCallees(runs);
        for (const run of runs.filter(({ id }) => this.#ledger.facts.cancelled.has(id)))
          this.#ledger.check(!ignoresCancellation(run), 'a cancellation does not wait for an event', run.id);
        return runs;
      }
      before = text;
    }
  }

  /** In a settled system, each cancellation has reached the callees, also through a caller that is failed or paused. */
  #noteCancelledCallees(settled: readonly ActorDescription[]): void {
    const { facts, runs, returnedRuns } = this.#ledger;
    const failed = settled
      .filter(({ machine, status, isPaused }) => status === 'error' || (machine === 'job' && isPaused))
      .map(({ id }) => id);
    for (const { id } of settled) {
      const { run, isCancellable } = runs.get(id)!.call ?? {};
      if (run === undefined || !isCancellable || returnedRuns.has(run)) continue;
      if (facts.abandoned.has(run) || (facts.cancelled.has(run) && failed.includes(run)))
        facts.cancelled.add(id);
    }
  }

  /** Removes all faults, retries once, and checks how each run has ended. */
  async #repair(): Promise<void> {
    const ledger = this.#ledger;
    ledger.isBroken = false;
    await this.#restart(NODES, 3);
    await this.#attempt('resume the queue', 'r0');
    await this.#system.resume({}, WAIT);
    await this.#finish();
    const refusals = new Map<string, Error | undefined>();
    await this.#system.retry({}, { ...WAIT, onProgress: (_, { id }, error) => refusals.set(id, error) });
    const runs = await this.#finish();
    const exists = (id: string): boolean => runs.some((run) => run.id === id);
    const isCancelled = (id: string): boolean =>
      runs.some((run) => run.id === id && run.value === 'cancelled');
    const unfinished = runs.filter(({ status }) => status !== 'done');
    for (const { id, status, error, isStranded } of unfinished) {
      const callees = [...ledger.runs].filter(([, { call }]) => call?.run === id).map(([callee]) => callee);
      if (unfinished.some((other) => callees.includes(other.id))) continue;
      const refusal = refusals.get(id) ?? (isStranded ? await this.#attempt('go', id) : undefined);
      // A call that a deploy has inserted would follow the cleanup.
      if (/This run was cancelled/.test(`${refusal}`)) continue;
      // A retry does not cover a failure after which another branch has made a call. It can only ask a cancelled callee again.
      if (
        status === 'error' &&
        ledger.reacted.has(id) &&
        (callees.some(isCancelled) || (await this.#isRefused(id)))
      )
        continue;
      if (Object(refusal).code === 'SYNOD_CANNOT_RETRY')
        ledger.check(
          ledger.reacted.has(id) || !callees.every(exists),
          'a retry is refused for a reason',
          `${id}: ${refusal}`,
        );
      else if (status !== 'error') ledger.check(false, 'every run ends', `${id} ${refusal ?? 'waits'}`);
      else if (`${error}`.includes(FAULT))
        ledger.check(false, 'one retry repairs all', `${id}: ${refusal ?? error}`);
      else
        ledger.check(
          LOST_CALLEES.test(Object(error).code),
          'a run fails for a reason',
          `${id}: ${refusal ?? error}`,
        );
    }
  }

  /** A retry that first has to run an added call resolves before it can know, so only the next one is refused. */
  async #isRefused(id: string): Promise<boolean> {
    const refusal =
      (await this.#attempt('retry', id)) ?? (await this.#finish().then(() => this.#attempt('retry', id)));
    return /cannot repeat its failed/.test(`${refusal}`);
  }

  /** Sends the events for which the runs wait. */
  async #finish(): Promise<ActorDescription[]> {
    for (let left = 30; ; left--) {
      const runs = await this.#settle();
      const waiting = runs.filter(
        (run) => isRunning(run) && pendingStepsOf(run).some(({ kind }) => kind === 'receive'),
      );
      if (waiting.length === 0 || left === 0) return runs;
      await Promise.all(waiting.map(({ id }) => this.#attempt('go', id)));
    }
  }
}

function isRunning({ status, isPaused, isStranded }: ActorDescription): boolean {
  return status === 'active' && !isPaused && !isStranded;
}

function pendingStepsOf({ invocations, steps = invocations[0]?.steps ?? [] }: ActorDescription) {
  return steps.filter(({ status, outcome }) => status === 'running' && outcome === undefined);
}

function isBusy(run: ActorDescription): boolean {
  const { mailboxDepth, timers, restartAt } = run;
  const isPaused = Number.isFinite(Ledger.current.facts.startsLeft);
  const hasWork = pendingStepsOf(run).some(
    ({ kind, phase }) => (kind === 'step' && !(isPaused && phase === 'waiting')) || kind === 'request',
  );
  // The stored steps behind an inserted `receive` wait for it.
  const isBehind =
    JSON.stringify(run).includes('insertedAtOrder') &&
    pendingStepsOf(run).some(({ kind }) => kind === 'receive');
  return (
    isRunning(run) && (mailboxDepth + timers.length > 0 || restartAt !== undefined || (hasWork && !isBehind))
  );
}

function ignoresCancellation(run: ActorDescription): boolean {
  const isForWork = (name: string): boolean => !name.startsWith(`${run.id}.cleanup`);
  return (
    isRunning(run) &&
    run.machine !== 'deaf' &&
    pendingStepsOf(run).some(
      ({ kind, name, isDetached }) => kind === 'receive' && !isDetached && isForWork(name),
    )
  );
}
