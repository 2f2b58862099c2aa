import { appendFileSync, existsSync } from 'node:fs';
import { fromSteps, type StepOptions, type Steps } from 'synod/actor';

interface Services {
  work(name: string): Promise<unknown>;
}

export const caller = fromSteps(({ self, call }: Steps) => call('job', 'job', { id: self.id }));

/** Blocks its thread until the file in its input is deleted. */
export const busy = fromSteps(({ input, step }: Steps<string>) =>
  step('block', () => {
    appendFileSync(`${input}.starts`, 'start\n');
    while (existsSync(input)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  }),
);

export const job = fromSteps(async ({ input, self, step, services }: Steps<StepOptions | undefined>) => {
  for (const name of ['first', 'second'])
    await step(name, () => (services as Services).work(`${self.id} ${name}`), input);
});
