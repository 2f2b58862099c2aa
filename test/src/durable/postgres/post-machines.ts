import { fromJob } from 'synod/actor';

export const post = fromJob(() => {});
