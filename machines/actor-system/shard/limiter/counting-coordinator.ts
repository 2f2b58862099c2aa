import type { PermitDemand, PermitGrant } from '../../messages/client-messages.ts';

/** The coordinator's view of one shard. */
interface Client {
  readonly node: string;
  /** The epoch of the shard, or 0 if it is unknown. */
  epoch: number;
  /** The total number of permits granted to the shard in that epoch. */
  granted: number;
  /** The shard's latest demand. Undefined until the shard has confirmed the coordinator's epoch. */
  demand: PermitDemand | undefined;
}

/**
 * Grants the permits of one semaphore to the shards, round-robin. The coordinator stores nothing.
 * After a restart, it grants nothing until every shard has reported how many permits it still holds.
 */
export class CountingCoordinator {
  readonly #semaphore: string;
  readonly #epoch: number;
  readonly #clients: readonly Client[];
  readonly #send: (node: string, grant: PermitGrant) => void;
  #limit = 0;
  /** The index of the client that is next in the round-robin order. */
  #next = 0;

  constructor(
    semaphore: string,
    epoch: number,
    nodes: readonly string[],
    send: (node: string, grant: PermitGrant) => void,
  ) {
    this.#semaphore = semaphore;
    this.#epoch = epoch;
    this.#clients = nodes.map((node) => ({ node, epoch: 0, granted: 0, demand: undefined }));
    this.#send = send;
    this.poll();
  }

  /** Whether a lost message or a restarted shard could be keeping a waiter from its permit. */
  get isUnsettled(): boolean {
    return this.#clients.some(
      ({ granted, demand }) => demand === undefined || demand.waiting > 0 || granted > demand.received,
    );
  }

  /** Asks for the demand of each shard that may hold permits, and repeats the grants that may have been lost. */
  poll(): void {
    for (const client of this.#clients)
      if (client.demand === undefined || heldBy(client) > 0) this.#sendGrant(client);
  }

  receive(node: string, demand: PermitDemand): void {
    const client = this.#clients.find((candidate) => candidate.node === node);
    if (client === undefined || demand.epoch < client.epoch) return;
    // The attempts of a shard end with it, so a new epoch frees its permits.
    if (demand.epoch > client.epoch)
      Object.assign(client, { epoch: demand.epoch, granted: 0, demand: undefined });
    if (demand.homeEpoch !== this.#epoch) {
      this.#sendGrant(client);
    } else if (demand.number > (client.demand?.number ?? 0)) {
      client.demand = demand;
      if (demand.waiting > 0) this.#limit = demand.limit;
      this.#distribute();
    }
  }

  #distribute(): void {
    const clients = this.#clients;
    if (clients.some(({ demand }) => demand === undefined)) return;
    const served = new Set<Client>();
    let free = clients.reduce((left, client) => left - heldBy(client), this.#limit);
    for (; free > 0 && clients.some(needsPermit); this.#next = (this.#next + 1) % clients.length) {
      const client = clients[this.#next]!;
      if (!needsPermit(client)) continue;
      client.granted += 1;
      free -= 1;
      served.add(client);
    }
    for (const client of served) this.#sendGrant(client);
  }

  #sendGrant({ node, epoch, granted }: Client): void {
    this.#send(node, { type: 'permitGrant', pool: this.#semaphore, homeEpoch: this.#epoch, epoch, granted });
  }
}

/** Returns the number of permits that a shard holds or is about to receive. */
function heldBy({ granted, demand }: Client): number {
  return demand!.held + granted - demand!.received;
}

function needsPermit({ granted, demand }: Client): boolean {
  return demand!.waiting > granted - demand!.received;
}
