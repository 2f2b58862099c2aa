import { type Address, addressOf, nodeOf, roleOf } from '../../../../../actors/core/address.ts';
import type { Clock } from '../../../../../actors/core/world.ts';
import { packFrame, unpackFrame } from '../../../../../actors/encoding/codec.ts';
import type { WorkerChannel } from '../../../../../actors/hosts/hosted/worker-channels.ts';
import type { LoanOffer } from '../../../messages/attempts/loans.ts';
import { LOAN_NUMBER } from '../../../messages/attempts/loans.ts';
import type { AttemptStatus } from '../../../messages/attempts/remote-attempts.ts';
import {
  ATTEMPT_OUTPUTS,
  type AttemptVerdict,
  holderOf,
  runOfHolder,
} from '../../../messages/attempts/remote-attempts.ts';
import { SHARD } from '../../../messages/client-messages.ts';
import type { View } from '../database.ts';
import { holderAddressOf } from '../link-messages.ts';
import type { ShardRun } from '../shard-run.ts';
import { AttemptRelay } from './attempt-relay.ts';
import { type HolderLink, linkAfterMove } from './holder-link.ts';

/** Calls share the exchange, so only small statuses are sent while this much is in transit. */
const TRANSIT_BYTES = { max: 1024 * 1024, small: 16 * 1024 };

interface AttemptRelaysOptions {
  readonly member: string;
  readonly leaseMs: number;
  readonly clock: Clock;
  readonly sendToShard: (shard: number, from: string, frame: Uint8Array) => void;
  readonly warn: (warning: Error) => void;
  /** Requests a call of {@link AttemptRelays.advance}. */
  readonly wake: () => void;
  /** Called when the executors run no attempt of a run any longer. */
  readonly release: (channel: WorkerChannel) => void;
  /** Returns undefined if the member takes no further job. */
  readonly borrow: (offer: LoanOffer) => HolderLink | undefined;
}

interface Entry {
  readonly shard: number;
  readonly link: HolderLink;
  /** The numbers of the attempts. */
  readonly numbers: readonly number[];
  readonly relay: AttemptRelay;
}

/** The attempts that a member still runs for the shards that it has handed over, and those that it has borrowed. */
export class AttemptRelays {
  readonly #options: AttemptRelaysOptions;
  readonly #entries = new Map<Address, Entry>();

  constructor(options: AttemptRelaysOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  has(shard: number): boolean {
    return [...this.#entries.values()].some((entry) => entry.shard === shard);
  }

  /** Takes over the channel of a run that has stopped, and whose last commit has recorded its attempts. */
  add({ shard, run, channel, detached }: ShardRun): void {
    const { member, warn, release } = this.#options;
    let open = detached.size;
    const close = (): void => {
      open -= 1;
      if (open === 0) release(channel);
    };
    for (const [thread, worker] of channel.workers.entries()) {
      const link = linkAfterMove({ worker, run, warn, close });
      const numbers = detached.get(thread);
      if (numbers === undefined) {
        // A blocked executor may still detach attempts, which no commit records any more.
        link.post({ kind: 'abandon', isClosing: false });
        continue;
      }
      this.#open(holderAddressOf(member, holderOf(run, thread), shard), { shard, link, numbers });
      link.post({ kind: 'verdict', wanted: numbers, interrupted: [], isReceipt: true });
    }
    if (detached.size === 0) release(channel);
  }

  /** Sends the outputs for which there is room. The relays take turns. */
  advance(): void {
    if (this.isEmpty) return;
    const entries = [...this.#entries];
    let bytes = entries.reduce((sum, [, { relay }]) => sum + relay.bytesInTransit, 0);
    for (const [address, entry] of entries) {
      const sent = entry.relay.sendOutputs(
        bytes < TRANSIT_BYTES.max ? Number.POSITIVE_INFINITY : TRANSIT_BYTES.small,
      );
      if (sent > 0 && this.#entries.delete(address)) this.#entries.set(address, entry);
      bytes += sent;
    }
  }

  /** Handles a frame from a shard. */
  receive(frame: Uint8Array): void {
    this.#options.wake();
    for (const { to, from, message } of unpackFrame(frame)) {
      if (message.type === 'loanOffer') {
        this.#borrow(to, Number(nodeOf(from)), message as LoanOffer);
        continue;
      }
      const entry = this.#entries.get(to);
      const verdict = message as AttemptVerdict;
      entry?.relay.receive(verdict);
      if (entry !== undefined && verdict.wanted.length === 0) this.#delete(to, entry);
    }
  }

  /** Confirms the attempts to the owners of their shards. */
  noteView({ members, shards }: View): void {
    for (const entry of this.#entries.values()) {
      const { owner: id, run } = shards[entry.shard]!;
      const owner = members.find((member) => member.id === id);
      entry.relay.confirm(owner && run);
    }
  }

  /** See {@link AttemptRelay.abandon}. */
  abandon(isClosing: boolean): void {
    for (const { relay } of this.#entries.values()) relay.abandon(isClosing);
  }

  /** See {@link AttemptRelay.giveUp}. */
  giveUp(): void {
    for (const { relay } of this.#entries.values()) relay.giveUp();
  }

  /** See {@link AttemptRelay.discard}. */
  discard(): void {
    for (const { relay } of this.#entries.values()) relay.discard();
  }

  /** Responds to an offer with a first status, which lists the attempt if the member accepts it. */
  #borrow(address: Address, shard: number, offer: LoanOffer): void {
    const link = this.#options.borrow(offer);
    if (link === undefined) {
      const outputs = ATTEMPT_OUTPUTS.encode([]);
      this.#send(address, shard, { type: 'attemptStatus', sequence: 0, message: 0, running: [], outputs });
      return;
    }
    const relay = this.#open(address, { shard, link, numbers: [LOAN_NUMBER] });
    relay.confirm(runOfHolder(roleOf(address)));
  }

  #open(address: Address, entry: Omit<Entry, 'relay'>): AttemptRelay {
    const { leaseMs, clock, warn, wake } = this.#options;
    const { shard, link, numbers } = entry;
    const send = (status: AttemptStatus): void => this.#send(address, shard, status);
    const relay = new AttemptRelay({ link, numbers, leaseMs, clock, warn, wake, send });
    this.#entries.set(address, { ...entry, relay });
    return relay;
  }

  #send(from: Address, shard: number, message: AttemptStatus): void {
    const to = addressOf(String(shard), SHARD);
    this.#options.sendToShard(shard, nodeOf(from), packFrame([{ to, from, message }]));
  }

  #delete(address: Address, { link }: Entry): void {
    this.#entries.delete(address);
    link.close();
  }
}
