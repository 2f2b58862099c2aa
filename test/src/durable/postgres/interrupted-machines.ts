import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fromSteps, type StepContext, type StepOptions, type Steps } from 'synod/actor';

interface Input extends StepOptions {
  /** Receives a line for each start. The steps end once a file with this name and `.end` exists. */
  readonly ledger: string;
  readonly does?: 'block' | 'kill';
}

export const queues = { work: {} };

export const job = fromSteps(({ input: { ledger, does, ...options }, self, step }: Steps<Input>) => {
  async function work({ idempotencyKey, signal }: StepContext): Promise<void> {
    appendFileSync(ledger, `${self.id} ${idempotencyKey}\n`);
    while (!existsSync(`${ledger}.end`)) {
      if (does === 'kill') process.kill(process.pid, 'SIGKILL');
      if (does === 'block') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
      else await sleep(50, undefined, { signal });
    }
  }
  return step('work', work, options);
});
