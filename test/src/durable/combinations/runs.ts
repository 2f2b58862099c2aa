import { pause } from '../../../../actors/core/world.ts';
import type { ActorDescription } from '../../../../src/index.ts';
import type { CodedError } from '../../../errors.ts';
import { type Deployment, WAIT } from './deployment.ts';
import { Ledger } from './ledger.ts';

export const POLL_MS = 250;

/** Reads the runs of a scenario, and checks what they and the disks show. */
export class Runs {
  readonly #deployment: Deployment;
  readonly #ledger: Ledger;
  readonly #kept = new Set<string>();

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
    this.#ledger = deployment.ledger;
  }

  actor(id: string) {
    return this.#deployment.system.get(this.#ledger.runs.get(id)!.machine, id);
  }

  async describeAll(): Promise<ActorDescription[]> {
    const ledger = this.#ledger;
    const describe = (id: string) =>
      this.actor(id)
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
  async settle(): Promise<ActorDescription[]> {
    const { clock, attempts } = this.#ledger;
    const { world } = this.#deployment;
    await this.#deployment.recovered();
    const { ended } = attempts;
    const untilMs = clock.now() + WAIT.timeoutMs;
    for (let before = ''; ; await pause(clock, POLL_MS)) {
      await this.#deployment.recovered();
      const runs = await this.describeAll();
      const text = JSON.stringify(runs);
      if ((text === before && !runs.some(isBusy)) || clock.now() > untilMs) {
        attempts.noteSettled(ended);
        for (const node of world.nodes) world.checkDisk(node);
        this.#noteCancelledCallees(runs);
        this.#checkKeptCallees(runs);
        this.#countKeptCallees(runs);
        for (const run of runs.filter(({ id }) => this.#ledger.facts.cancelled.has(id)))
          this.#ledger.check(!ignoresCancellation(run), 'a cancellation does not wait for an event', run.id);
        return runs;
      }
      before = text;
    }
  }

  #checkKeptCallees(settled: readonly ActorDescription[]): void {
    const ledger = this.#ledger;
    const existing = new Set(settled.map(({ id }) => id));
    const steps = settled.filter(({ status }) => status === 'error').flatMap((run) => run.steps ?? []);
    for (const { name } of steps.filter(({ kind, status }) => kind === 'call' && status === 'error')) {
      const isWanted = !ledger
        .lineageOf(name)
        .some((run) => ledger.disturbed.has(run) || ledger.facts.abandoned.has(run));
      if (isWanted) ledger.check(existing.has(name), 'a failed caller keeps its callee', name);
    }
  }

  /** A settled system has not changed for longer than the retention. */
  #countKeptCallees(settled: readonly ActorDescription[]): void {
    if (this.#deployment.doneMs > POLL_MS) return;
    for (const { id, status, caller } of settled) {
      if (status !== 'done' || caller === undefined || this.#kept.has(id)) continue;
      this.#kept.add(id);
      this.#ledger.tally.add('a callee that is kept for its caller');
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
}

export function isRunning({ status, isPaused, isStranded }: ActorDescription): boolean {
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

export function isReceiving(run: ActorDescription): boolean {
  return run.status === 'active' && pendingStepsOf(run).some(({ kind }) => kind === 'receive');
}
