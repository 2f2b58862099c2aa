import type { Gateway } from '../../client/gateway.ts';
import type { Requests } from '../../client/requests.ts';
import type { CallScope } from '../../cluster/call-scope.ts';
import { GivenUpError, TimeoutError } from '../../errors.ts';
import type { CallLimits } from '../client/call-limits.ts';
import type { ShardSession } from '../client/shard-session.ts';
import type { Counted } from '../messages/client-messages.ts';
import type {
  ActorPage,
  Inquire,
  Inquired,
  Inquiry,
  InquiryKind,
  InquiryResult,
  Measured,
} from '../messages/inquiries.ts';
import { INQUIRY, isAboutQueues, resultFormat } from '../messages/inquiries.ts';
import { isSearch } from '../messages/summary.ts';
import type { InquiredShard } from './actor-reader.ts';
import { isPending } from './searches.ts';

/** The pause before a search is repeated. It doubles each time. */
const SEARCH_PAUSE_MS = { min: 2, max: 250 };

const UNREAD_JOBS =
  'the result would lack jobs that the workers have not read from the inbox yet. Filter by a `machine` without a backlog, or increase timeoutMs';

const NAMES: Readonly<Record<InquiryKind, string>> = {
  list: 'the request to list the actors',
  groups: 'the request to count the actors',
  describe: 'the request to describe an actor',
  history: "the request for an actor's history",
  deadLetters: 'the request for the dead letters',
  queues: 'the request to describe the queues',
  machines: 'the request for the names of the machines',
  backlog: 'the wait for the actors that were started earlier',
  jobs: 'the request to list the jobs of a queue',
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
    /** Called after a response without a result. Only the wait for the index of an earlier format has no limit. */
    const checkDeadline = (untilMs: number, unreadMs: number | undefined): void => {
      if (gateway.clock.now() < untilMs) return;
      if (unreadMs !== undefined) throw new TimeoutError(NAMES[kind], timeoutMs, UNREAD_JOBS);
      if (isAboutQueues(inquiry)) throw timeout();
    };
    const ask = async (): Promise<InquiryResult<Asked['kind']>> => {
      if (!(await this.#afterEarlierCalls(timeoutMs))) throw timeout();
      const untilMs = gateway.clock.now() + timeoutMs;
      let pauseMs = SEARCH_PAUSE_MS.min;
      let unreadMs: number | undefined;
      // Each response without a result shows that the shard is alive, and still building its index or reading its inbox.
      for (;;) {
        calls.assertOpen(NAMES[kind]);
        signal?.throwIfAborted();
        const response = await requests.ask(
          route,
          (id): Inquire => ({
            type: 'inquire',
            id,
            inquiry: INQUIRY.encode(inquiry),
            ...(unreadMs !== undefined && { unreadMs }),
          }),
          'inquired',
          timeoutMs,
        );
        if (response === undefined) throw timeout();
        if (response.result === undefined) {
          unreadMs = response.unreadMs;
          checkDeadline(untilMs, unreadMs);
          continue;
        }
        const result = resultFormat(kind).decode(response.result) as InquiryResult<Asked['kind']>;
        const leftMs = untilMs - gateway.clock.now();
        const isWaiting =
          inquiry.kind === 'list' && isSearch(inquiry.filter) && isPending(result as ActorPage);
        if (!isWaiting || leftMs <= 0) return result;
        await new Promise<void>((resolve) => gateway.clock.after(Math.min(pauseMs, leftMs), resolve));
        pauseMs = Math.min(2 * pauseMs, SEARCH_PAUSE_MS.max);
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
