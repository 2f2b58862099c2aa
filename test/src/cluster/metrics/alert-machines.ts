import { fromSteps, type Steps } from 'synod/actor';

export const queues = { mail: {} };

/** Fails without an input, and is stranded if that names no declared queue. */
export const job = fromSteps(({ input, step }: Steps<{ queue: string }>) =>
  step('send', () => {}, { queue: input.queue }),
);

export const nap = fromSteps(({ sleep }: Steps) => sleep('nap', 86_400_000));
