import type { ActorInvariant } from '../invariants/invariant.ts';
import { POLICY, TENANT_LIMITS } from './payer-machine.ts';
import { type AttemptRun, lastAttemptOf, type Payment, type Payments } from './payments.ts';

/** Wall clocks have a resolution of one millisecond. */
const RESOLUTION_MS = 1;

function runsOf({ runs }: Payment, attempt: number): AttemptRun[] {
  return runs.filter((run) => run.attempt === attempt);
}

const attemptsShareOneKey: ActorInvariant<Payments> = {
  name: 'Attempts share one key',
  *violations({ payments }) {
    const owners = new Map<string, string>();
    for (const { id, runs } of payments) {
      const keys = [...new Set(runs.map(({ key }) => key))];
      if (keys.length > 1) yield `the attempts of ${id} had the keys ${keys.join(' and ')}`;
      for (const key of keys) {
        if (owners.has(key)) yield `${owners.get(key)} and ${id} share the key ${key}`;
        owners.set(key, id);
      }
    }
  },
};

/** An attempt runs again only after a crash, a failover, a move or a supervised restart. The count never restarts. */
const attemptsAreLimited: ActorInvariant<Payments> = {
  name: 'Attempts are limited',
  *violations({ payments, history }) {
    for (const payment of payments) {
      const { id, runs, interruption } = payment;
      const last = lastAttemptOf(payment);
      for (const [index, { attempt, startMs }] of runs.entries()) {
        const previous = runs[index - 1]?.attempt ?? 0;
        const mayRepeat = interruption === 'throw' || history.mayHaveRestartedInvocationsBy(startMs);
        if (attempt > last) yield `${id} made attempt ${attempt}, but had to end with attempt ${last}`;
        if (attempt !== previous + 1 && !(attempt === previous && mayRepeat))
          yield `${id} made attempt ${attempt} after attempt ${previous}`;
      }
    }
  },
};

const backOffIsRespected: ActorInvariant<Payments> = {
  name: 'Back-off is respected',
  *violations({ payments }) {
    for (const payment of payments)
      for (const { attempt, startMs } of payment.runs) {
        if (attempt === 1) continue;
        const failedMs = Math.min(...runsOf(payment, attempt - 1).map(({ endMs }) => endMs));
        const waitMsMin = Math.min(POLICY.backOffMs * 2 ** (attempt - 2), POLICY.backOffMsMax) / 2;
        if (startMs + RESOLUTION_MS < failedMs + waitMsMin)
          yield `attempt ${attempt} of ${payment.id} started after ${startMs - failedMs} ms instead of at least ${waitMsMin} ms`;
      }
  },
};

/**
 * A run whose executor has crashed or lost its leadership still looks active to the service. Such a run is either
 * repeated or belongs to an interrupted payment, so after a disruption only the other runs count.
 */
const concurrencyIsLimited: ActorInvariant<Payments> = {
  name: 'Concurrency is limited',
  *violations({ payments, history }) {
    const counted = payments.flatMap((payment) =>
      payment.runs
        .filter(
          ({ attempt, endMs }) =>
            !history.wasDisruptedBy(endMs) ||
            (payment.interruption === undefined && runsOf(payment, attempt).length === 1),
        )
        .map((run) => ({ ...run, id: payment.id, tenant: payment.tenant })),
    );
    for (const { startMs: atMs, tenant } of counted) {
      const active = counted.filter(
        (run) => run.tenant === tenant && run.startMs <= atMs && atMs < run.endMs,
      );
      if (active.length > (tenant === undefined ? POLICY : TENANT_LIMITS).concurrencyMax)
        yield `${active.map(({ id }) => id).join(', ')} were all calling the service at ${atMs} ms`;
    }
  },
};

/** Every run counts, including one that a crash has interrupted, and its repetition. */
const ratesAreRespected: ActorInvariant<Payments> = {
  name: 'Rates are respected',
  *violations({ payments }) {
    const { count, perMs } = TENANT_LIMITS.rate;
    for (const tenant of new Set(payments.flatMap(({ tenant }) => tenant ?? []))) {
      const starts = payments
        .flatMap((payment) => (payment.tenant === tenant ? payment.runs.map(({ startMs }) => startMs) : []))
        .sort((a, b) => a - b);
      for (const [index, lastMs] of starts.slice(count).entries())
        if (lastMs - starts[index]! + RESOLUTION_MS < perMs)
          yield `tenant ${tenant} started ${count + 1} attempts from ${starts[index]} ms to ${lastMs} ms`;
    }
  },
};

/** A leaked permit or a lost timer leaves a payment without a result. */
const retriesFinish: ActorInvariant<Payments> = {
  name: 'Retries finish',
  *violations({ payments }) {
    for (const payment of payments) {
      const { id, plan, interruption, result, runs } = payment;
      const last = lastAttemptOf(payment);
      const { response } = plan[last - 1]!;
      const expected = response === 'hang' ? 'timeout' : `${response} ${last}`;
      const interrupted = interruption && (interruption === 'leave' ? 'gave up' : 'gone');
      if (result === undefined) yield `${id} is still paying after ${runs.length} runs`;
      else if (result !== expected && result !== interrupted)
        yield `${id} ended with '${result}' instead of '${expected}'`;
    }
  },
};

/** The guarantees of `withRetry`. */
export const RETRY_INVARIANTS: readonly ActorInvariant<Payments>[] = [
  attemptsShareOneKey,
  attemptsAreLimited,
  backOffIsRespected,
  concurrencyIsLimited,
  ratesAreRespected,
  retriesFinish,
];
