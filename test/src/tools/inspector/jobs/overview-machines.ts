import { fromJob, fromSteps, type Job, type Steps } from 'synod/actor';

export const queues = { mail: {}, video: { total: { concurrencyMax: 1 } } };

export const zipBackUp = fromJob(
  ({ input }: Job<number>) => Promise.reject(new Error(`the bucket eu-${input} is full`)),
  { attemptsMax: 1 },
);

export const order = fromSteps(({ input, step, sleep, receive }: Steps<{ does: string }>) => {
  if (input.does === 'sleeping') return sleep('nap', 3_600_000);
  if (input.does === 'waiting') return receive('approval', { type: ['approve', 'reject'] });
  if (input.does === 'running') return step('encode', () => new Promise(() => {}), { queue: 'video' });
  return step('charge', () => Promise.reject(new Error('busy')), { backOffMs: () => 3_600_000 });
});

export const idle = fromJob(() => {});
