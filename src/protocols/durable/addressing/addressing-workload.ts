import { pause } from '../../../../actors/core/world.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import type { AddressingModule, JobPlan } from './addressing-machines.ts';
import { ADDRESSING_INVARIANTS, type AddressingEvidence } from './invariants.ts';

type AddressingClient = Pick<Actors<AddressingModule>, 'start' | 'get'>;

const TELLERS: readonly string[] = ['teller-0', 'teller-1'];
const JOBS_MAX = 8;
const PAUSE_MS_MAX = 600;
const REPLY_MS_MAX = 300;

/** Runs jobs that start actors, send requests and wait for outputs, and checks what became of them. */
export class AddressingWorkload extends OptionalWorkload<AddressingClient> {
  readonly #plans: JobPlan[] = [];
  #evidence: AddressingEvidence | undefined;
  #areHelpersStopped = false;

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
    const { client } = this;
    await Promise.all(TELLERS.map((id) => client.start('teller', { id, ...NO_TIMEOUT })));
    while (!this.isStopped && this.#plans.length < JOBS_MAX) {
      const plan = this.#drawPlan();
      this.#plans.push(plan);
      const job = await client.start('job', { id: plan.id, input: plan, ...NO_TIMEOUT });
      await job.send({ type: 'run' }, NO_TIMEOUT);
      await pause(this.clock, this.random.next() * PAUSE_MS_MAX);
    }
  }

  /**
   * Reads the actors until all invariants hold. Then stops the helpers, so that the next check would notice a
   * repeated start, which has no effect while its actor exists.
   *
   * @throws Violation if an invariant still does not hold after `patienceMs`.
   */
  async check(patienceMs: number): Promise<void> {
    await this.eventually(patienceMs, () => this.#checkOnce());
    if (this.#areHelpersStopped) return;
    this.#areHelpersStopped = true;
    const started = this.#plans.filter(({ isThrowing }) => !isThrowing);
    await Promise.all(started.map(({ id }) => this.client.get('helper', id).delete(NO_TIMEOUT)));
  }

  async #checkOnce(): Promise<void> {
    const { client } = this;
    const jobs = await Promise.all(
      this.#plans.map(async ({ id }) => ({
        ...(await client.get('job', id).getSnapshot(NO_TIMEOUT)).context,
        hasHelper: await this.#hasHelper(id),
      })),
    );
    const tellers = await Promise.all(TELLERS.map((id) => client.get('teller', id).getSnapshot(NO_TIMEOUT)));
    const requests = tellers.flatMap(({ context }) => context.log);
    this.#evidence = { jobs, requests, areHelpersStopped: this.#areHelpersStopped };
    assertInvariants(ADDRESSING_INVARIANTS, this.#evidence);
  }

  #hasHelper(id: string): Promise<boolean> {
    return this.client
      .get('helper', id)
      .getSnapshot(NO_TIMEOUT)
      .catch(ignoring('SYNOD_NO_SUCH_ACTOR'))
      .then((snapshot) => snapshot !== undefined);
  }

  #drawPlan(): JobPlan {
    const { random } = this;
    return {
      id: `job-${this.#plans.length}`,
      teller: pick(random, TELLERS),
      isThrowing: random.next() < 0.2,
      repliesAfterMs: Array.from({ length: random.integer(1, 4) }, () =>
        random.next() < 0.4 ? 0 : random.integer(1, REPLY_MS_MAX),
      ),
      patienceMs: random.integer(1, REPLY_MS_MAX),
    };
  }
}
