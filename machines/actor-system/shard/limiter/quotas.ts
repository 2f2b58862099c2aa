import type { Writes } from '../../data/records.ts';
import { placeActor } from '../../messages/placement.ts';
import type { Limits, QuotaNote, QuotaNotes } from '../../messages/quota-messages.ts';
import { QuotaLedger, type QuotaLedgerOptions } from './quota-ledger.ts';
import { QuotaLinks, type QuotaLinksOptions } from './quota-links.ts';

interface Ticket<Request> {
  readonly number: number;
  readonly request: Request;
  readonly pool: string;
  /** The shard that keeps the quota. */
  readonly home: string;
  readonly limits: Limits;
  state: 'waiting' | 'granted' | 'started';
}

export interface QuotasOptions extends QuotaLinksOptions, QuotaLedgerOptions {}

/**
 * Gets permits for the attempts of a shard whose logic has a key or a rate. Each logic and key has a quota, which one
 * of the shards keeps in its ledger. A quota exists only while it has tickets.
 */
export class Quotas<Request> {
  readonly #options: QuotasOptions;
  readonly #links: QuotaLinks;
  readonly #ledger: QuotaLedger;
  /** In order of arrival. */
  readonly #byNumber = new Map<number, Ticket<Request>>();
  readonly #byRequest = new Map<Request, Ticket<Request>>();
  /** The numbers of the tickets whose permits have arrived in this turn. */
  readonly #granted = new Set<number>();
  #lastTicket = 0;

  constructor(options: QuotasOptions) {
    this.#options = options;
    this.#links = new QuotaLinks(options, {
      connected: (node) => this.#connected(node),
      received: (node, note) => this.#handle(node, note),
      isBusy: () => this.#byNumber.size > 0 || !this.#ledger.isEmpty,
    });
    const others = options.nodes.filter((node) => node !== options.node);
    this.#ledger = new QuotaLedger(options, this.#links.hasPast ? others : []);
  }

  request(pool: string, limits: Limits, request: Request): void {
    const home = placeActor(['', pool], this.#options.nodes);
    const ticket: Ticket<Request> = {
      number: ++this.#lastTicket,
      request,
      pool,
      home,
      limits,
      state: 'waiting',
    };
    this.#byNumber.set(ticket.number, ticket);
    this.#byRequest.set(request, ticket);
    this.#announce(ticket);
  }

  /** Notes that the attempt has started, or may have. */
  noteStarted(request: Request): void {
    const ticket = this.#byRequest.get(request)!;
    if (ticket.state !== 'granted' || ticket.limits.rate === undefined) return;
    ticket.state = 'started';
    this.#send(ticket.home, { kind: 'started', ticket: ticket.number });
  }

  /** Withdraws a waiting request, or releases its permit. An attempt that has not started uses up no rate. */
  release(request: Request): void {
    const { number, home } = this.#byRequest.get(request)!;
    this.#byNumber.delete(number);
    this.#byRequest.delete(request);
    this.#send(home, { kind: 'closed', ticket: number });
  }

  receive(from: string, message: QuotaNotes): void {
    this.#links.receive(from, message);
  }

  /** Processes the changes of this turn, and calls `granted` for each request that gets a permit. */
  settle(granted: (request: Request) => void): void {
    const { node: self, origin, transaction } = this.#options;
    do {
      this.#ledger.grant((node, ticket, { rate }) => {
        const send = (): void => this.#send(node, { kind: 'granted', ticket });
        // Like a message to another shard, the permit must wait until the rate has counted it on disk.
        if (node === self && origin === 0 && rate !== undefined) transaction.afterDurable(send);
        else send();
      });
      for (const number of this.#granted) {
        this.#granted.delete(number);
        const ticket = this.#byNumber.get(number);
        if (ticket !== undefined) granted(ticket.request);
      }
      // An actor that cannot be loaded has just returned its permit.
    } while (this.#ledger.hasChanged);
    this.#links.send();
  }

  collect(writes: Writes): void {
    this.#links.collect(writes);
    this.#ledger.collect(writes);
  }

  #announce({ number: ticket, home, pool, limits, state }: Ticket<Request>): void {
    this.#send(home, { kind: 'opened', ticket, pool, state, ...limits });
  }

  #send(to: string, note: QuotaNote): void {
    if (to === this.#options.node) this.#handle(to, note);
    else this.#links.push(to, note);
  }

  #handle(from: string, note: QuotaNote): void {
    if (note.kind === 'granted') {
      const ticket = this.#byNumber.get(note.ticket);
      if (ticket === undefined) return;
      ticket.state = 'granted';
      this.#granted.add(note.ticket);
      return;
    }
    if (note.kind === 'opened' && !this.#ledger.isComplete) this.#links.connectAll();
    this.#ledger.note(from, note);
  }

  #connected(node: string): void {
    this.#ledger.forget(node);
    for (const ticket of this.#byNumber.values()) if (ticket.home === node) this.#announce(ticket);
    this.#links.push(node, { kind: 'complete' });
  }
}
