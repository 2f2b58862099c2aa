import { LimitsDifferError } from '../../logic/errors.ts';
import type { LimitedAttempt } from '../../logic/retry/attempt-host.ts';
import { isLimited, type Limits } from '../../messages/limiter-messages.ts';
import type { DeclaredQueues } from './declared-queues.ts';

/** Names and keys can come from data, so the comparison starts afresh after this many. */
const SEEN_MAX = 10_000;
const WARNINGS_MAX = 100;

const instances = new WeakMap<DeclaredQueues, Namesakes>();

/** Compares the numbers of the attempts that share the name of an inline limit. Different keys may have different numbers. */
export class Namesakes {
  readonly #queues: DeclaredQueues;
  readonly #seen = new Map<string, { readonly text: string; readonly step: string }>();
  readonly #warned = new Set<string>();

  /** The executors of a thread share one instance, because each sees only the attempts of its shard. */
  static of(queues: DeclaredQueues): Namesakes {
    if (!instances.has(queues)) instances.set(queues, new Namesakes(queues));
    return instances.get(queues)!;
  }

  private constructor(queues: DeclaredQueues) {
    this.#queues = queues;
  }

  /** Returns a warning for the first attempt under a name that disagrees with an earlier one. */
  compare(request: LimitedAttempt): LimitsDifferError | undefined {
    const { limitName: name, step, key, total } = request;
    if (!name || this.#warned.has(name) || this.#warned.size >= WARNINGS_MAX) return undefined;
    if (this.#queues.has(name))
      return this.#warn(name, 'a declaration', `is also the limitName of '${step}'`);
    if (this.#seen.size >= SEEN_MAX) this.#seen.clear();
    const isBare = key === undefined && !isLimited(request);
    const aspects = [
      [[name], total ? `the total ${textOf(total)}` : isBare ? 'no numbers' : 'numbers without a total'],
      [[name, key], textOf(request)],
    ] as const;
    for (const [parts, text] of aspects) {
      const subject = JSON.stringify(parts);
      const earlier = this.#seen.get(subject);
      if (earlier === undefined) this.#seen.set(subject, { text, step });
      else if (earlier.text !== text)
        return this.#warn(name, `${earlier.text} in '${earlier.step}'`, `${text} in '${step}'`);
    }
    return undefined;
  }

  #warn(name: string, one: string, other: string): LimitsDifferError {
    this.#warned.add(name);
    return new LimitsDifferError(name, one, other);
  }
}

function textOf({ concurrencyMax, rate }: Limits): string {
  const parts = [
    Number.isFinite(concurrencyMax) && `concurrencyMax: ${concurrencyMax}`,
    rate && `rate: { count: ${rate.count}, perMs: ${rate.perMs} }`,
  ];
  return parts.some(Boolean) ? `{ ${parts.filter(Boolean).join(', ')} }` : 'no numbers';
}
