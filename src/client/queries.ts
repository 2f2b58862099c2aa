import type { Message } from '../../actors/core/address.ts';
import { pack, unpack } from '../../actors/encoding/codec.ts';
import { isBinary } from '../../actors/encoding/plain-data.ts';
import { NoSuchNodeError } from '../../actors/support/errors.ts';
import type {
  Answer,
  Answers,
  ApplicationQuery,
  Query,
} from '../../machines/replication/sessions/client-messages.ts';
import { partsBySize, sizeMark } from '../../machines/shared/limits.ts';
import { ClosedError, type RefusedError, type Unanswered } from '../errors.ts';
import { plainInput, refusalIn, refusedError } from './application-data.ts';
import { Backoff } from './call.ts';
import { CallGroup, type CallKind } from './call-group.ts';
import type { Gateway, GatewayUser } from './gateway.ts';

/** Queries that are sent in one message. */
interface Batch {
  readonly linearizable: boolean;
  /** The node to query, or undefined for the gateway's target. */
  readonly node: string | undefined;
  readonly groups: readonly CallGroup[];
  /** The number of leading queries in the first group that are already answered and therefore omitted. */
  readonly skipped: number;
  /** The estimated size of the queries. */
  readonly bytes: number;
  readonly backoff: Backoff;
  /** Undefined until the batch is sent. */
  sentTo: string | undefined;
  /** The position of the last copy on its link; see `NodeLinks.mark`. */
  mark: number;
}

/** The approximate limit on bytes of queries in flight. A larger batch is sent alone. */
const IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024;

/** With fewer queries, encoding them separately costs more than it saves. */
const PACKED_QUERIES_MIN = 4;

/**
 * Sends a client's queries. Linearizable queries made together share one message and one confirmation by a
 * majority.
 */
export class Queries implements GatewayUser {
  readonly #name: string;
  readonly #gateway: Gateway;
  readonly #unanswered: Unanswered;
  readonly #batches = new Map<number, Batch>();
  /** The linearizable queries made since the last flush. */
  readonly #waiting: CallGroup[] = [];
  /** The ids of batches held back by the in-flight limit. */
  readonly #unsent: number[] = [];
  #bytesInFlight = 0;
  #nextId = 1;

  constructor(name: string, gateway: Gateway, unanswered: Unanswered) {
    this.#name = name;
    this.#gateway = gateway;
    this.#unanswered = unanswered;
  }

  /**
   * Sends a query whose response reflects every operation completed before this call.
   * @throws BadOperationError
   */
  askLinearizable(kind: CallKind, query: unknown): Promise<unknown> {
    const { copy, bytes } = plainInput(kind.application, 'a query', query);
    let calls = this.#waiting.at(-1);
    if (calls?.accepts(kind, bytes) !== true) {
      calls = groupOf(kind);
      this.#waiting.push(calls);
    }
    const answer = calls.add(copy, bytes);
    this.#gateway.noteWaiting();
    return answer;
  }

  /**
   * Queries the local state of `node`, or of the gateway's target if `node` is undefined.
   * @throws BadOperationError
   */
  askStale(kind: CallKind, query: unknown, node: string | undefined): Promise<unknown> {
    const { copy, bytes } = plainInput(kind.application, 'a query', query);
    const calls = groupOf(kind);
    const answer = calls.add(copy, bytes);
    this.#send(false, [calls], node);
    return answer;
  }

  flush(): void {
    if (this.#waiting.length === 0) return;
    // A signal may have settled a group already.
    const groups = this.#waiting.splice(0).filter((calls) => !calls.isSettled);
    if (groups.length > 0) this.#send(true, groups, undefined);
  }

  receive(message: Message, node: string): void {
    if (message.type !== 'answers') return;
    const { id, askAgain, askElsewhere } = message as Answers;
    const batch = this.#batches.get(id);
    if (batch === undefined) return;
    if (askElsewhere === true && batch.node === undefined) {
      this.#askElsewhere(id, batch, node);
      return;
    }
    const { linearizable, groups } = batch;
    if (linearizable) this.#gateway.noteServed(node);
    settle(batch, message as Answers);
    const rest = groups.filter((calls) => !calls.isSettled);
    if (askAgain !== true && rest.length > 0) return;
    this.#removeBatch(id, batch);
    if (rest.length > 0) this.#send(linearizable, rest, batch.node);
  }

  tick(nowMs: number): boolean {
    for (const [id, batch] of this.#batches) {
      const unanswered = this.#unansweredBy(batch.node);
      for (const calls of batch.groups) calls.expire(nowMs, unanswered);
      if (batch.groups.every((calls) => calls.isSettled)) this.#removeBatch(id, batch);
      else if (batch.sentTo !== undefined) this.#retryIfDue(id, batch, batch.sentTo, nowMs);
    }
    return this.#batches.size > 0;
  }

  nodeEnded(node: string): void {
    for (const [id, batch] of this.#batches)
      if (batch.sentTo === node && batch.node === undefined) this.#post(id, batch);
  }

  close(): void {
    const batched = [...this.#batches.values()].flatMap(({ groups }) => groups);
    for (const calls of [...batched, ...this.#waiting]) calls.rejectRest(() => new ClosedError('a query'));
  }

  /** The response may be large and still on its way. So if other data is arriving, a probe must first show that it is not. */
  #retryIfDue(id: number, batch: Batch, node: string, nowMs: number): void {
    const gateway = this.#gateway;
    const { links } = gateway;
    if (!batch.backoff.isDue(nowMs, links.extraMs(node))) return;
    if (batch.node === undefined) gateway.noteSilent(node, nowMs);
    const isSameNode = (batch.node ?? gateway.target) === node;
    const isBusy = links.isTalking(node) || links.isTransferring(node);
    if (isSameNode && isBusy && links.awaitsProbe(this.#name, node, batch.mark)) return;
    links.probeIfNeeded(this.#name, node);
    this.#post(id, batch);
  }

  /** If the gateway keeps its target for now, the batch is resent like one without a response. */
  #askElsewhere(id: number, batch: Batch, node: string): void {
    if (batch.sentTo !== node) return;
    this.#gateway.noteSilent(node, this.#gateway.clock.now());
    if (this.#gateway.target !== node) this.#post(id, batch);
  }

  /** An unknown node is reported only after the timeout, because this client may not yet know of a new node. */
  #unansweredBy(node: string | undefined): Unanswered {
    const { nodes } = this.#gateway;
    if (node === undefined || nodes.includes(node)) return this.#unanswered;
    return () => new NoSuchNodeError(Number(node), nodes);
  }

  #send(linearizable: boolean, all: readonly CallGroup[], node: string | undefined): void {
    const nowMs = this.#gateway.clock.now();
    for (const calls of all) calls.seal(nowMs);
    for (const { items: groups, bytes } of partsBySize(all, (calls) => calls.bytes)) {
      const id = this.#nextId++;
      const skipped = groups[0]!.inputs.findIndex((_, callIndex) => groups[0]!.isPending(callIndex));
      this.#batches.set(id, {
        linearizable,
        node,
        groups,
        skipped,
        bytes,
        backoff: new Backoff(nowMs),
        sentTo: undefined,
        mark: 0,
      });
      this.#unsent.push(id);
    }
    this.#sendUnsent();
  }

  #sendUnsent(): void {
    for (let id = this.#unsent[0]; id !== undefined; id = this.#unsent[0]) {
      const batch = this.#batches.get(id);
      if (batch !== undefined) {
        if (this.#bytesInFlight > 0 && this.#bytesInFlight + batch.bytes > IN_FLIGHT_BYTES_MAX) return;
        this.#bytesInFlight += batch.bytes;
        this.#post(id, batch);
      }
      this.#unsent.shift();
    }
  }

  #removeBatch(id: number, batch: Batch): void {
    this.#batches.delete(id);
    // A discarded hash table of the map may still reference the batch from the old generation, and retain its
    // queries.
    for (const calls of batch.groups) if (calls.isSettled) calls.inputs.length = 0;
    if (batch.sentTo === undefined) return;
    this.#bytesInFlight -= batch.bytes;
    this.#sendUnsent();
  }

  #post(id: number, batch: Batch): void {
    const { linearizable, bytes, backoff } = batch;
    const nowMs = this.#gateway.clock.now();
    const node = batch.node ?? this.#gateway.target;
    if (node === batch.sentTo) backoff.retry(nowMs);
    else backoff.reset(nowMs);
    batch.sentTo = node;
    batch.mark = this.#gateway.links.mark;
    const queries = encodeQueries(batch);
    const message: Query = { type: 'query', id, linearizable, queries, ...sizeMark(bytes) };
    this.#gateway.send(this.#name, node, message);
  }
}

function groupOf(kind: CallKind): CallGroup {
  return new CallGroup(kind, `a query to ${kind.application}`);
}

function encodeQueries({ groups, skipped }: Batch): Query['queries'] {
  const {
    kind: { application },
    inputs,
  } = groups[0]!;
  if (groups.every((calls) => calls.kind.application === application && !calls.hasOutcomes)) {
    const queries = groups.length === 1 ? inputs : groups.flatMap((calls) => calls.inputs);
    if (queries.length >= PACKED_QUERIES_MIN) return { application, packed: pack(queries) };
  }
  // Send a placeholder for each settled query, so that the responses keep their indexes.
  return groups
    .flatMap((calls) =>
      calls.inputs.map(
        (query, callIndex): ApplicationQuery =>
          calls.isPending(callIndex) ? [calls.kind.application, query] : ['', undefined],
      ),
    )
    .slice(skipped);
}

/** Settles each query with the response at the matching index. */
function settle({ groups, skipped }: Batch, { first, answers }: Answers): void {
  const isPacked = isBinary(answers);
  const values = isPacked ? (unpack(answers) as unknown[]) : answers.map((answer) => answer[0]);
  let index = 0 - skipped - first;
  for (const calls of groups) {
    for (let callIndex = 0; callIndex < calls.inputs.length && index < values.length; callIndex++, index++) {
      if (index < 0 || !calls.isPending(callIndex)) continue;
      const error = isPacked ? undefined : errorIn(calls.kind.application, answers[index]!);
      if (error === undefined) calls.resolve(callIndex, values[index]);
      else calls.reject(callIndex, error);
    }
  }
}

/** Returns the error contained in a query response, or undefined if the query succeeded. */
export function errorIn(
  application: string,
  [answer, code, message, details]: Answer,
): RefusedError | undefined {
  if (code !== undefined && code !== null) return refusedError(code, message ?? code, details);
  return refusalIn(answer, application, 'a query');
}
