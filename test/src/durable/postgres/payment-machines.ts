import { fromJob, type Job } from 'synod/actor';

export const pay = fromJob(({ input }: Job<{ name: string }>) => `paid ${input.name}`);
