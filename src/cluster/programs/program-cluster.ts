import { type Address, addressOf, type Message, nodeOf } from '../../../actors/core/address.ts';
import type { Host } from '../../../actors/core/host.ts';
import { packFrames } from '../../../actors/encoding/codec.ts';
import { NoSuchNodeError } from '../../../actors/support/errors.ts';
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
import { NodeGroup, type NodeGroupOptions } from '../node-group.ts';

/** Options for {@link ProgramCluster.request}. */
export interface RequestOptions {
  /** How long to wait for a response. Defaults to 10,000 ms on threads, and to no limit in a simulation. */
  readonly timeoutMs?: number;
  /** The interval at which the message is sent again. Defaults to 100 ms. Use `Infinity` to send it once. */
  readonly retryMs?: number;
}

export interface ProgramClusterOptions extends NodeGroupOptions {
  readonly protocol: string;
  /** Starts the name of each request. It must differ from that of any earlier cluster on the same data. */
  readonly requestPrefix: string;
  /** The default for {@link RequestOptions.timeoutMs}. */
  readonly timeoutMs: number;
}

const RETRY_MS = 100;
const NO_RESPONSE =
  'it may still take effect. Check that the actor exists and sends a response to `event.from`, or increase timeoutMs';

const ADDRESS: Rule = required({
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
 * Nodes that run a user's program, with controls for fault injection. Create one with `startProgram`.
 * `await using` stops its threads and closes its files.
 */
export class ProgramCluster extends NodeGroup {
  /** The name of the program. */
  readonly protocol: string;
  readonly #requestPrefix: string;
  readonly #defaults: Required<RequestOptions>;
  #requests = 0;

  constructor(
    host: Host,
    { protocol, requestPrefix, timeoutMs, ...options }: ProgramClusterOptions,
    afterwards?: () => Promise<void>,
  ) {
    // There is no default role for clients, because each request names its recipient.
    super(host, '', options, afterwards);
    this.protocol = protocol;
    this.#requestPrefix = requestPrefix;
    this.#defaults = { timeoutMs, retryMs: RETRY_MS };
  }

  /** Starts all nodes. `startProgram` calls this method. */
  start(): Promise<void> {
    return this.calls.run('starting the nodes', async () => {
      await this.host.open();
      const [failure] = (await this.startNodes(this.host.nodes)).values();
      if (failure !== undefined) throw failure;
    });
  }

  /**
   * Sends a message to an actor, and resolves with the first message that any actor sends to its `from`
   * address. The message is repeated until then, so it may arrive several times. `from` is the same for all
   * repetitions and differs between requests, so a role can use it to detect duplicates.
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
    const send = () => gateway.send(name, node, message, to.slice(node.length + 1));
    return new Promise((resolve, reject) => {
      gateway.join(name, {
        receive(response) {
          // `refused` comes from a node whose mailbox is full, and not from a role.
          if (response.type !== 'refused') resolve(response);
        },
        tick(nowMs) {
          if (nowMs - startedMs >= timeoutMs) {
            const error = new TimeoutError(`the request "${message.type}" to ${to}`, timeoutMs, NO_RESPONSE);
            reject(gateway.outages.explain(error, timeoutMs, [node]));
            return false;
          }
          if (nowMs - sentMs >= retryMs) {
            sentMs = nowMs;
            send();
          }
          return true;
        },
      });
      send();
    });
  }
}
