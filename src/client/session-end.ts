import type { Message } from '../../actors/core/address.ts';
import type { Reply, Request } from '../../machines/replication/sessions/client-messages.ts';
import { encodeChunk } from '../../machines/replication/sessions/command.ts';
import { Backoff } from './call.ts';
import type { Gateway, GatewayUser } from './gateway.ts';

/**
 * How long to keep trying. After that, the cluster evicts the session when it has too many, least recently
 * used first.
 */
const GIVE_UP_MS = 10_000;

/** Notifies the cluster that a client has closed, so that the cluster can discard its session. */
export class SessionEnd implements GatewayUser {
  readonly #name: string;
  readonly #gateway: Gateway;
  readonly #session: number;
  readonly #untilMs: number;
  readonly #backoff: Backoff;

  /** Joins the gateway under `name`, replacing the closed client. */
  constructor(name: string, gateway: Gateway, session: number) {
    const nowMs = gateway.clock.now();
    this.#name = name;
    this.#gateway = gateway;
    this.#session = session;
    this.#untilMs = nowMs + GIVE_UP_MS;
    this.#backoff = new Backoff(nowMs);
    gateway.join(name, this);
    this.nodeEnded();
  }

  receive(message: Message): void {
    const { outcome } = message as Reply;
    if (message.type === 'reply' && outcome.kind === 'closed' && outcome.session === this.#session)
      this.#gateway.leave(this.#name);
  }

  tick(nowMs: number): boolean {
    if (nowMs >= this.#untilMs) this.#gateway.leave(this.#name);
    else if (this.#backoff.retryIfDue(nowMs)) this.nodeEnded();
    return nowMs < this.#untilMs;
  }

  clusterRestored(): void {
    this.#gateway.leave(this.#name);
  }

  /** Sends the close request, since an earlier one may have been lost with the node. */
  nodeEnded(): void {
    const chunk = encodeChunk({ kind: 'close', session: this.#session });
    const request: Request = { type: 'request', chunk, key: this.#session };
    this.#gateway.send(this.#name, this.#gateway.target, request);
  }
}
