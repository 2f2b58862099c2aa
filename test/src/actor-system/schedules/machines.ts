import { fromJob } from '../../../../machines/actor-system/index.ts';

export const echo = fromJob(({ input }) => input);
