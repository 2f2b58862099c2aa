import { type Address, nodeOf, type Received } from '../../../../actors/core/address.ts';
import { type Effect, sendEarly } from '../../../../actors/core/effects.ts';
import { isClients } from '../../../../actors/core/host.ts';
import type {
  LeasedWorker,
  WorkerListener,
  WorkerPool,
  WorkerPoolListener,
} from '../../../../actors/core/worker.ts';
import { endOfLease, LeaseStream } from './lease-stream.ts';
import { type LeaseMessage, RENEW_MS, type WorkerLeased, type WorkerOffered } from './messages.ts';

/** The epochs of a run start at its number times this. The log numbers the runs, so no epoch is used twice. */
const EPOCHS_PER_RUN = 2 ** 26;

export interface LeaseSettings {
  /** The version of the frames between the program and its workers. Other versions are not leased. */
  readonly version: number;
  /** A node stops the work of its worker if the leader has not renewed the lease for this long. */
  readonly leaseMs: number;
}

/** The leader's end of one lease. */
class Lease implements LeasedWorker {
  readonly node: string;
  readonly isLocal: boolean;
  readonly index: number;
  readonly epoch: number;
  readonly graceMs: number;
  readonly nonce: string;
  readonly stream: LeaseStream;
  listener: WorkerListener | undefined;
  /** Whether the worker's node has accepted the lease. */
  isAccepted = false;
  isReleased = false;
  silentTicks = 0;

  constructor({ from, index, graceMs, nonce }: Received<WorkerOffered>, epoch: number, leader: string) {
    this.node = nodeOf(from);
    this.isLocal = this.node === leader;
    this.index = index;
    this.epoch = epoch;
    this.graceMs = graceMs;
    this.nonce = nonce;
    this.stream = new LeaseStream(from, epoch);
  }

  post(frame: Uint8Array<ArrayBuffer>): void {
    this.stream.push(['frame', frame]);
  }

  listen(listener: WorkerListener | undefined): void {
    this.listener = listener;
  }

  release(): void {
    this.isReleased = true;
  }
}

/** The workers that one run of a program has leased from the members, including the leader itself. */
export class LeasedWorkers {
  readonly #node: string;
  readonly #settings: LeaseSettings;
  readonly #leases = new Map<number, Lease>();
  /** The offers that have arrived before the program was ready for them. */
  readonly #offers = new Map<Address, Received<WorkerOffered>>();
  #listener: WorkerPoolListener | undefined;
  #lastEpoch = 0;
  #effects: Effect[] = [];

  constructor(node: string, settings: LeaseSettings) {
    this.#node = node;
    this.#settings = settings;
  }

  get isEmpty(): boolean {
    return this.#leases.size === 0;
  }

  /** Returns the program's view of the workers. */
  poolOf(run: number): WorkerPool {
    this.#lastEpoch = run * EPOCHS_PER_RUN;
    return {
      listen: (listener) => {
        this.#listener = listener;
        for (const offer of this.#offers.values()) this.#grant(offer);
        this.#offers.clear();
      },
    };
  }

  receive(message: Received<WorkerOffered | LeaseMessage>): void {
    if (message.type === 'workerOffered') {
      this.#receiveOffer(message);
      return;
    }
    const lease = this.#leases.get(message.epoch);
    if (lease?.stream.peer !== message.from) {
      if (message.type !== 'leaseEnded') this.#effects.push(endOfLease(message.from, message.epoch));
    } else if (message.type === 'leaseEnded') {
      this.#end(lease);
    } else {
      this.#receiveStream(lease, message);
    }
  }

  /**
   * Ends the leases that have certainly expired on their own nodes. Counts calls instead of reading the clock, so
   * that a stall of this node is not blamed on the others.
   */
  tick(): void {
    for (const lease of this.#leases.values()) {
      if (lease.silentTicks++ * RENEW_MS > this.#settings.leaseMs) this.#end(lease);
      else lease.stream.tick();
    }
  }

  takeEffects(): Effect[] {
    for (const lease of this.#leases.values()) {
      if (lease.isReleased) this.#end(lease);
      else this.#effects.push(...lease.stream.takeEffects());
    }
    return this.#effects.splice(0);
  }

  /** Ends all leases, because the run is over. */
  close(): Effect[] {
    return Array.from(this.#leases.values(), ({ stream, epoch }) => endOfLease(stream.peer, epoch));
  }

  #receiveOffer(offer: Received<WorkerOffered>): void {
    if (offer.version !== this.#settings.version || isClients(nodeOf(offer.from))) return;
    if (this.#listener === undefined) this.#offers.set(offer.from, offer);
    else this.#grant(offer);
  }

  /** Renews a lease, and passes on what its worker has sent. */
  #receiveStream(lease: Lease, message: Exclude<LeaseMessage, { readonly type: 'leaseEnded' }>): void {
    const { stream } = lease;
    if (!lease.isAccepted) this.#noteAccepted(lease);
    lease.silentTicks = 0;
    stream.renewedMs = Math.max(stream.renewedMs, message.renewedMs);
    if (message.type === 'leaseHeartbeat') stream.requestHeartbeat();
    for (const item of stream.receive(message)) {
      if (item[0] === 'frame') lease.listener?.receive(item[1]);
      else if (item[0] === 'leaving') this.#listener!.leaving(lease, item[1]);
      else if (item[0] === 'ended') {
        stream.push(['resumed']);
        lease.listener?.ended(item[1]);
      }
    }
  }

  #grant(offer: Received<WorkerOffered>): void {
    const { from, nonce } = offer;
    const known = [...this.#leases.values()].find(
      (lease) => lease.nonce === nonce && lease.stream.peer === from,
    );
    const lease = known ?? new Lease(offer, ++this.#lastEpoch, this.#node);
    const { epoch } = lease;
    this.#leases.set(epoch, lease);
    const { leaseMs } = this.#settings;
    // The epoch derives from the run number, which a majority has already stored.
    this.#effects.push(sendEarly<WorkerLeased>(from, { type: 'workerLeased', nonce, epoch, leaseMs }));
  }

  /** A worker has one lease at a time, so its earlier leases need not expire first. */
  #noteAccepted(lease: Lease): void {
    for (const other of this.#leases.values())
      if (other.stream.peer === lease.stream.peer && other.epoch < lease.epoch) this.#end(other);
    lease.isAccepted = true;
    this.#listener!.joined(lease);
  }

  #end(lease: Lease): void {
    this.#leases.delete(lease.epoch);
    this.#effects.push(endOfLease(lease.stream.peer, lease.epoch));
    if (lease.isAccepted) this.#listener!.left(lease);
  }
}
