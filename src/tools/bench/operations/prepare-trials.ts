import { repeat } from '../closed-loop.ts';
import type { Store } from '../measured-system.ts';
import type { Contestant, Trial } from '../rates.ts';
import { WARM_UP_IN_FLIGHT_MIN } from '../turns.ts';
import { defaultKeyCount, KEY_COUNT, makeWorkload, VALUE_BYTES, type Workload } from '../workload.ts';
import { OPERATION_KINDS, type RatedOperation } from './operations.ts';

/** The number of puts in flight while a store is filled. */
export const FILL_IN_FLIGHT = 1024;

interface TrialPlan {
  readonly operations: readonly RatedOperation[];
  readonly inFlight: readonly number[];
  readonly valueBytes: readonly number[];
  readonly keys?: number | undefined;
  readonly note?: (line: string) => void;
}

/**
 * Returns a trial for each operation, value size and system that has the operation, and writes the keys that they need. Each
 * value size has its own keys, so that a read finds a value of its size.
 */
export async function prepareTrials(
  contestants: readonly Contestant[],
  plan: TrialPlan,
  report: (activity: string) => void,
): Promise<Trial[]> {
  const workloads = new Map<string, Workload>();
  const workloadOf = (operation: RatedOperation, valueBytes: number): Workload => {
    const { dataSet, keyCount } = OPERATION_KINDS[operation];
    const requested = plan.keys ?? defaultKeyCount(valueBytes);
    const count = keyCount?.(requested, Math.max(WARM_UP_IN_FLIGHT_MIN, ...plan.inFlight)) ?? requested;
    return workloads.getOrInsertComputed(`${dataSet} ${valueBytes}`, () =>
      makeWorkload(count, valueBytes, workloads.size),
    );
  };
  const filled = new Set<string>();
  const trials: Trial[] = [];
  for (const { operation, valueBytes } of casesOf(plan, contestants)) {
    const workload = workloadOf(operation, valueBytes ?? VALUE_BYTES);
    const { loadOn, dataSet } = OPERATION_KINDS[operation];
    const inFlightMax =
      OPERATION_KINDS[operation].inFlightMax?.(workload.valueBytes) ?? Number.POSITIVE_INFINITY;
    const subject = valueBytes === undefined ? operation : `${operation} of ${valueBytes}-byte values`;
    if (plan.inFlight.some((level) => level > inFlightMax))
      plan.note?.(`${subject} has no row for more than ${inFlightMax} in flight`);
    if (plan.inFlight.every((level) => level > inFlightMax)) continue;
    for (const { name, system } of contestants) {
      const open = loadOn(system, workload);
      if (open === undefined) continue;
      trials.push({ name, system, operation, valueBytes, inFlightMax, open });
      const area = `${name.protocol} ${workload.prefix}`;
      if (valueBytes === undefined || filled.has(area) || isFilledByWarmUp(operation, workload)) continue;
      filled.add(area);
      await fill(dataSet === 'inventory' ? system.inventory! : system.store, workload, (key) =>
        report(`filling the store of ${name.protocol}: key ${key}`),
      );
      await system.settled();
    }
  }
  return trials;
}

/** Pairs each operation with each value size. A lock has no value, and a user's samples have their own. */
function casesOf(
  { operations, valueBytes: sizes }: TrialPlan,
  contestants: readonly Contestant[],
): Pick<Trial, 'operation' | 'valueBytes'>[] {
  const hasSamples = contestants.some(({ system }) => system.calls !== undefined);
  return operations.flatMap((operation): Pick<Trial, 'operation' | 'valueBytes'>[] => {
    const { dataSet } = OPERATION_KINDS[operation];
    const isSampled = dataSet === 'inventory' && hasSamples;
    if (dataSet === undefined || isSampled) return [{ operation, valueBytes: undefined }];
    return sizes.map((valueBytes) => ({ operation, valueBytes }));
  });
}

function isFilledByWarmUp(operation: RatedOperation, { keyCount, valueBytes }: Workload): boolean {
  return operation === 'write' && keyCount <= KEY_COUNT && valueBytes <= VALUE_BYTES;
}

/** Writes every key once. */
export function fill(
  store: Store,
  { keyCount, key, value }: Workload,
  report: (key: number) => void,
): Promise<void> {
  return repeat(keyCount, FILL_IN_FLIGHT, (index) => {
    if (index % FILL_IN_FLIGHT === 0) report(index);
    return store.put(key(index), value(index));
  });
}
