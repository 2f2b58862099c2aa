import { fromSteps, type StepOptions, type Steps } from 'synod/actor';

interface Services {
  work(name: string): Promise<unknown>;
}

export const job = fromSteps(async ({ input, self, step, services }: Steps<StepOptions | undefined>) => {
  for (const name of ['first', 'second'])
    await step(name, () => (services as Services).work(`${self.id} ${name}`), input);
});
