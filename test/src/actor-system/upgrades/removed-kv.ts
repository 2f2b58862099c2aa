import { type Application, kv } from 'synod';

/** The manual's placeholder, which rejects the operations that remain in a log. */
export const removedKv: Application = {
  name: kv.name,
  module: import.meta.url,
  apply() {
    throw Object.assign(new Error('there is no such application'), { code: 'SYNOD_UNKNOWN_APPLICATION' });
  },
  query: () => undefined,
};
