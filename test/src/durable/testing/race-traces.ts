import { rmSync } from 'node:fs';
import type { Race } from '../../../../fixtures/races/race.ts';
import { RaceFoundError } from '../../../../src/durable/testing/errors.ts';
import { testRaces } from '../../../../src/durable/testing/index.ts';

/** Returns the trace file of a failing search. Disposing of the result removes the file. */
export async function traceOf(search: Promise<unknown>): Promise<{ readonly path: string } & Disposable> {
  const error = await search.catch((thrown: unknown) => thrown);
  if (!(error instanceof RaceFoundError) || error.traceFile === undefined)
    throw new Error('the search wrote no trace', { cause: error });
  const path = error.traceFile;
  return { path, [Symbol.dispose]: () => rmSync(path, { force: true }) };
}

/** Searches one of the examples. Tests that may run in parallel need different ids, or they would share a file. */
export function search<Machines extends object, Outcome>(
  race: Race<Machines, Outcome>,
  id: string,
): Promise<unknown> {
  return testRaces({ machines: race.racy }, async (system) =>
    race.check(await race.scenario(system as never, id)),
  );
}
