import type { ActorSystem } from '../../../durable/system/actor-system.ts';
import { median, rounded } from '../figures.ts';
import type { WorkloadMachines } from './runtime.ts';

type System = Pick<ActorSystem<WorkloadMachines>, 'list' | 'count'>;

const ROUNDS = 5;

/** The median milliseconds until `list` has yielded its first actor, by filter, and until `count` has resolved. */
export type QueryTimes = Readonly<
  Record<'list' | 'matches' | 'status' | 'enteredBefore' | 'idPrefix' | 'attributes' | 'count', number>
>;

/**
 * Measures the queries of an operator. A listing has no limit, so its first actor arrives with a full page.
 * @param earlyMs A time before which only a few actors entered their states.
 */
export async function measureQueries(system: System, earlyMs: number, idPrefix: string): Promise<QueryTimes> {
  const firstPageMs = (filter: Parameters<System['list']>[0]): Promise<number> =>
    medianMs(async () => {
      for await (const _ of system.list(filter)) return;
      throw new Error(`no actor matches ${JSON.stringify(filter)}`);
    });
  return {
    list: await firstPageMs({}),
    matches: await firstPageMs({ matches: 'even' }),
    status: await firstPageMs({ status: 'error' }),
    enteredBefore: await firstPageMs({ enteredBefore: earlyMs }),
    idPrefix: await firstPageMs({ idPrefix }),
    attributes: await firstPageMs({ machine: 'sleeper', attributes: { hasTimer: true } }),
    count: await medianMs(() => system.count()),
  };
}

async function medianMs(query: () => Promise<unknown>): Promise<number> {
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const startedMs = performance.now();
    await query();
    times.push(performance.now() - startedMs);
  }
  return rounded(median(times));
}
