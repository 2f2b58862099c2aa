import { pause } from '../../../../actors/core/world.ts';
import { LOADED } from '../../../../src/durable/messages/history.ts';
import type { ActorDescription } from '../../../../src/index.ts';
import { Violation } from '../../../../src/tools/simulation/violation.ts';
import type { CodedError } from '../../../errors.ts';
import { Bounds } from './bounds.ts';
import { ConsoleClient } from './console-client.ts';
import { Deployment, WAIT } from './deployment.ts';
import { Jobs } from './jobs.ts';
import { FAULT, type Ledger } from './ledger.ts';
import { isHandled, Operator } from './operator.ts';
import { Residents } from './residents.ts';
import { isReceiving, isRunning, POLL_MS, Runs } from './runs.ts';
import type { Action, Scenario } from './scenarios.ts';
import { Schedules } from './schedules.ts';
import { Tally } from './tally.ts';
import type { Mode } from './worlds.ts';

/** The errors of a call whose callee no longer exists. */
const LOST_CALLEES = /^SYNOD_(ACTOR_ENDED|NO_SUCH_ACTOR)$/;
/** By then, retention has deleted a tree of finished runs. */
const EXPIRY_MS = 1000;

/** @throws Violation if the scenario breaks a promise of the manual. */
export async function runScenario(
  scenario: Scenario,
  mode: Mode,
  seed: number,
  tally = new Tally(mode),
): Promise<void> {
  const deployment = new Deployment(scenario, mode, seed, tally);
  await using world = deployment.world;
  await world.host
    .runWhile(new Trial(deployment, seed).run(scenario), 3_600_000)
    .finally(() => world.violations.throwFirst());
  const violations = [...deployment.ledger.violations];
  if (violations.length > 0) throw new Violation(violations[0]!.split(':')[0]!, violations.join('\n'));
}

/** Returns whether a retry was rejected because a callee could not store a result. */
function isUnstored(refusal: CodedError | undefined): boolean {
  return refusal?.code === 'SYNOD_ACTOR_FAILED' && refusal.message.includes('cannot be saved');
}

/** Runs a scenario, repairs all that it has broken, and checks how each run has ended. */
class Trial {
  readonly #deployment: Deployment;
  readonly #ledger: Ledger;
  readonly #runs: Runs;
  readonly #operator: Operator;
  readonly #residents: Residents | undefined;
  readonly #schedules: Schedules | undefined;
  readonly #console: ConsoleClient | undefined;

  constructor(deployment: Deployment, seed: number) {
    this.#deployment = deployment;
    this.#ledger = deployment.ledger;
    this.#runs = new Runs(deployment);
    // The other seeds cover shards without further actors, and the methods that the console replaces.
    this.#residents = seed % 2 === 0 ? new Residents(deployment) : undefined;
    this.#console = seed % 4 === 0 ? new ConsoleClient(deployment) : undefined;
    this.#operator = new Operator(deployment, this.#runs, this.#console);
    this.#schedules = seed % 4 === 1 ? new Schedules(deployment, this.#operator) : undefined;
  }

  async run({ plans, script, doneMs, jobs, bounds, loans, schedules }: Scenario): Promise<void> {
    const deployment = this.#deployment;
    await deployment.world.start();
    await deployment.system.start('sink', { id: 'sink' });
    await this.#residents?.start();
    for (const plan of plans) await this.#operator.start(plan);
    for (const line of script) await this.#operator.perform(line);
    const waiting = new Jobs(deployment, (actions, node) => this.#operator.disrupt(actions, node));
    await waiting.run(jobs);
    if (deployment.mode === 'postgres') await waiting.lend(loans);
    await new Bounds(deployment, (actions) => this.#operator.disrupt(actions)).run(bounds);
    await this.#schedules?.run(schedules);
    const runs = await this.#runs.settle();
    await this.#operator.observers.check();
    await this.#countChangingLoads(runs);
    await this.#console?.checkReads(runs);
    await this.#repair();
    if (this.#operator.fillers > 0) await this.#checkFillers();
    await this.#operator.observers.check();
    if (doneMs !== undefined) await this.#checkRetention();
    await this.#residents?.check();
  }

  async #countChangingLoads(runs: readonly ActorDescription[]): Promise<void> {
    for (const { id } of runs)
      for await (const { event } of this.#runs.actor(id).history(WAIT))
        if (event.type === LOADED) this.#ledger.tally.add('a load that changes a run');
  }

  async #checkFillers(): Promise<void> {
    const { clock } = this.#ledger;
    const countLeft = async () =>
      (await this.#deployment.system.count({ machine: 'filler', status: 'active' }, WAIT)).total;
    for (let polls = this.#operator.fillers; polls > 0 && (await countLeft()) > 0; polls--)
      await pause(clock, POLL_MS);
    this.#ledger.check((await countLeft()) === 0, 'no permit leaks', 'a filler still waits');
  }

  async #checkRetention(): Promise<void> {
    await pause(this.#ledger.clock, EXPIRY_MS);
    const runs = await this.#runs.settle();
    const unfinished = runs.filter(({ status }) => status !== 'done').map(({ id }) => id);
    for (const { id, caller } of runs.filter(({ status }) => status === 'done'))
      this.#ledger.check(
        unfinished.includes(caller?.id ?? ''),
        'retention keeps a run only for its caller',
        id,
      );
  }

  async #repair(): Promise<void> {
    const deployment = this.#deployment;
    const ledger = this.#ledger;
    ledger.isBroken = false;
    await deployment.restart(deployment.world.nodes, () => {
      deployment.release = 3;
    });
    await this.#refusalOf('resume the queue', 'r0');
    await (this.#console?.change('resume-all', { filter: {} }) ?? deployment.system.resume({}, WAIT));
    const failed = (await this.#finish()).filter(({ status }) => status === 'error').map(({ id }) => id);
    ledger.lateFallbacks.clear();
    const refusals = await this.#operator.retryAll();
    await this.#retryWaitersOfUnstored(refusals);
    const runs = await this.#finish();
    for (const { id, status } of runs.filter(({ id }) => ledger.lateFallbacks.has(id)))
      ledger.check(status !== 'done', 'no fallback runs for a repaired callee', id);
    const mayHaveHandled = (caller: string): boolean =>
      !failed.includes(caller) ||
      [ledger.reacted, ledger.skipped, ledger.facts.abandoned, ledger.facts.cancelled].some((runs) =>
        runs.has(caller),
      );
    for (const run of runs.filter(({ status }) => status !== 'done')) {
      const refusal = refusals.get(run.id);
      if (isHandled(refusal))
        ledger.check(
          ledger.lineageOf(run.id).slice(1).some(mayHaveHandled),
          'a callee is left out for a reason',
          refusal,
        );
      else await this.#checkUnfinished(run, runs, refusal);
    }
  }

  /** The caller of a run that could not store a result can be retried only after that run has finished. */
  async #retryWaitersOfUnstored(refusals: Map<string, CodedError | undefined>): Promise<void> {
    const waiters = [...refusals].filter(([, refusal]) => isUnstored(refusal));
    const depthOf = (id: string): number => this.#ledger.lineageOf(id).length;
    for (const [id] of waiters.sort(([one], [other]) => depthOf(other) - depthOf(one))) {
      await this.#finish();
      refusals.set(id, await this.#refusalOf('retry', id));
    }
  }

  async #checkUnfinished(
    { id, status, error, isStranded }: ActorDescription,
    runs: readonly ActorDescription[],
    retryRefusal: CodedError | undefined,
  ): Promise<void> {
    const ledger = this.#ledger;
    const callees = runs.filter(({ caller }) => caller?.id === id);
    // A failed callee explains a failure, but no wait.
    if (callees.some((callee) => callee.status === 'active' || callee.status === status)) return;
    const refusal = retryRefusal ?? (isStranded ? await this.#refusalOf('go', id) : undefined);
    // A call that a deploy has inserted would follow the cleanup.
    if (/This run was cancelled/.test(`${refusal}`)) return;
    // A retry does not cover a failure after which another branch has made a call. It can only ask a cancelled callee again.
    if (status === 'error' && ledger.reacted.has(id)) {
      if (callees.some(({ value }) => value === 'cancelled') || (await this.#isRefused(id))) return;
    }
    const details = `${id}: ${refusal ?? error ?? 'waits'}`;
    const { code } = Object(error);
    // Retention does not keep a cancelled callee, which has no result for a retry.
    const hasLostCallee = [...ledger.runs].some(
      ([callee, { call }]) =>
        call?.run === id && (ledger.disturbed.has(callee) || ledger.facts.abandoned.has(callee)),
    );
    if (refusal?.code === 'SYNOD_CANNOT_RETRY')
      ledger.check(hasLostCallee, 'a retry is refused for a reason', details);
    else if (status !== 'error') ledger.check(false, 'every run ends', details);
    else if (hasLostCallee && isUnstored(refusal))
      ledger.check(!(await this.#refusalOf('skip', id)), 'a skip replaces a deleted callee', details);
    else if (`${error}`.includes(FAULT)) ledger.check(false, 'one retry repairs all', details);
    else if (LOST_CALLEES.test(code))
      ledger.check(hasLostCallee, 'only an operator removes a needed callee', details);
    else ledger.check(code === 'SYNOD_CANCELLED', 'a run fails for a reason', details);
  }

  async #refusalOf(action: Action, id: string): Promise<CodedError | undefined> {
    const result = await this.#operator.attempt(action, { id });
    return typeof result === 'boolean' ? undefined : result;
  }

  /** A retry that first has to run an added call resolves before it can know, so only the next one is refused. */
  async #isRefused(id: string): Promise<boolean> {
    const refusal =
      (await this.#refusalOf('retry', id)) ?? (await this.#finish().then(() => this.#refusalOf('retry', id)));
    return /cannot repeat its failed/.test(`${refusal}`);
  }

  /** Sends the events for which the runs wait. */
  async #finish(): Promise<ActorDescription[]> {
    for (let left = 30; ; left--) {
      const runs = await this.#runs.settle();
      const waiting = runs.filter((run) => isRunning(run) && isReceiving(run));
      if (waiting.length === 0 || left === 0) return runs;
      await Promise.all(waiting.map(({ id }) => this.#refusalOf('go', id)));
    }
  }
}
