import type { Random } from '../../../actors/core/world.ts';
import type { Value, Write } from '../../../machines/two-phase-commit/transaction.ts';
import type { Transaction, TransactionOptions } from '../../client/transactions/transaction.ts';
import type { EndCall } from '../../tools/checks/index.ts';
import type { ClientRecords } from './client-records.ts';

/** The keys that clients use, grouped by the kind of value. */
export interface Keys {
  /**
   * Keys that hold lists. A transaction that writes a list appends its own name to the value that it read.
   */
  readonly lists: readonly string[];
  /** Keys that hold the name of the last transaction that wrote them. */
  readonly registers: readonly string[];
  /**
   * Keys used for put, delete and compare-and-set, both by single calls and by transactions that do not read
   * them.
   */
  readonly singles: readonly string[];
}

/** The steps of a transaction, in execution order. */
export interface Plan {
  readonly steps: readonly { readonly does: 'read' | 'append' | 'write'; readonly key: string }[];
  readonly singles: readonly { readonly does: 'put' | 'delete' | 'compare'; readonly key: string }[];
  /** Whether the client aborts the transaction instead of committing it. */
  readonly aborts: boolean;
}

/** Draws a small set of keys, so that transactions conflict. */
export function drawKeys(random: Random): Keys {
  const some = (kind: string, min: number, max: number) =>
    Array.from({ length: random.integer(min, max) }, (_, key) => `${kind}-${key}`);
  return { lists: some('list', 1, 4), registers: some('register', 1, 2), singles: some('single', 1, 3) };
}

/** Draws a random transaction plan. A quarter of all plans are read-only. */
export function drawPlan(random: Random, { lists, registers, singles }: Keys): Plan {
  const writes = random.next() < 0.75;
  const some = (keys: readonly string[], probability: number) =>
    keys.filter(() => random.next() < probability);
  const steps = some([...lists, ...registers], 0.5).flatMap((key): Plan['steps'] => {
    const isRead = !writes || random.next() < 0.4;
    const does = isRead ? 'read' : lists.includes(key) ? 'append' : 'write';
    const again = random.next() < 0.1 ? [{ does: 'read', key } as const] : [];
    return [{ does, key }, ...again];
  });
  const changed = some(singles, writes ? 0.15 : 0).map((key): Plan['singles'][number] => {
    const roll = random.next();
    return { does: roll < 0.5 ? 'put' : roll < 0.8 ? 'delete' : 'compare', key };
  });
  return { steps, singles: changed, aborts: random.next() < 0.05 };
}

/** Returns a plan that writes every key. */
export function planForAll({ lists, registers, singles }: Keys): Plan {
  return {
    steps: [
      ...lists.map((key) => ({ does: 'append', key }) as const),
      ...registers.flatMap((key) => [{ does: 'read', key } as const, { does: 'write', key } as const]),
    ],
    singles: singles.map((key) => ({ does: 'put', key })),
    aborts: false,
  };
}

/** A step of a transaction in a history. */
type Step = ['r' | 'append' | 'w', string, string[] | string | null];

/**
 * Executes a transaction according to a plan and records it. The steps on lists and registers form one
 * history operation, which is checked for serializability. Each step on a single key is a separate operation.
 */
export class RecordedTransaction {
  readonly #transaction: Transaction;
  readonly #name: string;
  readonly #plan: Plan;
  readonly #records: ClientRecords;
  readonly #endSteps: EndCall;
  readonly #endSingles: EndCall[] = [];
  readonly #read: (string[] | string | null)[] = [];
  readonly #writes = new Map<string, string | null>();

  /** `name` must be unique, because the transaction writes it as its value. */
  constructor(transaction: Transaction, name: string, plan: Plan, records: ClientRecords) {
    this.#transaction = transaction;
    this.#name = name;
    this.#plan = plan;
    this.#records = records;
    this.#endSteps = records.transactions.invoke({ process: name, f: 'txn', value: this.#steps() });
  }

  /** The writes, in the order in which their keys were first written. */
  get writes(): readonly Write[] {
    return [...this.#writes];
  }

  /**
   * Performs all steps except the commit.
   * @throws The error of a failed read.
   */
  async perform(
    options: TransactionOptions,
    between: () => Promise<void>,
    expected: (key: string) => string | null,
  ): Promise<void> {
    for (const { does, key } of this.#plan.steps) {
      if (does === 'write') this.#put(key, this.#name);
      else {
        const value = await this.#transaction.get(key, options);
        this.#read.push(key.startsWith('list') ? listIn(value) : stringIn(value));
        if (does === 'append') this.#put(key, JSON.stringify([...listIn(value), this.#name]));
      }
      await between();
    }
    for (const { does, key } of this.#plan.singles) this.#change(does, key, expected(key));
  }

  end(outcome: 'ok' | 'fail' | 'info'): void {
    const read = this.#read.values();
    const value = this.#steps().map(([f, key, written]): Step => {
      return [f, key, f === 'r' && outcome === 'ok' ? read.next().value! : written];
    });
    this.#endSteps(outcome, outcome === 'ok' ? { value } : {});
    this.#endSingles.forEach((end, index) => {
      const isCompared = this.#plan.singles[index]!.does === 'compare';
      end(outcome, outcome === 'ok' && isCompared ? { applied: true } : {});
    });
  }

  #steps(): Step[] {
    return this.#plan.steps.flatMap(({ does, key }): Step[] => {
      if (does === 'write') return [['w', key, this.#name]];
      const read: Step = ['r', key, null];
      return does === 'read' ? [read] : [read, ['append', key, this.#name]];
    });
  }

  #put(key: string, value: string): void {
    this.#transaction.put(key, value);
    this.#writes.set(key, value);
  }

  #change(does: Plan['singles'][number]['does'], key: string, expected: string | null): void {
    const call = { process: `${this.#name} ${key}`, key };
    const { singles } = this.#records;
    if (does === 'put') {
      this.#endSingles.push(singles.invoke({ ...call, f: 'put', value: this.#name }));
      this.#put(key, this.#name);
    } else if (does === 'delete') {
      this.#endSingles.push(singles.invoke({ ...call, f: 'delete' }));
      this.#transaction.delete(key);
      this.#writes.set(key, null);
    } else {
      this.#endSingles.push(singles.invoke({ ...call, f: 'cas', value: [expected, this.#name] }));
      this.#transaction.compareAndSet(key, expected ?? undefined, this.#name);
      this.#writes.set(key, this.#name);
    }
  }
}

export function listIn(value: Value | undefined): string[] {
  return typeof value === 'string' ? (JSON.parse(value) as string[]) : [];
}

export function stringIn(value: Value | undefined): string | null {
  return typeof value === 'string' ? value : null;
}
