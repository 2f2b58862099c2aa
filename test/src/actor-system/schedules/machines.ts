import { fromJob, fromSteps, type Steps } from '../../../../machines/actor-system/index.ts';

export const echo = fromJob(({ input }) => input);
export const nap = fromSteps(({ sleep }: Steps) => sleep('nap', 86_400_000));
