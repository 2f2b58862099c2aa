import { randomUUID } from 'node:crypto';
import { type Address, addressOf, type Message, nodeOf, roleOf } from '../../../actors/core/address.ts';
import type { Host } from '../../../actors/core/host.ts';
import type { NodeTally } from '../../../actors/core/inspection/tally.ts';
import type {
  ClientQuery,
  ClientQueryResult,
  NodeQuery,
  NodeResponses,
} from '../../../actors/core/inspection/views.ts';
import { packFrames } from '../../../actors/encoding/codec.ts';
import { checkNoCollections } from '../../../actors/encoding/collections.ts';
import { BadOptionError, NoSuchNodeError } from '../../../actors/support/errors.ts';
import {
  checkOption,
  checkOptions,
  milliseconds,
  optionsOf,
  type Rule,
  required,
  withDefaults,
} from '../../../actors/support/options.ts';
import { TimeoutError } from '../../errors.ts';
import { withinTime } from '../../support/time-limit.ts';
import type { NodeSource } from '../node-group.ts';
import { NodeGroup, type NodeGroupOptions } from '../node-group.ts';

/** Options for {@link ProgramCluster.request}. */
export interface RequestOptions {
  /** How long to wait for a response. Defaults to 10,000 ms, and to no limit in a `workload`. */
  readonly timeoutMs?: number;
  /**
   * The interval at which the message is sent again. Defaults to 100 ms. Use `Infinity` to send it once. Raise it if
   * a role needs longer for a request, because the copies would otherwise pile up.
   */
  readonly retryMs?: number;
}

export interface ProgramClusterOptions extends NodeGroupOptions {
  readonly protocol: string;
  readonly messages?: readonly string[] | undefined;
  /** Starts the name of each request. It must differ from that of any earlier cluster on the same data. Random by default. */
  readonly requestPrefix?: string;
  /** The default for {@link RequestOptions.timeoutMs}. */
  readonly timeoutMs?: number;
}

/** The status of a node that runs a user's program. */
export interface ProgramNodeStatus {
  readonly node: number;
  readonly up: boolean;
  /** The node's counters since it started. Undefined if the node is down or does not respond within 3 s. */
  readonly tally: NodeTally | undefined;
}

/** The result of {@link ProgramCluster.status}. */
export interface ProgramStatus {
  /** The name of the program. */
  readonly protocol: string;
  readonly nodes: readonly ProgramNodeStatus[];
  /** The links that are cut, as pairs of nodes. */
  readonly cut: readonly (readonly [number, number])[];
}

const TIMEOUT_MS = 10_000;
const RETRY_MS = 100;
/** A node that ignores a query for this long counts as unresponsive. A user's role may block its thread. */
export const QUERY_MS_MAX = 3000;
const QUERY_LIMITS = { timeoutMs: QUERY_MS_MAX, retryMs: 500 };

export const ADDRESS: Rule = required({
  expected: "an address such as '0/server'",
  accepts: (value) => typeof value === 'string' && /^[^/]+\/[^/]/.test(value),
});
export const MESSAGE: Rule = required({
  expected: 'an object with a string `type`',
  accepts: (value) => typeof (value as Partial<Message> | null | undefined)?.type === 'string',
});
const DURATION = milliseconds(1, Number.POSITIVE_INFINITY);
const REQUEST_OPTIONS = optionsOf<RequestOptions>({ timeoutMs: DURATION, retryMs: DURATION });

/**
 * Nodes that run a user's program, with controls for fault injection. Create one with `startProgram`,
 * `joinProgram` or `connectProgram`. `await using` stops its threads and closes its files.
 */
export class ProgramCluster extends NodeGroup {
  /** The name of the program. */
  readonly protocol: string;
  readonly #messages: readonly string[] | undefined;
  readonly #requestPrefix: string;
  readonly #defaults: Required<RequestOptions>;
  #requests = 0;

  constructor(
    host: Host,
    {
      protocol,
      messages,
      requestPrefix = randomUUID(),
      timeoutMs = TIMEOUT_MS,
      ...options
    }: ProgramClusterOptions,
    afterwards?: () => Promise<void>,
  ) {
    // There is no default role for clients, because each request names its recipient.
    super(host, '', options, afterwards);
    this.protocol = protocol;
    this.#messages = messages;
    this.#requestPrefix = requestPrefix;
    this.#defaults = { timeoutMs, retryMs: RETRY_MS };
  }

  protected override get messageTypes(): readonly string[] | undefined {
    return this.#messages;
  }

  /** Starts the nodes of this process, and connects to the others. The functions that create a cluster call it. */
  start(): Promise<void> {
    return this.calls.run('starting the nodes', async () => {
      await this.host.open();
      const [failure] = (await this.startNodes(this.host.own ?? this.host.nodes)).values();
      if (failure !== undefined) throw failure;
      if (this.host.own !== undefined) await this.untilAllTried();
    });
  }

  /**
   * Not for direct use. Reveals a mistyped role, for which a request would only time out.
   * @throws BadOptionError if the address is on a node that responds, and lacks its role.
   */
  static async checkRole(cluster: ProgramCluster, address: Address): Promise<void> {
    const node = nodeOf(address);
    const charts = await withinTime(QUERY_MS_MAX, cluster.sourceOf(node).charts(node));
    if (charts === undefined || Object.hasOwn(charts, roleOf(address))) return;
    const message = `node ${node} has no role "${roleOf(address)}". Use one of ${Object.keys(charts).join(', ')}`;
    throw new BadOptionError('address', address, '', message);
  }

  /** Returns which nodes are up, and their counters. {@link actors} has their states. */
  status(): Promise<ProgramStatus> {
    return this.calls.run('reading the status', async () => ({
      protocol: this.protocol,
      nodes: await Promise.all(this.nodes.map((node) => this.report(node))),
      cut: this.topology.cut.map(([a, b]) => [Number(a), Number(b)] as const),
    }));
  }

  /** Returns the status of one node, without asking any other. */
  report(node: number): Promise<ProgramNodeStatus> {
    return this.calls.run('reading the status', async () => {
      const name = this.nameOf(node);
      const tally = await withinTime(QUERY_MS_MAX, this.sourceOf(name).tally(name));
      return { node, up: this.topology.isUp(name), tally };
    });
  }

  /**
   * Sends a message to an actor, and resolves with the first message that any actor sends to its `from`
   * address. The message is repeated until then, so it may arrive several times. `from` is the same for all
   * repetitions and differs between requests, so a role can use it to detect duplicates. A response of the
   * type `refused` is ignored, because a node uses that type to report a full queue.
   *
   * @throws NoSuchNodeError if the address names an unknown node.
   * @throws TimeoutError if no response arrives within `timeoutMs`. The request may still take effect.
   *
   * @example
   * await using cluster = await startProgram({ name: 'chain', program: './chain.ts', nodes: 3 });
   * const { value } = await cluster.request<{ value: number }>('2/replica', { type: 'read' });
   */
  request<Response extends object = Record<string, unknown>>(
    to: Address,
    // The second member admits object literals with further properties.
    message: Message | (Message & Readonly<Record<string, unknown>>),
    options: RequestOptions = {},
  ): Promise<Message & Response> {
    return this.calls.run('sending a request', async () => {
      checkOption(ADDRESS, to, 'to');
      checkOption(MESSAGE, message, 'message');
      checkNoCollections('message', message);
      checkOptions(REQUEST_OPTIONS, options);
      const name = `${this.#requestPrefix}-${this.#requests++}`;
      // The gateway encodes messages later, where an error could not reach the caller.
      packFrames([{ to, from: addressOf(this.gateway.clients, name), message }]);
      try {
        const response = await this.#exchange(name, to, message, withDefaults(this.#defaults, options));
        return response as Message & Response;
      } finally {
        this.gateway.leave(name);
      }
    });
  }

  protected override sourceOf(name: string): NodeSource {
    if (this.isOwn(name)) return this.host;
    return {
      tally: (node) => this.#query(node, { about: 'tally' }),
      charts: (node) => this.#query(node, { about: 'charts' }),
      actors: (node, selection = {}) => this.#query(node, { about: 'actors', selection }),
    };
  }

  /** Inspects a node in another process. Resolves with undefined if it is down or does not respond. */
  async #query<About extends keyof NodeResponses>(
    node: string,
    query: NodeQuery<About>,
  ): Promise<NodeResponses[About] | undefined> {
    if (!this.topology.isUp(node)) return undefined;
    const message: ClientQuery = { type: 'synod.query', ...query };
    try {
      return (await this.request<ClientQueryResult<About>>(`${node}/synod`, message, QUERY_LIMITS)).result;
    } catch (error) {
      if (error instanceof TimeoutError) return undefined;
      throw error;
    }
  }

  #exchange(
    name: string,
    to: Address,
    message: Message,
    { timeoutMs, retryMs }: Required<RequestOptions>,
  ): Promise<Message> {
    const { gateway } = this;
    const node = nodeOf(to);
    if (!this.host.nodes.includes(node)) throw new NoSuchNodeError(node, this.host.nodes);
    const startedMs = gateway.clock.now();
    let sentMs = startedMs;
    let copies = 1;
    const send = () => gateway.send(name, node, message, to.slice(node.length + 1));
    return new Promise((resolve, reject) => {
      gateway.join(name, {
        receive(response) {
          // `refused` comes from a node whose mailbox is full, and not from a role.
          if (response.type !== 'refused') resolve(response);
        },
        tick(nowMs) {
          if (nowMs - startedMs >= timeoutMs) {
            const error = new TimeoutError(
              `the request "${message.type}" to ${to}`,
              timeoutMs,
              adviceAfter(copies),
            );
            const { outages, replacement } = gateway;
            reject(
              replacement
                ? outages.explainInCode(error, timeoutMs)
                : outages.explain(error, timeoutMs, [node]),
            );
            return false;
          }
          if (nowMs - sentMs >= retryMs) {
            sentMs = nowMs;
            copies += 1;
            send();
          }
          return true;
        },
      });
      send();
    });
  }
}

/** Returns the advice for a request that has timed out. Its copies pile up at an actor that is slower than `retryMs`. */
function adviceAfter(copies: number): string {
  const repeated = copies > 1 ? `It was sent ${copies} times, so raise retryMs if the actor is slow. ` : '';
  return `it may still take effect. ${repeated}Check that the actor exists and sends a response to \`event.from\`, or increase timeoutMs`;
}
