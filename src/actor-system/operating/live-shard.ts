import type { Counted } from '../../../machines/actor-system/messages/client-messages.ts';
import type {
  Inquire,
  Inquired,
  Inquiry,
  InquiryKind,
  InquiryResult,
  Measured,
} from '../../../machines/actor-system/messages/inquiries.ts';
import { INQUIRY, resultFormat } from '../../../machines/actor-system/messages/inquiries.ts';
import type { Gateway } from '../../client/gateway.ts';
import type { Requests } from '../../client/requests.ts';
import type { CallScope } from '../../cluster/call-scope.ts';
import { GivenUpError, TimeoutError } from '../../errors.ts';
import type { CallLimits } from '../client/call-limits.ts';
import type { ShardSession } from '../client/shard-session.ts';
import type { InquiredShard } from './actor-reader.ts';

const NAMES: Readonly<Record<InquiryKind, string>> = {
  list: 'the request to list the actors',
  groups: 'the request to count the actors',
  describe: 'the request to describe an actor',
  history: "the request for an actor's history",
  deadLetters: 'the request for the dead letters',
};

/** One call asks all shards with the same signal. They share a listener, because Node.js warns about more than ten. */
const ABORTS = new WeakMap<AbortSignal, Set<() => void>>();

export interface LiveShardOptions {
  readonly node: string;
  readonly gateway: Gateway;
  readonly calls: CallScope;
  readonly requests: Requests<Inquired | Counted | Measured>;
  readonly session: ShardSession;
}

/** Sends inquiries to a shard of a running system. */
export class LiveShard implements InquiredShard {
  readonly #options: LiveShardOptions;

  constructor(options: LiveShardOptions) {
    this.#options = options;
  }

  inquire<Asked extends Inquiry>(
    { timeoutMs, signal }: CallLimits,
    inquiry: Asked,
  ): Promise<InquiryResult<Asked['kind']>> {
    const { node, gateway, calls, requests } = this.#options;
    const { kind } = inquiry;
    const route = () => (gateway.isUp(node) ? node : undefined);
    const timeout = () => {
      const error = new TimeoutError(NAMES[kind], timeoutMs, 'nothing was changed. Check `status()`');
      return gateway.outages.explain(error, timeoutMs, [node]);
    };
    const ask = async (): Promise<InquiryResult<Asked['kind']>> => {
      if (!(await this.#afterEarlierCalls(timeoutMs))) throw timeout();
      // Each response without a result shows that the shard is alive and still building its index.
      for (;;) {
        calls.assertOpen(NAMES[kind]);
        signal?.throwIfAborted();
        const response = await requests.ask(
          route,
          (id): Inquire => ({ type: 'inquire', id, inquiry: INQUIRY.encode(inquiry) }),
          'inquired',
          timeoutMs,
        );
        if (response === undefined) throw timeout();
        if (response.result !== undefined)
          return resultFormat(kind).decode(response.result) as InquiryResult<Asked['kind']>;
      }
    };
    return calls.run(NAMES[kind], () => abortable(ask, signal, NAMES[kind]));
  }

  /** Resolves with true once the shard has accepted this client's earlier calls, or with false on timeout. */
  #afterEarlierCalls(timeoutMs: number): Promise<boolean> {
    const { gateway, session } = this.#options;
    return new Promise((resolve) => {
      const cancel = Number.isFinite(timeoutMs)
        ? gateway.clock.after(timeoutMs, () => resolve(false))
        : undefined;
      session.afterAccepted(() => {
        cancel?.();
        resolve(true);
      });
    });
  }
}

function abortable<Result>(
  work: () => Promise<Result>,
  signal: AbortSignal | undefined,
  what: string,
): Promise<Result> {
  if (signal === undefined) return work();
  return new Promise((resolve, reject) => {
    const abort = () => reject(new GivenUpError(what, 'its signal was aborted', 'Nothing was changed'));
    if (signal.aborted) return abort();
    const aborts = ABORTS.get(signal) ?? new Set();
    ABORTS.set(signal, aborts.add(abort));
    signal.addEventListener('abort', abortAll);
    work()
      .then(resolve, reject)
      .finally(() => {
        aborts.delete(abort);
        if (aborts.size === 0) signal.removeEventListener('abort', abortAll);
      });
  });
}

function abortAll(this: AbortSignal): void {
  for (const abort of ABORTS.get(this)!) abort();
}
