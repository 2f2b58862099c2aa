import type { Application } from '../../../machines/replication/application/application.ts';

/** Each node of a test loads its own copy of this module, with its number in the URL. */
const NODE = Number(new URL(import.meta.url).searchParams.get('node'));

/** The nodes on which the data of `faulty-actors.ts` goes wrong. All copies of that module share this set. */
export const spoiltActors = new Set<number>();

/** No correct sum reaches this number. */
export const ERROR_MIN = 1_000_000;

/** Adds 1, and returns the sum. The operation lists the nodes that compute it wrongly, each in its own way. */
function sumNamed(name: string): Application<readonly number[], number, null, number> {
  return {
    name,
    module: import.meta.url,
    apply(wrongOn, state) {
      const error = wrongOn.includes(NODE) ? (NODE + 1) * ERROR_MIN : 0;
      const sum = Number(state.get('sum') ?? 0) + 1 + error;
      state.put('sum', sum);
      return sum;
    },
    query: (_, state) => Number(state.get('sum') ?? 0),
  };
}

export const red = sumNamed('red');
export const green = sumNamed('green');
export const blue = sumNamed('blue');
