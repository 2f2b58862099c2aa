import type { Application } from '../../../machines/replication/application/application.ts';
import { declareBuiltIn } from '../../../machines/replication/application/built-in.ts';

/** An application that stores a single value. */
export const register: Application<string, true, null, string | null> = {
  name: 'register',
  module: import.meta.url,

  apply(value, state) {
    state.put('value', value);
    return true;
  },

  query(_, reader) {
    return (reader.get('value') as string | undefined) ?? null;
  },
};
declareBuiltIn(register);
