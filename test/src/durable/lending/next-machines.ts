import { fromJob } from 'synod/actor';

export * from './machines.ts';

export const added = fromJob(() => {});
