import type { QuotaNote, QuotaNotes } from '../../messages/quota-messages.ts';
import { FifoChannels } from './fifo-channels.ts';
import { FifoCoordinator } from './fifo-coordinator.ts';
import { coordinatorOf, type PermitClient, type PermitRequest, type ProtocolOptions } from './protocol.ts';
import type { RateRecords } from './rate-records.ts';

/** A request, with the number and the state by which its coordinator knows it. */
interface Ticket {
  readonly number: number;
  readonly request: PermitRequest;
  readonly coordinator: string;
  state: 'waiting' | 'granted' | 'started';
}

/** Sends each change of a request to the coordinator, which queues the waiters of all shards. */
export class FifoClient implements PermitClient {
  readonly #options: ProtocolOptions;
  readonly #channels: FifoChannels;
  readonly #coordinator: FifoCoordinator;
  /** In order of arrival. */
  readonly #byNumber = new Map<number, Ticket>();
  readonly #byRequest = new Map<PermitRequest, Ticket>();
  /** The tickets whose permits have arrived in this turn. */
  readonly #granted = new Set<Ticket>();
  #lastTicket = 0;

  constructor(options: ProtocolOptions, rates: RateRecords) {
    this.#options = options;
    this.#channels = new FifoChannels(options, {
      connected: (node) => this.#connected(node),
      received: (node, note) => this.#handle(node, note),
      isBusy: () => this.#byNumber.size > 0 || !this.#coordinator.isEmpty,
    });
    const others = options.nodes.filter((node) => node !== options.node);
    this.#coordinator = new FifoCoordinator(options, rates, this.#channels.mayHaveRestarted ? others : []);
  }

  acquire(request: PermitRequest): void {
    const coordinator = coordinatorOf(request.semaphore, this.#options.nodes);
    const ticket: Ticket = { number: ++this.#lastTicket, request, coordinator, state: 'waiting' };
    this.#byNumber.set(ticket.number, ticket);
    this.#byRequest.set(request, ticket);
    this.#announce(ticket);
  }

  noteStarted(request: PermitRequest): void {
    const ticket = this.#byRequest.get(request)!;
    if (ticket.state !== 'granted' || request.limits.rate === undefined) return;
    ticket.state = 'started';
    this.#send(ticket.coordinator, { kind: 'started', ticket: ticket.number });
  }

  /** An attempt that has not started does not count against the rate. */
  release(request: PermitRequest): void {
    const ticket = this.#byRequest.get(request)!;
    this.#byNumber.delete(ticket.number);
    this.#byRequest.delete(request);
    this.#granted.delete(ticket);
    this.#send(ticket.coordinator, { kind: 'closed', ticket: ticket.number });
  }

  receive(from: string, message: QuotaNotes): void {
    this.#channels.receive(from, message);
  }

  advance(granted: (request: PermitRequest) => void): void {
    const { node: self, origin, transaction } = this.#options;
    do {
      this.#coordinator.grant(({ node, number, rate }) => {
        const send = (): void => this.#send(node, { kind: 'granted', ticket: number });
        // Like a message to another shard, the permit must wait until the rate has counted it on disk.
        if (node === self && origin === 0 && rate !== undefined) transaction.afterDurable(send);
        else send();
      });
      for (const ticket of this.#granted) {
        this.#granted.delete(ticket);
        granted(ticket.request);
      }
      // An actor that cannot be loaded has just released its permit.
    } while (this.#coordinator.hasChanged);
    this.#channels.flush();
  }

  #announce({ number, request: { semaphore, limits }, coordinator, state }: Ticket): void {
    this.#send(coordinator, { kind: 'opened', ticket: number, pool: semaphore, state, ...limits });
  }

  #send(to: string, note: QuotaNote): void {
    if (to === this.#options.node) this.#handle(to, note);
    else this.#channels.push(to, note);
  }

  #handle(from: string, note: QuotaNote): void {
    if (note.kind === 'granted') {
      const ticket = this.#byNumber.get(note.ticket);
      if (ticket === undefined) return;
      ticket.state = 'granted';
      this.#granted.add(ticket);
      return;
    }
    if (note.kind === 'opened' && !this.#coordinator.isRecovered) this.#channels.connectAll();
    this.#coordinator.receive(from, note);
  }

  #connected(node: string): void {
    this.#coordinator.forget(node);
    for (const ticket of this.#byNumber.values()) if (ticket.coordinator === node) this.#announce(ticket);
    this.#channels.push(node, { kind: 'complete' });
  }
}
