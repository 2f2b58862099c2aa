import { fromSteps, type Steps } from 'synod/actor';
import { type Payments, REFUND_POLICY } from './payments.ts';
import type { shipment } from './shipment.ts';

/** Ships a paid order, and refunds it unless the parcel arrives. This is a sequence, so it is a function. */
export const delivery = fromSteps(
  async ({ input, services, start, output, step }: Steps<{ order: string }, never, Payments>) => {
    try {
      const parcel = await start<typeof shipment>('ship', 'shipment', { id: input.order });
      if (!(await output('in transit', parcel)).isDelivered) throw new Error('the parcel is lost');
      return 'delivered';
    } catch {
      await step(
        'refund',
        ({ idempotencyKey: key, signal }) => services.refund(input.order, { key, signal }),
        REFUND_POLICY,
      );
      return 'refunded';
    }
  },
);
