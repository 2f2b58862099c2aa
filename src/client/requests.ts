import type { Message } from '../../actors/core/address.ts';
import { Backoff, Call } from './call.ts';
import type { Gateway, GatewayUser } from './gateway.ts';

/** Chooses the next node for a request, given the node tried last. Returns undefined if no node is up. */
export type Route = (last: string | undefined) => string | undefined;

/** A request and its response carry the same id. */
type Numbered = Message & { readonly id: number };

interface Request {
  readonly message: Numbered;
  readonly role: string | undefined;
  /** The message type of the response. */
  readonly answer: string;
  /** Undefined if the request is bound to a single node. */
  readonly route: Route | undefined;
  readonly call: Call<Message | undefined>;
  readonly backoff: Backoff;
  /** Whether the timeout is a lower bound, to which a slow link adds. */
  isPatient: boolean;
  /** The position of the last copy on its link; see `NodeLinks.mark`. */
  mark: number;
  node: string | undefined;
}

/** A node that does not report its state within this time counts as unresponsive. A slow link adds to it. */
export const STATUS_MS_MAX = 1000;

/** Idempotent requests. Each is resent until it gets a response or times out. */
export class Requests<Answer extends Message> implements GatewayUser {
  readonly #gateway: Gateway;
  readonly #name: string;
  readonly #requests = new Map<number, Request>();
  #nextId = 1;

  /** `name` is the name under which the owner has joined the gateway. */
  constructor(gateway: Gateway, name: string) {
    this.#gateway = gateway;
    this.#name = name;
  }

  /**
   * Sends a request and resolves with the response of the given type, or with undefined on timeout. A request
   * for a fixed node also resolves with undefined if that node is down or stops, whereas a routed request
   * moves to the next node. `role` defaults to the role that serves clients.
   */
  ask<Type extends Answer['type']>(
    to: string | Route,
    message: (id: number) => Numbered,
    answer: Type,
    timeoutMs: number,
    role?: string,
  ): Promise<Extract<Answer, { type: Type }> | undefined> {
    const [node, route] = typeof to === 'string' ? [to, undefined] : [undefined, to];
    if (node !== undefined && !this.#gateway.isUp(node)) return Promise.resolve(undefined);
    const id = this.#nextId++;
    const nowMs = this.#gateway.clock.now();
    const call = new Call<Message | undefined>(answer, nowMs, timeoutMs);
    const backoff = new Backoff(nowMs);
    const request = {
      message: message(id),
      role,
      answer,
      route,
      call,
      backoff,
      isPatient: false,
      mark: 0,
      node,
    };
    this.#requests.set(id, request);
    this.#post(request);
    // The cast is safe because the nodes are trusted to send well-formed messages.
    return call.promise as Promise<Extract<Answer, { type: Type }> | undefined>;
  }

  /** Asks a role on a node for its state. Resolves with undefined if the node is down or unresponsive. */
  status<Type extends Answer['type']>(
    node: string,
    answer: Type,
    role?: string,
  ): Promise<Extract<Answer, { type: Type }> | undefined> {
    const id = this.#nextId;
    const response = this.ask(node, () => ({ type: 'status', id }), answer, STATUS_MS_MAX, role);
    const request = this.#requests.get(id);
    if (request === undefined) return response;
    request.isPatient = true;
    // The reply measures the link even if it is too late for this request, and brings the node's own measurements.
    this.#gateway.links.probe(this.#name, node);
    return response;
  }

  receive(message: Message, node: string): void {
    if (message.type === 'refused') {
      for (const request of this.#requests.values()) this.#postpone(request, node);
      return;
    }
    const request = 'id' in message ? this.#requests.get(message.id as number) : undefined;
    if (request === undefined || (request.route === undefined && request.node !== node)) return;
    if (message.type === request.answer) this.#settle(request, message);
    // The node's copy of the store is still incomplete.
    else if (message.type === 'unavailable') this.#postpone(request, node);
  }

  tick(nowMs: number): boolean {
    const { links } = this.#gateway;
    for (const request of this.#requests.values()) {
      const { node, call, backoff, isPatient } = request;
      const extraMs = node === undefined ? 0 : links.extraMs(node);
      if (call.deadlineMs + (isPatient ? extraMs : 0) <= nowMs) this.#settle(request, undefined);
      else if (backoff.isDue(nowMs, extraMs)) this.#retry(request, nowMs);
    }
    return this.#requests.size > 0;
  }

  nodeEnded(node: string): void {
    for (const request of this.#requests.values()) {
      if (request.node !== node) continue;
      if (request.route === undefined) this.#settle(request, undefined);
      else this.#post(request);
    }
  }

  nodeStarted(): void {
    for (const request of this.#requests.values()) if (request.node === undefined) this.#post(request);
  }

  gatewayClosed(): void {
    this.close();
  }

  /** Resolves all pending requests with undefined. */
  close(): void {
    for (const request of this.#requests.values()) this.#settle(request, undefined);
  }

  /** Repeats a request, unless its response may be the large frame that is arriving. */
  #retry(request: Request, nowMs: number): void {
    const { links } = this.#gateway;
    const { node, mark, backoff } = request;
    if (node !== undefined && links.isTransferring(node) && links.awaitsProbe(this.#name, node, mark)) return;
    backoff.retry(nowMs);
    this.#post(request);
  }

  #post(request: Request): void {
    const { route, message, role } = request;
    request.mark = this.#gateway.links.mark;
    if (route !== undefined) request.node = route(request.node);
    if (request.node !== undefined) this.#gateway.send(this.#name, request.node, message, role);
    // No node is available, but the request still needs ticks to time out.
    else this.#gateway.requestFlush();
  }

  /** Schedules an early retry of a routed request that a node rejected, since another node may accept it. */
  #postpone({ route, node, backoff }: Request, rejectingNode: string): void {
    if (route !== undefined && node === rejectingNode) backoff.postpone(this.#gateway.clock.now());
  }

  #settle({ message, call }: Request, answer: Message | undefined): void {
    this.#requests.delete(message.id);
    call.resolve(answer);
  }
}
