import type { PermitDemand, PermitGrant } from '../../messages/client-messages.ts';

interface Account {
  readonly node: string;
  /** The epoch of the shard, or 0 if it is unknown. */
  epoch: number;
  /** The total number of permits granted to the shard in that epoch. */
  granted: number;
  /** The shard's latest demand. Undefined until the shard has confirmed the ledger's epoch. */
  demand: PermitDemand | undefined;
}

/**
 * Distributes the permits of one pool among the shards, on the pool's home shard. The ledger is not stored.
 * After a restart, it grants nothing until every shard has reported how many permits it still holds.
 */
export class PermitLedger {
  readonly #pool: string;
  readonly #epoch: number;
  readonly #accounts: readonly Account[];
  readonly #send: (node: string, grant: PermitGrant) => void;
  #limit = 0;
  /** The index of the account that is next in the round-robin order. */
  #next = 0;

  constructor(
    pool: string,
    epoch: number,
    nodes: readonly string[],
    send: (node: string, grant: PermitGrant) => void,
  ) {
    this.#pool = pool;
    this.#epoch = epoch;
    this.#accounts = nodes.map((node) => ({ node, epoch: 0, granted: 0, demand: undefined }));
    this.#send = send;
    this.poll();
  }

  /** Whether a lost message or a restarted shard could be keeping an attempt from its permit. */
  get isUnsettled(): boolean {
    return this.#accounts.some(
      ({ granted, demand }) => demand === undefined || demand.waiting > 0 || granted > demand.received,
    );
  }

  /** Asks for the demand of each shard that may hold permits, and repeats the grants that may have been lost. */
  poll(): void {
    for (const account of this.#accounts)
      if (account.demand === undefined || heldBy(account) > 0) this.#sendGrant(account);
  }

  note(node: string, demand: PermitDemand): void {
    const account = this.#accounts.find((candidate) => candidate.node === node);
    if (account === undefined || demand.epoch < account.epoch) return;
    // The attempts of a shard end with it, so a new epoch frees its permits.
    if (demand.epoch > account.epoch)
      Object.assign(account, { epoch: demand.epoch, granted: 0, demand: undefined });
    if (demand.homeEpoch !== this.#epoch) {
      this.#sendGrant(account);
    } else if (demand.number > (account.demand?.number ?? 0)) {
      account.demand = demand;
      if (demand.waiting > 0) this.#limit = demand.limit;
      this.#distribute();
    }
  }

  #distribute(): void {
    const accounts = this.#accounts;
    if (accounts.some(({ demand }) => demand === undefined)) return;
    const served = new Set<Account>();
    let free = accounts.reduce((left, account) => left - heldBy(account), this.#limit);
    for (; free > 0 && accounts.some(needsPermit); this.#next = (this.#next + 1) % accounts.length) {
      const account = accounts[this.#next]!;
      if (!needsPermit(account)) continue;
      account.granted += 1;
      free -= 1;
      served.add(account);
    }
    for (const account of served) this.#sendGrant(account);
  }

  #sendGrant({ node, epoch, granted }: Account): void {
    this.#send(node, { type: 'permitGrant', pool: this.#pool, homeEpoch: this.#epoch, epoch, granted });
  }
}

/** Returns the number of permits that a shard holds or is about to receive. */
function heldBy({ granted, demand }: Account): number {
  return demand!.held + granted - demand!.received;
}

function needsPermit({ granted, demand }: Account): boolean {
  return demand!.waiting > granted - demand!.received;
}
