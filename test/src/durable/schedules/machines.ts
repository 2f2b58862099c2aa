import { fromJob, fromSteps, type Steps } from '../../../../src/durable/logic/index.ts';

export const echo = fromJob(({ input }) => input);
export const nap = fromSteps(({ sleep }: Steps) => sleep('nap', 86_400_000));
