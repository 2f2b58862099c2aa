import { pause } from '../../../../actors/core/world.ts';
import type { ActorDescription } from '../../../../src/index.ts';
import type { CodedError } from '../../../errors.ts';
import type { ConsoleClient } from './console-client.ts';
import { type Deployment, WAIT } from './deployment.ts';
import type { Ledger } from './ledger.ts';
import { Observers } from './observers.ts';
import { isReceiving, isRunning, type Runs } from './runs.ts';
import type { Action, Plan, Scenario } from './scenarios.ts';

/** The errors with which the manual lets an actor reject a call, or with which it may have failed. */
const REJECTIONS =
  /^SYNOD_(NO_SUCH_ACTOR|ACTOR_(ENDED|FAILED|UNREADABLE)|UNHANDLED_REQUEST|CANNOT_RETRY|CANCELLED)$/;
/** Jobs that have just been enqueued are running after this time. */
const START_MS = 30;

type Condition = (run: ActorDescription, index: number, runs: readonly ActorDescription[]) => boolean;

const isActive = ({ status }: ActorDescription): boolean => status === 'active';
const hasFailed = ({ status }: ActorDescription): boolean => status === 'error';
const isFailedCallee: Condition = (run, _, runs) =>
  hasFailed(run) && runs.filter(hasFailed).some(({ id }) => id === run.caller?.id);

/** The runs on which each action has an effect. */
const TARGETS: Partial<Record<Action, Condition>> = {
  cancel: isActive,
  'send a cancellation': isActive,
  'pause and cancel': isRunning,
  retry: hasFailed,
  'retry a callee': isFailedCallee,
  skip: hasFailed,
  pause: isRunning,
  resume: ({ isPaused }) => isPaused,
  go: isReceiving,
  'await the output': isActive,
  'wait for the end': isActive,
  subscribe: isActive,
  delete: ({ status }) => status !== 'done',
};

const BULK_TARGETS: typeof TARGETS = { 'cancel all': isActive, 'retry all': hasFailed };

/** These actions have an effect if attempts are running on their node. */
const NODE_ACTIONS: readonly Action[] = [
  'crash',
  'crash an executor',
  'stall',
  'cut off',
  'move',
  'end a run',
];

type Line = Scenario['script'][number];

interface Target {
  readonly id: string;
  /** What the operator has last seen of the run. */
  readonly run?: ActorDescription | undefined;
  readonly node?: string | undefined;
  readonly number?: number;
}

/** Performs the script of a scenario. */
export class Operator {
  readonly observers: Observers;
  fillers = 0;
  readonly #deployment: Deployment;
  readonly #runs: Runs;
  readonly #ledger: Ledger;
  /** If set, the operator changes single runs and the queue through the console. */
  readonly #console: ConsoleClient | undefined;
  readonly #paused = new Set<string>();
  #roots = 0;

  constructor(deployment: Deployment, runs: Runs, consoleClient: ConsoleClient | undefined) {
    this.#console = consoleClient;
    this.#deployment = deployment;
    this.#runs = runs;
    this.#ledger = deployment.ledger;
    this.observers = new Observers(runs, this.#ledger);
  }

  /** The actions of a line share their run and their node. A line that begins by settling chooses the run afterwards. */
  async perform(line: Line): Promise<void> {
    const actions: Action[] = [...line.actions];
    await pause(this.#ledger.clock, line.afterMs);
    if (actions[0] === 'settle') await this.#count(actions.shift()!, { id: 'r0' });
    const target = await this.#chooseRun(line);
    let node: string | undefined;
    for (const action of actions) {
      if (NODE_ACTIONS.includes(action)) node ??= await this.#chooseNode(line);
      await this.#count(action, { ...target, node, number: line.target });
    }
  }

  /** Performs actions that need no run. */
  async disrupt(actions: readonly Action[], chosen?: string): Promise<void> {
    const { nodes } = this.#deployment.world;
    const node = chosen ?? nodes[this.#ledger.runs.size % nodes.length];
    for (const action of actions) await this.#count(action, { id: 'r0', node });
  }

  /** Returns whether an action has taken effect, or the error with which the system has rejected it. */
  async attempt(action: Action, target: Target): Promise<CodedError | boolean> {
    try {
      return await this.#act(action, target);
    } catch (thrown) {
      const error = thrown as CodedError;
      this.#ledger.check(
        REJECTIONS.test(error.code),
        'a call ends as documented',
        `${action} ${target.id}: ${error}`,
      );
      return error;
    }
  }

  /** Returns, for each failed run, the reason why it is still not running, if there is one. */
  async retryAll(): Promise<Map<string, CodedError | undefined>> {
    const ledger = this.#ledger;
    const compensated = new Set(ledger.facts.compensated);
    const outcomes = new Map<string, CodedError | undefined>();
    const { handled } = await this.#deployment.system.retry(
      {},
      { ...WAIT, onProgress: (_, { id }, error) => outcomes.set(id, error as CodedError) },
    );
    const leftOut = [...outcomes.values()].filter(isHandled).length;
    ledger.check(handled === (leftOut || undefined), 'a bulk retry counts what it leaves out', handled);
    for (const [id, error] of outcomes) {
      const lineage = ledger.lineageOf(id);
      if (isHandled(error)) ledger.tally.add('a callee that a bulk retry leaves out');
      else if (lineage.some((run) => compensated.has(run)))
        ledger.check(
          lineage.some((run) => ledger.disturbed.has(run)),
          'a bulk retry repeats no handled failure',
          id,
        );
    }
    return outcomes;
  }

  async #count(action: Action, target: Target): Promise<void> {
    if ((await this.attempt(action, target)) === true) this.#ledger.tally.add(action);
  }

  async start(plan: Plan): Promise<void> {
    const id = `r${this.#roots++}`;
    this.#ledger.runs.set(id, { machine: plan.machine });
    await this.#deployment.system.start(plan.machine, { id, input: plan });
  }

  /** Returns the runs that satisfy a condition. If there is none, starts one that fails or waits. */
  async #find(fits: Condition, { spare }: Line): Promise<ActorDescription[]> {
    const found = (await this.#runs.describeAll()).filter(fits);
    if (found.length > 0) return found;
    const fails = fits === hasFailed || fits === isFailedCallee;
    if (fails) await this.#count('break', { id: 'r0' });
    await this.start(fails ? spare.failing : spare.waiting);
    await (fails ? this.#runs.settle() : pause(this.#ledger.clock, START_MS));
    return (await this.#runs.describeAll()).filter(fits);
  }

  async #chooseRun(line: Line): Promise<Target> {
    const { actions, target, isBlind } = line;
    const fits = actions.map((action) => TARGETS[action] ?? BULK_TARGETS[action]).find(Boolean);
    const fitting = fits && !isBlind ? await this.#find(fits, line) : [];
    const run = fitting[target % fitting.length];
    const ids = [...this.#ledger.runs.keys()];
    return { id: run?.id ?? ids[target % ids.length]!, run };
  }

  async #chooseNode({ target, isBlind, spare }: Line): Promise<string> {
    const { attempts, clock } = this.#ledger;
    const isIdle = (): boolean => !isBlind && attempts.busyNodes.length === 0;
    if (isIdle()) await pause(clock, START_MS);
    if (isIdle()) {
      await this.start(spare.waiting);
      await pause(clock, START_MS);
    }
    const nodes =
      isBlind || attempts.busyNodes.length === 0 ? this.#deployment.world.nodes : attempts.busyNodes;
    return nodes[target % nodes.length]!;
  }

  async #act(action: Action, target: Target): Promise<boolean> {
    if (action in TARGETS) return this.#actOnRun(action, target);
    const { node = '', number = 0 } = target;
    const deployment = this.#deployment;
    const ledger = this.#ledger;
    const queue = deployment.system.queue('work');
    const { busyNodes } = ledger.attempts;
    const wasPaused = Number.isFinite(ledger.facts.startsLeft);
    const { isBroken } = ledger;
    const isFirstRelease = deployment.release === 1;
    switch (action) {
      case 'cancel all':
        return this.#cancelAll();
      case 'retry all':
        return [...(await this.retryAll()).values()].includes(undefined);
      case 'repair':
      case 'break':
        ledger.isBroken = action === 'break';
        return ledger.isBroken !== isBroken;
      case 'enqueue':
        await deployment.system.enqueue(
          'filler',
          [0, 0, 1, 2, 3, 4].map((key) => ({ id: `${this.fillers++}-${key}` })),
          WAIT,
        );
        return true;
      case 'pause the queue':
        await (this.#console?.change('pause-queue', { queue: 'work' }) ?? queue.pause(WAIT));
        ledger.facts.startsLeft = (await queue.describe(WAIT)).running;
        return !wasPaused;
      case 'resume the queue':
        ledger.facts.startsLeft = Number.POSITIVE_INFINITY;
        await (this.#console?.change('resume-queue', { queue: 'work' }) ?? queue.resume(WAIT));
        return wasPaused;
      case 'crash':
      case 'move':
        await deployment[action](node);
        return busyNodes.includes(node);
      case 'crash an executor':
        deployment.crashExecutor(node);
        return busyNodes.includes(node);
      case 'stall':
      case 'cut off':
        await deployment.isolate(node, action);
        return busyNodes.includes(node);
      case 'end a run':
        deployment.endRun(node, number);
        // It is counted when the run ends.
        return false;
      case 'move back':
        await deployment.move(deployment.world.nodes.find((other) => other !== node)!);
        return busyNodes.length > 0;
      case 'roll out':
        await (deployment.mode === 'durable' ? this.#deploy() : deployment.rollOut());
        return isFirstRelease;
      case 'deploy':
        await this.#deploy();
        return isFirstRelease;
      case 'misdeclare the queues':
      case 'correct the queues':
        await deployment.declareQueues(action === 'misdeclare the queues');
        return true;
      case 'settle':
        await this.#runs.settle();
        return true;
      case 'back up':
        await deployment.backUp();
        return true;
      case 'restore':
        return deployment.restore();
      default:
        throw new TypeError(`unknown action: ${action}`);
    }
  }

  async #actOnRun(action: Action, target: Target): Promise<boolean> {
    const { id, run } = target;
    const actor = this.#runs.actor(id);
    const name = { machine: this.#ledger.runs.get(id)!.machine, id };
    const skip = action === 'skip';
    const { facts, disturbed, retried, skipped, isBroken } = this.#ledger;
    const fits = run !== undefined && [run].some(TARGETS[action]!);
    const wasCancelled = facts.cancelled.has(id);
    switch (action) {
      case 'cancel':
        disturbed.add(id);
        await (this.#console?.change('cancel', name) ?? actor.cancel(WAIT));
        facts.cancelled.add(id);
        return fits && !wasCancelled;
      case 'send a cancellation':
        disturbed.add(id);
        await actor.send({ type: 'synod.cancel', reason: 'sent' }, WAIT);
        // A read follows the earlier events, unless the actor is paused.
        await actor.getSnapshot(WAIT);
        facts.cancelled.add(id);
        return fits && !wasCancelled;
      case 'pause and cancel':
        return (await Promise.all([this.attempt('pause', target), this.attempt('cancel', target)])).every(
          (result) => result === true,
        );
      case 'retry':
      case 'retry a callee':
      case 'skip':
        retried.add(id);
        if (skip) skipped.add(id);
        await (this.#console?.change('retry', { ...name, skip }) ?? actor.retry({ ...WAIT, skip }));
        return true;
      case 'pause':
        await (this.#console?.change('pause', name) ?? actor.pause(WAIT));
        if (fits) this.#paused.add(id);
        return fits;
      case 'resume':
        await (this.#console?.change('resume', name) ?? actor.resume(WAIT));
        return this.#paused.delete(id) || fits;
      case 'go':
        await actor.send({ type: 'go', isHarmful: isBroken }, WAIT);
        return fits;
      case 'await the output':
        this.observers.awaitOutput(id);
        if (fits) await this.#commit();
        return fits;
      case 'wait for the end':
        this.observers.waitForEnd(id);
        if (fits) await this.#commit();
        return fits;
      case 'subscribe':
        this.observers.subscribe(id);
        if (fits) await this.#commit();
        return fits;
      case 'delete':
        await actor.describe(WAIT);
        disturbed.add(id);
        await (this.#console?.change('stop', name) ?? actor.delete(WAIT));
        facts.abandoned.add(id);
        return true;
      default:
        throw new TypeError(`unknown action: ${action}`);
    }
  }

  /** A wait for an output receives its first snapshot with the next commit. Only after that can it miss a change. */
  async #commit(): Promise<void> {
    await this.#deployment.system.get('sink', 'sink').ask({ type: 'tick' }, WAIT);
  }

  async #deploy(): Promise<void> {
    const deployment = this.#deployment;
    const stored = JSON.stringify(await this.#runs.describeAll());
    const { keys } = this.#ledger.facts;
    await deployment.restart(deployment.world.nodes, () => {
      // The manual promises no key to a step that has not been stored if its process is killed and restarts with other code.
      for (const name of deployment.release === 1 ? keys.keys() : [])
        if (!stored.includes(`"${name}"`)) keys.delete(name);
      deployment.release = 2;
    });
  }

  async #cancelAll(): Promise<boolean> {
    const { cancelled } = this.#ledger.facts;
    let count = 0;
    await this.#deployment.system.cancel(
      { machine: 'job' },
      {
        ...WAIT,
        onProgress: (counts, { id }) => {
          this.#ledger.disturbed.add(id);
          if (counts.cancelled === count) return;
          this.#ledger.check(!cancelled.has(id), 'a filter counts a run once', id);
          count = counts.cancelled;
          cancelled.add(id);
        },
      },
    );
    return count > 0;
  }
}

export function isHandled(error: CodedError | undefined): boolean {
  return error?.code === 'SYNOD_FAILURE_HANDLED';
}
