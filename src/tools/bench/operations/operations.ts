import { seededRandom } from '../../../../actors/core/world.ts';
import type { StartOperation } from '../closed-loop.ts';
import type { Interfaces } from '../measured-system.ts';
import { uniform, type Workload, zipfian } from '../workload.ts';
import { KeyPool } from './key-pool.ts';
import type { OpenLoad } from './load.ts';
import { openLockLoad } from './lock-load.ts';
import { TRANSACTION_KEYS, transactionLoad } from './transaction-load.ts';
import { openWatchLoad } from './watch-load.ts';

const SEED = 1;
/** The number of entries in a scan. These keys differ only in their last two digits, so a prefix selects them. */
const SCAN_ENTRIES = 100;
const SCAN_DIGITS = 2;
/** With a gigabyte of responses in flight, a benchmark would measure timeouts and elections. */
const SCANNED_BYTES_MAX = 64_000_000;
/** A round ends only when every waiting competitor has had the lock, which can take minutes with a thousand. */
const COMPETITORS_MAX = 64;

/** Durable writes, linearizable reads, and workloads A and B of the Yahoo! Cloud Serving Benchmark. */
export const STORE_OPERATIONS = ['write', 'read', 'ycsb-a', 'ycsb-b'] as const;
/** The further operations of a replicated log, which etcd has too. */
export const COORDINATION_OPERATIONS = ['compare-and-set', 'scan', 'lock', 'watch'] as const;
/** These call a user's application, or else the sample application. */
export const APPLICATION_OPERATIONS = ['execute', 'query'] as const;
export const RATED_OPERATIONS = [
  ...STORE_OPERATIONS,
  ...COORDINATION_OPERATIONS,
  ...APPLICATION_OPERATIONS,
  'transaction',
] as const;
export type RatedOperation = (typeof RATED_OPERATIONS)[number];

/** A set of keys. The operations that track the values of their keys do not share them with other operations. */
export type DataSet = 'store' | 'inventory' | 'compared' | 'watched' | 'transacted';

/** How the benchmark performs an operation. */
interface OperationKind {
  /** The operation whose rate this one is compared with. */
  readonly baseline: 'write' | 'read';
  /** Undefined if the operation has neither keys nor values. */
  readonly dataSet?: DataSet;
  /** Returns the number of keys to use, if that differs from the requested number. */
  keyCount?(requested: number, inFlight: number): number;
  /** Returns the highest number of operations in flight that is measured. There is no limit by default. */
  inFlightMax?(valueBytes: number): number;
  /** Returns undefined if the system lacks the operation. */
  loadOn(system: Interfaces, workload: Workload): OpenLoad | undefined;
}

export const OPERATION_KINDS: Readonly<Record<RatedOperation, OperationKind>> = {
  write: {
    baseline: 'write',
    dataSet: 'store',
    loadOn({ store }, { keyCount, key, value }) {
      const choice = uniform(keyCount);
      return plainLoad((number) => store.put(key(choice(number)), value(number)));
    },
  },
  read: {
    baseline: 'read',
    dataSet: 'store',
    loadOn({ store }, { keyCount, key }) {
      const choice = uniform(keyCount);
      return plainLoad((number) => store.get(key(choice(number))));
    },
  },
  'ycsb-a': { baseline: 'write', dataSet: 'store', loadOn: ycsb(0.5) },
  'ycsb-b': { baseline: 'read', dataSet: 'store', loadOn: ycsb(0.05) },
  'compare-and-set': {
    baseline: 'write',
    dataSet: 'compared',
    keyCount: Math.max,
    loadOn({ coordination }, { keyCount, key, value }) {
      if (coordination === undefined) return undefined;
      const pool = new KeyPool(keyCount);
      return plainLoad(() => {
        const index = pool.borrow();
        const current = pool.valueNumberOf(index);
        return coordination.compareAndSet(key(index), value(current), value(current + 1)).then((isSet) => {
          if (!isSet) throw new Error(`the compare-and-set of ${key(index)} found an unexpected value`);
          pool.returnWritten(index);
        });
      });
    },
  },
  scan: {
    baseline: 'read',
    dataSet: 'store',
    inFlightMax: (valueBytes) => Math.floor(SCANNED_BYTES_MAX / (SCAN_ENTRIES * valueBytes)),
    loadOn({ coordination }, { keyCount, key }) {
      if (coordination === undefined) return undefined;
      const choice = uniform(Math.max(1, Math.floor(keyCount / SCAN_ENTRIES)));
      const expected = Math.min(keyCount, SCAN_ENTRIES);
      return plainLoad(async (number) => {
        const prefix = key(choice(number) * SCAN_ENTRIES).slice(0, -SCAN_DIGITS);
        const { length } = await coordination.scan(prefix, SCAN_ENTRIES);
        if (length !== expected)
          throw new Error(`the scan of ${prefix} found ${length} of ${expected} entries`);
      });
    },
  },
  lock: {
    baseline: 'write',
    inFlightMax: () => COMPETITORS_MAX,
    loadOn: ({ coordination }) =>
      coordination && (async (inFlight) => openLockLoad(await coordination.competitors(inFlight))),
  },
  watch: {
    baseline: 'write',
    dataSet: 'watched',
    // Each round opens a watch, which starts by reading all watched entries.
    keyCount: (_, inFlight) => inFlight,
    loadOn({ store, coordination }, workload) {
      if (coordination === undefined) return undefined;
      const pool = new KeyPool(workload.keyCount);
      return (inFlight) => openWatchLoad({ store, coordination }, workload, pool, inFlight);
    },
  },
  execute: {
    baseline: 'write',
    dataSet: 'inventory',
    loadOn: ({ calls, inventory }, workload) =>
      calls
        ? sampledLoad(calls, 'execute')
        : inventory && OPERATION_KINDS.write.loadOn({ store: inventory }, workload),
  },
  query: {
    baseline: 'read',
    dataSet: 'inventory',
    loadOn: ({ calls, inventory }, workload) =>
      calls
        ? sampledLoad(calls, 'query')
        : inventory && OPERATION_KINDS.read.loadOn({ store: inventory }, workload),
  },
  transaction: {
    baseline: 'write',
    dataSet: 'transacted',
    keyCount: (requested, inFlight) => Math.max(requested, inFlight * TRANSACTION_KEYS),
    loadOn({ transactionClients }, workload) {
      if (transactionClients === undefined) return undefined;
      const pool = new KeyPool(workload.keyCount);
      return async (inFlight) => transactionLoad(await transactionClients(inFlight), workload, pool);
    },
  },
};

function plainLoad(start: StartOperation): OpenLoad {
  return (inFlight) => ({ start, inFlight });
}

function sampledLoad(calls: NonNullable<Interfaces['calls']>, kind: 'execute' | 'query'): OpenLoad {
  const random = seededRandom(SEED);
  return plainLoad(() => calls.start(kind, random));
}

/** Mixes writes and reads of zipfian keys. */
function ycsb(writeFraction: number): OperationKind['loadOn'] {
  return ({ store }, { keyCount, key, value }) => {
    const random = seededRandom(SEED);
    const choice = zipfian(keyCount, random);
    return plainLoad((number) =>
      random.next() < writeFraction
        ? store.put(key(choice(number)), value(number))
        : store.get(key(choice(number))),
    );
  };
}
