import { pause } from '../../../../actors/core/world.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { RETRY_INVARIANTS } from './invariants.ts';
import { type Payer, type PaymentRequest, POLICY, type Response } from './payer-machine.ts';
import { lastAttemptOf, type Payment, respond } from './payments.ts';

type RetryClient = Pick<Actors<{ readonly payer: Payer }>, 'start' | 'get'>;

const PAYMENTS_MAX = 24;
const BURST_MAX = 6;
const PAUSE_MS_MAX = 800;
/** Well below the timeout, so that only a hanging attempt times out. */
const RESPONSE_MS_MAX = 60;
const PATIENCE_MS_MAX = 500;
const POLL_MS = 100;
const RESPONSES: readonly Response[] = [
  'paid',
  'paid',
  'unavailable',
  'unavailable',
  'unavailable',
  'declined',
  'hang',
];
const TENANTS = [undefined, undefined, 'a', 'a', 'b'];
const INTERRUPTIONS = ['leave', 'throw', 'stop'] as const;

/** Starts bursts of actors that call an unreliable payment service through `withRetry`. */
export class RetryWorkload extends OptionalWorkload<RetryClient> {
  readonly #payments = new Map<string, Payment>();

  get counts(): Readonly<Record<string, number>> {
    const payments = [...this.#payments.values()];
    const attempts = payments.flatMap(({ runs }) => [...new Set(runs.map(({ attempt }) => attempt))]);
    return {
      payments: payments.length,
      retriedAttempts: attempts.filter((attempt) => attempt > 1).length,
      repeatedAttempts: payments.flatMap(({ runs }) => runs).length - attempts.length,
      interruptedPayments: payments.filter(({ result }) => result === 'gone' || result === 'gave up').length,
    };
  }

  /** Implements the payment service. */
  pay(request: PaymentRequest): Promise<string> {
    return respond(this.clock, this.#payments.get(request.id)!, request);
  }

  /** Starts payers until {@link stop} is called. Resolves when all calls have completed. */
  async run(): Promise<void> {
    const calls: Promise<void>[] = [];
    while (!this.isStopped && this.#payments.size < PAYMENTS_MAX) {
      const tenant = TENANTS[this.random.integer(0, TENANTS.length - 1)];
      for (let left = this.random.integer(1, BURST_MAX); left > 0; left--)
        calls.push(this.#startPayer(tenant));
      await pause(this.clock, this.random.integer(0, PAUSE_MS_MAX));
    }
    await Promise.all(calls);
  }

  /**
   * Waits up to `limitMs` for the payments to end, and checks the invariants.
   * @throws Violation if one does not hold.
   */
  async check(limitMs: number): Promise<void> {
    const { clock, world } = this;
    const payments = [...this.#payments.values()];
    const untilMs = clock.now() + limitMs;
    // Reading a payer loads it, which would hide a lost wake-up, so first wait for the service to see the end.
    while (clock.now() < untilMs && !payments.every(hasLastAttemptRun)) await pause(clock, POLL_MS);
    const stuck = payments.filter((payment) => !hasLastAttemptRun(payment));
    for (let unread = payments.filter((payment) => !stuck.includes(payment)); ; await pause(clock, POLL_MS)) {
      await Promise.all(unread.map((payment) => this.#read(payment)));
      unread = unread.filter(({ result }) => result === undefined);
      if (unread.length === 0 || clock.now() >= untilMs) break;
    }
    assertInvariants(RETRY_INVARIANTS, { payments, history: world.history });
  }

  async #startPayer(tenant: string | undefined): Promise<void> {
    const { random } = this;
    const id = `payer-${this.#payments.size}`;
    const plan = Array.from({ length: POLICY.attemptsMax }, () => ({
      response: pick(random, RESPONSES),
      ms: random.integer(0, RESPONSE_MS_MAX),
    }));
    const interruption = random.next() < 0.3 ? INTERRUPTIONS[random.integer(0, 2)] : undefined;
    const afterMs = random.integer(0, PATIENCE_MS_MAX);
    this.#payments.set(id, { id, tenant, plan, interruption, runs: [] });
    const hasTimer = interruption === 'leave' || interruption === 'throw';
    const patienceMs = hasTimer ? afterMs : Number.POSITIVE_INFINITY;
    const input = { run: this.runName, id, tenant, patienceMs, throws: interruption === 'throw' };
    const payer = await this.client.start('payer', { id, input, ...NO_TIMEOUT });
    if (interruption !== 'stop') return;
    await pause(this.clock, afterMs);
    await payer.delete(NO_TIMEOUT);
  }

  async #read(payment: Payment): Promise<void> {
    const payer = this.client.get('payer', payment.id);
    const snapshot = await payer.getSnapshot(NO_TIMEOUT).catch(ignoring('SYNOD_NO_SUCH_ACTOR'));
    payment.result = snapshot === undefined || snapshot.status === 'error' ? 'gone' : snapshot.context.result;
  }
}

function hasLastAttemptRun(payment: Payment): boolean {
  const last = lastAttemptOf(payment);
  return payment.interruption !== undefined || payment.runs.some(({ attempt }) => attempt >= last);
}
