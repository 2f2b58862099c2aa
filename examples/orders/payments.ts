import { idempotencyKey, withRetry } from 'synod/actor';
import { fromPromise } from 'xstate';

export interface Charge {
  readonly order: string;
  readonly card: string;
  readonly cents: number;
}

export interface CallOptions {
  /** The provider carries out only the first call with a key. */
  readonly key: string;
  readonly signal: AbortSignal;
}

/** A payment provider. */
export interface Payments {
  charge(charge: Charge, options: CallOptions): Promise<void>;
  /** Refunds whatever was charged for an order, which may be nothing. */
  refund(order: string, options: CallOptions): Promise<void>;
}

export const DECLINED = 'CARD_DECLINED';

export function isDeclined(error: unknown): boolean {
  return (error as { code?: string } | undefined)?.code === DECLINED;
}

export const queues = { charge: { concurrencyMax: 20 }, refund: { concurrencyMax: 20 } };

const CHARGE_POLICY = { queue: 'charge', timeoutMs: 10_000, attemptsMax: 8 };
/** A customer is owed this money, so a refund never gives up. */
export const REFUND_POLICY = { queue: 'refund', timeoutMs: 10_000, attemptsMax: Number.POSITIVE_INFINITY };

/** Returns the order's payment actors. Tests call this with a fake provider, and so keep the retry policies. */
export function paymentActors(payments: Payments) {
  const charge = fromPromise<void, Charge>(({ input, self, signal }) =>
    payments.charge(input, { key: idempotencyKey(self), signal }),
  );
  const refund = fromPromise<void, string>(({ input, self, signal }) =>
    payments.refund(input, { key: idempotencyKey(self), signal }),
  );
  return {
    charge: withRetry(charge, { ...CHARGE_POLICY, retryIf: (error) => !isDeclined(error) }),
    refund: withRetry(refund, REFUND_POLICY),
  };
}

/** Returns a client for the provider's HTTP API. */
export function connectPayments(url: string, token: string): Payments {
  async function post(path: string, body: object, { key, signal }: CallOptions): Promise<void> {
    const headers = { Authorization: `Bearer ${token}`, 'Idempotency-Key': key };
    const response = await fetch(url + path, { method: 'POST', headers, body: JSON.stringify(body), signal });
    const text = await response.text();
    if (response.status === 402) throw Object.assign(new Error(text), { code: DECLINED });
    if (!response.ok) throw new Error(`the payment provider responded with status ${response.status}`);
  }
  return {
    charge: (charge, options) => post('/charges', charge, options),
    refund: (order, options) => post('/refunds', { order }, options),
  };
}
