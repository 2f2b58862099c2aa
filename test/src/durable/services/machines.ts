import { type AsyncServices, fromSteps, type ProvideContext, type Steps } from 'synod/actor';

export interface Desk {
  greet(): string;
  work(name: string, signal: AbortSignal): unknown;
}
type Services = AsyncServices<{ desk: Desk }>;

export async function provide(_: undefined, { services }: ProvideContext<Services>) {
  await services.desk.greet();
  return {};
}

export const job = fromSteps(({ input, step, services }: Steps<string, never, Services>) =>
  step('work', ({ signal }) => services.desk.work(input, signal), { backOffMs: 0 }),
);

export const killer = fromSteps(({ step }: Steps) => step('exit', () => process.exit(1)));
