import { appendFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { fromSteps, type Steps } from 'synod/actor';

/** Runs steps until it receives `finish`. Each step appends its number and its key to the file in `input`. */
export const worker = fromSteps(async ({ input, step, receive }: Steps<string, { type: 'finish' }>) => {
  for (let round = 0; ; round++) {
    await step('work', async ({ idempotencyKey }) => {
      appendFileSync(input, `${round} ${idempotencyKey}\n`);
      await setTimeout(5);
    });
    if (await receive('finish', { type: 'finish', timeoutMs: 5 })) return;
  }
});
