import { BadOptionError } from '../../../actors/support/errors.ts';
import {
  abortSignal,
  checkOptions,
  milliseconds,
  optionsOf,
  type Rule,
  type Rules,
} from '../../../actors/support/options.ts';
import { type OrmTransaction, ormOf } from './orms.ts';
import type { WaitOptions } from './types.ts';

export const CALL_MS = 10_000;

export interface CallLimits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** The key of a private option of `send` and `request`, with which `synod/http` makes a call for a client. */
export const RELAYED: unique symbol = Symbol.for('synod.relayed');

export interface RelayedOptions {
  readonly [RELAYED]?: {
    /** The idempotency keys of a caller are separate from all others. */
    readonly caller: string | undefined;
    /** If the event was replaced, the one that the client has sent. Repetitions are compared with it. */
    readonly event: unknown;
  };
}

const DEFAULT_LIMITS: CallLimits = { timeoutMs: CALL_MS };

export const WAIT_RULES: Rules<WaitOptions> = {
  timeoutMs: milliseconds(0, Number.POSITIVE_INFINITY),
  timeout: milliseconds(0, Number.POSITIVE_INFINITY),
  signal: abortSignal,
};
export const TRANSACTION_RULE: Rule = {
  expected:
    'a transaction of Drizzle, Kysely, Knex, Prisma or postgres.js, or a database client with `query(text, values)`',
  accepts: (value) => typeof Object(value).query === 'function' || ormOf(value) !== undefined,
  checkInside(transaction: object): void {
    if ('totalCount' in transaction && 'idleCount' in transaction) throw poolError();
    const orm = ormOf(transaction);
    if (orm?.isTransaction(transaction as OrmTransaction) === false)
      throw transactionError(
        `received a ${orm.name} client that is not a transaction, so a rollback would not undo the call. Pass the \`tx\` of \`${orm.usage}\``,
      );
  },
};
const WAIT_OPTIONS = optionsOf<WaitOptions>(WAIT_RULES);

/**
 * Validates the options of a call and applies the default timeout.
 * @throws BadOptionError if an option is invalid.
 */
export function limitsOf(options: WaitOptions | undefined, rule: Rule = WAIT_OPTIONS): CallLimits {
  if (options === undefined) return DEFAULT_LIMITS;
  checkOptions(rule, options);
  return { timeoutMs: options.timeoutMs ?? options.timeout ?? CALL_MS, signal: options.signal };
}

/** Returns the error for a `transaction` that is a pool. */
function poolError(): BadOptionError {
  return transactionError(
    'received a pool, which runs each query on any of its connections, so a rollback would not undo the call. Pass the client that has run BEGIN, such as the result of `pool.connect()`',
  );
}

/** Returns the error for an invalid `transaction`. */
export function transactionError(problem: string): BadOptionError {
  return new BadOptionError('transaction', undefined, '', `transaction: ${problem}`);
}
