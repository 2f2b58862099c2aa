import { type Clock, pause, type Random } from '../../../../../actors/core/world.ts';
import type { Actors } from '../../../../actor-system/references/actors.ts';
import { ADDRESSING_INVARIANTS, type AddressingEvidence } from '../../invariants/actors/addressing.ts';
import { Violation } from '../../violation.ts';
import type { AddressingModule, JobPlan } from './addressing-machines.ts';
import { callError } from './history.ts';

export type AddressingClient = Pick<Actors<AddressingModule>, 'start' | 'get'>;

const TELLERS: readonly string[] = ['teller-0', 'teller-1'];
const JOBS_MAX = 8;
const PAUSE_MS_MAX = 600;
const REPLY_MS_MAX = 300;
const RECHECK_MS = 250;
const NO_TIMEOUT = { timeoutMs: Number.POSITIVE_INFINITY };

/** Runs jobs that start actors, send requests and wait for outputs, and checks what became of them. */
export class AddressingWorkload {
  readonly #client: AddressingClient;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #plans: JobPlan[] = [];
  #evidence: AddressingEvidence | undefined;
  #isStopped = false;
  #areHelpersStopped = false;

  constructor(client: AddressingClient, clock: Clock, random: Random) {
    this.#client = client;
    this.#clock = clock;
    this.#random = random;
  }

  get counts(): Record<string, number> {
    const jobs = this.#evidence?.jobs ?? [];
    const replies = jobs.flatMap((job) => job.replies);
    return {
      startsByActors: jobs.filter(({ plan }) => !plan.isThrowing).length,
      rolledBackStarts: jobs.filter(({ plan }) => plan.isThrowing).length,
      replies: replies.filter((reply) => reply !== null).length,
      lateReplies: replies.filter((reply) => reply === null).length,
    };
  }

  /** Starts jobs until {@link stop} is called. Resolves when the last job has received its `run` event. */
  async run(): Promise<void> {
    const client = this.#client;
    await Promise.all(TELLERS.map((id) => client.start('teller', { id, ...NO_TIMEOUT })));
    while (!this.#isStopped && this.#plans.length < JOBS_MAX) {
      const plan = this.#drawPlan();
      this.#plans.push(plan);
      const job = await client.start('job', { id: plan.id, input: plan, ...NO_TIMEOUT });
      await job.send({ type: 'run' }, NO_TIMEOUT);
      await pause(this.#clock, this.#random.next() * PAUSE_MS_MAX);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Reads the actors until all invariants hold. Then stops the helpers, so that the next check would notice a
   * repeated start, which has no effect while its actor exists.
   *
   * @throws Violation if an invariant still does not hold after `patienceMs`.
   */
  async check(patienceMs: number): Promise<void> {
    const deadlineMs = this.#clock.now() + patienceMs;
    for (let violation = await this.#findViolation(); violation; violation = await this.#findViolation()) {
      if (this.#clock.now() > deadlineMs) throw violation;
      await pause(this.#clock, RECHECK_MS);
    }
    if (this.#areHelpersStopped) return;
    this.#areHelpersStopped = true;
    const started = this.#plans.filter(({ isThrowing }) => !isThrowing);
    await Promise.all(started.map(({ id }) => this.#client.get('helper', id).stop(NO_TIMEOUT)));
  }

  async #findViolation(): Promise<Violation | undefined> {
    const client = this.#client;
    const jobs = await Promise.all(
      this.#plans.map(async ({ id }) => ({
        ...(await client.get('job', id).getSnapshot(NO_TIMEOUT)).context,
        hasHelper: await this.#hasHelper(id),
      })),
    );
    const tellers = await Promise.all(TELLERS.map((id) => client.get('teller', id).getSnapshot(NO_TIMEOUT)));
    const requests = tellers.flatMap(({ context }) => context.log);
    this.#evidence = { jobs, requests, areHelpersStopped: this.#areHelpersStopped };
    for (const invariant of ADDRESSING_INVARIANTS)
      for (const description of invariant.violations(this.#evidence))
        return new Violation(invariant.name, description);
    return undefined;
  }

  async #hasHelper(id: string): Promise<boolean> {
    try {
      await this.#client.get('helper', id).getSnapshot(NO_TIMEOUT);
      return true;
    } catch (error) {
      if (callError(error).code === 'SYNOD_NO_SUCH_ACTOR') return false;
      throw error;
    }
  }

  #drawPlan(): JobPlan {
    const random = this.#random;
    return {
      id: `job-${this.#plans.length}`,
      teller: TELLERS[random.integer(0, TELLERS.length - 1)]!,
      isThrowing: random.next() < 0.2,
      repliesAfterMs: Array.from({ length: random.integer(1, 4) }, () =>
        random.next() < 0.4 ? 0 : random.integer(1, REPLY_MS_MAX),
      ),
      patienceMs: random.integer(1, REPLY_MS_MAX),
    };
  }
}
