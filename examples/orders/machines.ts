// The machines module. Synod's threads import it, and each export's name identifies its machine on disk.
import type { Migrate, Provide } from 'synod/actor';
import type { delivery } from './delivery.ts';
import type { order } from './order.ts';
import { connectPayments, paymentActors } from './payments.ts';

export { delivery } from './delivery.ts';
export { order } from './order.ts';
export { queues } from './payments.ts';
export { shipment } from './shipment.ts';
export { stock } from './stock.ts';

export interface Config {
  readonly paymentsUrl: string;
  readonly paymentsToken: string;
}

/** Runs once on each thread, with the `config` that server.ts passes. */
export const provide: Provide<{ order: typeof order; delivery: typeof delivery }, Config> = (config) => {
  const payments = connectPayments(config.paymentsUrl, config.paymentsToken);
  return { order: { actors: paymentActors(payments) }, delivery: { services: payments } };
};

/**
 * Version 2 renamed the state `open`. It also extended the return period from 14 to 30 days, which needs no
 * migration.
 */
const migrateOrder: Migrate = (snapshot, version) => {
  const stored = snapshot as { value: string };
  return version === '1' && stored.value === 'open' ? { ...stored, value: 'awaitingPayment' } : stored;
};

export const migrations = { order: migrateOrder };
