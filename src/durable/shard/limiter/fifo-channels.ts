import { addressOf } from '../../../../actors/core/address.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import { put, readValue, TABLES } from '../../data/records.ts';
import { SHARD } from '../../messages/client-messages.ts';
import type { FifoNote, FifoNotes } from '../../messages/limiter-messages.ts';
import { DELAY_WARNING_MS, type ProtocolOptions, RESEND_MS, throttle } from './protocol.ts';

/** Each message repeats the unacknowledged notes. This window keeps it small when a shard has a large backlog. */
const NOTES_PER_MESSAGE_MAX = 500;
const BACKLOG_PERIODS = 12;
const SILENT_PERIODS = DELAY_WARNING_MS / RESEND_MS;
/** Fewer notes are acknowledged only by the next message, or in the next period. Their sender repeats them until then. */
const UNACKNOWLEDGED_MAX = 16;

interface Channel {
  readonly node: string;
  /** The epoch of the other shard, or 0 until it has responded. */
  readonly epoch: number;
  readonly unacknowledged: Queue<FifoNote>;
  acknowledged: number;
  /** The number of notes that were sent, and are not taken for lost. */
  sent: number;
  /** The number of periods of `RESEND_MS` for which the other shard has owed a response. */
  silence: number;
  received: number;
  /** The value of `received` in the last message. */
  confirmed: number;
}

interface ChannelListener {
  /** Called for each new run of another shard. All earlier notes from and to that shard are void. */
  connected(node: string): void;
  received(node: string, note: FifoNote): void;
  /** Called after each `DELAY_WARNING_MS` in which a run of another shard has not responded. */
  silent(node: string): void;
  /** Returns whether any request may depend on another shard. */
  isBusy(): boolean;
}

/**
 * Delivers notes between the runs of two shards exactly once and in order. A channel is silent once its notes are
 * acknowledged, however long its waiters wait, because a shard that has had channels reconnects when it restarts.
 *
 * Each run has a higher epoch, which invalidates the messages of earlier runs. The epoch is stored on first use, so a
 * system without limits stores nothing.
 */
export class FifoChannels {
  /** Whether an earlier run of this shard may have had channels. An in-memory shard cannot know. */
  readonly mayHaveRestarted: boolean;
  readonly #options: ProtocolOptions;
  readonly #listener: ChannelListener;
  readonly #channels = new Map<string, Channel>();
  /** The channels that must send a message, even if they have no new notes. */
  readonly #due = new Set<Channel>();
  readonly #epoch: number;
  readonly #scheduleResend: () => void;
  #hasChanged = false;

  constructor(options: ProtocolOptions, listener: ChannelListener) {
    const { origin, journal, clock } = options;
    this.#options = options;
    this.#listener = listener;
    const previous = readValue<number>(journal.get([TABLES.quotaEpoch]));
    this.mayHaveRestarted = origin !== 0 || previous !== undefined;
    // The time keeps the epoch increasing if the database goes back to an earlier state.
    this.#epoch = origin || Math.max((previous ?? 0) + 1, Math.floor(clock.timeMs()));
    this.#scheduleResend = throttle(clock, RESEND_MS, () => this.#resend());
    if (previous !== undefined) this.connectAll();
  }

  get peers(): Iterable<string> {
    return this.#channels.keys();
  }

  connectAll(): void {
    for (const node of this.#options.nodes) if (node !== this.#options.node) this.#channelTo(node);
  }

  /** Drops the note if the channel is not connected yet. */
  push(node: string, note: FifoNote): void {
    const channel = this.#channelTo(node);
    if (channel.epoch !== 0) channel.unacknowledged.push(note);
    this.#hasChanged = true;
  }

  receive(node: string, { epoch, peerEpoch, offset, received, notes }: FifoNotes): void {
    let channel = this.#channelTo(node);
    if (epoch < channel.epoch) return;
    if (epoch > channel.epoch) {
      this.#due.delete(channel);
      channel = this.#open(node, epoch);
      this.#listener.connected(node);
    }
    this.#hasChanged = true;
    // A message with only known notes shows that their acknowledgement was lost.
    const isRepeated = notes.length > 0 && offset + notes.length <= channel.received;
    if (peerEpoch !== this.#epoch || isRepeated || notes.length >= UNACKNOWLEDGED_MAX) this.#due.add(channel);
    if (peerEpoch !== this.#epoch) return;
    if (channel.acknowledged < received) channel.silence = 0;
    for (; channel.acknowledged < received; channel.acknowledged++) channel.unacknowledged.shift();
    // A message starts with the first unacknowledged note, so it never leaves a gap.
    for (const note of notes.slice(channel.received - offset)) {
      channel.received += 1;
      this.#listener.received(node, note);
    }
  }

  /**
   * Sends the notes and acknowledgements of this turn.
   * @param isBulk Makes new notes wait while enough earlier ones are in flight to be acknowledged together, so that few are repeated.
   */
  flush(isBulk: boolean): void {
    if (!this.#hasChanged) return;
    this.#hasChanged = false;
    for (const channel of this.#channels.values()) {
      const { node, epoch: peerEpoch, unacknowledged, acknowledged: offset, received } = channel;
      const count = Math.min(unacknowledged.length, NOTES_PER_MESSAGE_MAX);
      const hasUnsent =
        offset + count > channel.sent && !(isBulk && channel.sent >= offset + UNACKNOWLEDGED_MAX);
      if (!this.#due.delete(channel) && !hasUnsent) continue;
      channel.confirmed = received;
      if (hasUnsent) channel.sent = offset + count;
      const notes = hasUnsent ? unacknowledged.slice(0, count) : [];
      const message: FifoNotes = {
        type: 'fifoNotes',
        epoch: this.#epoch,
        peerEpoch,
        offset,
        received,
        notes,
      };
      this.#options.transaction.send(addressOf(node, SHARD), message);
    }
    this.#scheduleResend();
  }

  #channelTo(node: string): Channel {
    if (this.#channels.size === 0) this.#options.persist(put([TABLES.quotaEpoch], this.#epoch));
    return this.#channels.get(node) ?? this.#open(node, 0);
  }

  #open(node: string, epoch: number): Channel {
    const counts = { acknowledged: 0, sent: 0, silence: 0, received: 0, confirmed: 0 };
    const channel: Channel = { node, epoch, unacknowledged: new Queue(), ...counts };
    this.#channels.set(node, channel);
    this.#due.add(channel);
    this.#hasChanged = true;
    return channel;
  }

  #resend(): void {
    // An in-memory shard that has restarted does not know that it must reconnect, so the others poll it.
    const mustPoll = this.#options.origin !== 0 && this.#listener.isBusy();
    for (const channel of this.#channels.values()) {
      const { length } = channel.unacknowledged;
      const owesAcknowledgement = channel.confirmed < channel.received;
      if (mustPoll || channel.epoch === 0 || owesAcknowledgement) this.#due.add(channel);
      channel.silence = length === 0 && channel.epoch !== 0 ? 0 : channel.silence + 1;
      this.#hasChanged ||= length > 0;
      // An acknowledgement may take a whole period.
      if (channel.silence < 2) continue;
      if (channel.silence % SILENT_PERIODS === 0) this.#listener.silent(channel.node);
      this.#due.add(channel);
      // Repeating a long backlog in each period would only slow down a shard that is working it off.
      if (length < NOTES_PER_MESSAGE_MAX || channel.silence % BACKLOG_PERIODS === 0)
        channel.sent = channel.acknowledged;
    }
    this.#hasChanged ||= this.#due.size > 0;
  }
}
