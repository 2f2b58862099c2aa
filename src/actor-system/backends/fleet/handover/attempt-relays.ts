import { type Address, addressOf } from '../../../../../actors/core/address.ts';
import type { Clock } from '../../../../../actors/core/world.ts';
import { packFrame, unpackFrame } from '../../../../../actors/encoding/codec.ts';
import type { WorkerChannel } from '../../../../../actors/hosts/hosted/worker-channels.ts';
import {
  type AttemptVerdict,
  holderOf,
} from '../../../../../machines/actor-system/messages/attempts/remote-attempts.ts';
import { SHARD } from '../../../../../machines/actor-system/messages/client-messages.ts';
import { FEATURES } from '../../../../../machines/actor-system/messages/features.ts';
import type { View } from '../database.ts';
import { levelOf } from '../leases/plan.ts';
import { HOLDERS } from '../link-messages.ts';
import type { ShardRun } from '../shard-run.ts';
import { AttemptRelay, postTask } from './attempt-relay.ts';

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
}

interface Entry extends Pick<ShardRun, 'shard' | 'channel'> {
  readonly relay: AttemptRelay;
}

/** The attempts that a member still runs for the shards that it has handed over. */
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
    const { member, leaseMs, clock, sendToShard, warn, wake, release } = this.#options;
    const node = `${HOLDERS}${member}`;
    const to = addressOf(String(shard), SHARD);
    for (const [thread, worker] of channel.workers.entries()) {
      const numbers = detached.get(thread);
      if (numbers === undefined) {
        // A blocked executor may still detach attempts, which no commit records any more.
        postTask({ worker, run }, { kind: 'abandon', isClosing: false });
        continue;
      }
      const from = addressOf(node, holderOf(run, thread), String(shard));
      const relay = new AttemptRelay({
        ...{ worker, run, numbers, leaseMs, clock, warn, wake },
        send: (message) => sendToShard(shard, node, packFrame([{ to, from, message }])),
      });
      this.#entries.set(from, { shard, channel, relay });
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
    for (const { to, message } of unpackFrame(frame)) {
      const entry = this.#entries.get(to);
      const verdict = message as AttemptVerdict;
      entry?.relay.receive(verdict);
      if (entry !== undefined && verdict.wanted.length === 0) this.#delete(to, entry);
    }
  }

  /** Confirms the attempts to the owners of their shards. */
  noteView({ members, shards }: View): void {
    for (const [address, entry] of this.#entries) {
      const { owner: id, run } = shards[entry.shard]!;
      const owner = members.find((member) => member.id === id);
      if (owner === undefined || levelOf(owner) >= FEATURES.remoteAttempts) {
        entry.relay.confirm(owner && run);
      } else {
        // An earlier release repeats the attempts, and never responds.
        entry.relay.abandon(false);
        this.#delete(address, entry);
      }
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

  #delete(address: Address, { channel }: Entry): void {
    this.#entries.delete(address);
    if (![...this.#entries.values()].some((other) => other.channel === channel))
      this.#options.release(channel);
  }
}
