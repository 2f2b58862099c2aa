import { SynodError } from '../../../../actors/support/errors.ts';
import { checkOption } from '../../../../actors/support/options.ts';
import { QUEUE_LIMITS, QUEUE_NAME } from '../../logic/retry/limits.ts';
import { describeThrown } from '../../logic/thrown.ts';
import { type QueueLimits, type QueueList, withOverrides } from '../../messages/queues.ts';
import { describeType, isPlainObject } from './config.ts';

/**
 * The type of the export `queues`, which declares the limits of each queue. A step or `withRetry` names one in its option `queue`.
 *
 * The export must be a plain object, and a name can have up to 100 characters. On PostgreSQL, changed limits apply once a
 * worker with the new code runs a shard. In a cluster, the leader's code decides.
 *
 * @example
 * export const queues: Queues = { video: { concurrencyMax: 3, total: { concurrencyMax: 20 } }, mail: {} };
 */
export type Queues = Readonly<Record<string, QueueLimits>>;

/** Warns of a declaration with a mistake, before the first job is stranded by it. */
class BadQueuesError extends SynodError {
  constructor(problem: string) {
    super(
      'SYNOD_BAD_QUEUES',
      `the jobs of an invalid queue are stranded until it is corrected: ${problem} (docs/actors/jobs.md)`,
    );
  }
}

/** The valid entries of the export `queues`. That export may be unrelated, so an invalid entry is an error only if it is used. */
export class DeclaredQueues {
  /** A warning for each invalid entry that is a plain object. Other entries are unlikely to be meant for Synod. */
  readonly warnings: SynodError[] = [];
  readonly #limits = new Map<string, QueueLimits>();
  readonly #problems = new Map<string, string>();

  constructor(exported: unknown) {
    if (!isPlainObject(exported)) return;
    for (const name of Object.keys(exported).sort()) {
      try {
        this.#limits.set(name, checked(name, exported[name]));
      } catch (error) {
        this.#problems.set(name, describeThrown(error));
        if (isPlainObject(exported[name])) this.warnings.push(new BadQueuesError(describeThrown(error)));
      }
    }
  }

  get list(): QueueList {
    return [...this.#limits];
  }

  has(name: string): boolean {
    return this.#limits.has(name);
  }

  /** Returns why a name that {@link has} rejects cannot be used. */
  problemOf(name: string): string {
    if (this.#problems.has(name)) return `its declaration is invalid (${this.#problems.get(name)})`;
    if (this.#limits.size === 0)
      return 'the machines module exports no plain object `queues` with such an entry';
    return `the export \`queues\` has only '${[...this.#limits.keys()].join("', '")}'`;
  }
}

function checked(name: string, limits: unknown): QueueLimits {
  checkOption(QUEUE_NAME, name, 'queues');
  if (!isPlainObject(limits))
    throw new Error(`queues.${name}: expected a plain object; received ${describeType(limits)}`);
  checkOption(QUEUE_LIMITS, limits, `queues.${name}`);
  return withOverrides({}, limits);
}
