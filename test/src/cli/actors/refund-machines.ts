import { fromSteps, type Steps } from 'synod/actor';

export const shipment = fromSteps(
  ({ self, step, services }: Steps<void, never, { ship(id: string): void }>) =>
    step('ship', () => services.ship(self.id), { attemptsMax: 1 }),
);

/** Its input says whether it refunds a failed shipment. */
export const order = fromSteps(({ input, self, call, step }: Steps<boolean>) =>
  call('shipment', 'shipment', { id: self.id }).catch((error) =>
    input ? step('refund', () => {}) : Promise.reject(error),
  ),
);
