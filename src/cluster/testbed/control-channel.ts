import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { deserialize, serialize } from 'node:v8';
import type { Cancel, Clock } from '../../../actors/core/world.ts';

const HEARTBEAT_MS = 1000;
/** A side gives up when it has received nothing for this long. */
export const SILENCE_MS_MAX = 15_000;

/** The two directions differ, because a terminal between the sides would echo its input. */
const PREFIXES = {
  master: { sent: 'synod>', received: 'synod<' },
  watchdog: { sent: 'synod<', received: 'synod>' },
} as const;

export interface ChannelHandlers<Incoming> {
  receive(message: Incoming): void;
  /** Called with a line that is no message, such as a login banner. */
  text(line: string): void;
  /** Called once, if the other side is silent or unreadable. `problem` completes a sentence about that side. */
  broken(problem: string): void;
}

/**
 * Carries messages between a master and a watchdog over standard input and output. Each is a line with a prefix and
 * Base64, so that other output of a login does no harm. A line with only the prefix is a heartbeat.
 */
export class ControlChannel<Incoming, Outgoing> {
  readonly #prefixes: { readonly sent: string; readonly received: string };
  readonly #output: Writable;
  readonly #handlers: ChannelHandlers<Incoming>;
  /** Counted in heartbeats, so that a pause of this process is not taken for the silence of the other. */
  #silentMs = 0;
  #cancelHeartbeat: Cancel | undefined;
  #isClosed = false;

  constructor(
    side: keyof typeof PREFIXES,
    input: Readable,
    output: Writable,
    handlers: ChannelHandlers<Incoming>,
  ) {
    this.#prefixes = PREFIXES[side];
    this.#output = output;
    this.#handlers = handlers;
    // If the other side is gone, the owner learns that from the end of the input.
    output.on('error', () => {});
    // A long message may take many heartbeats to arrive.
    input.on('data', () => {
      this.#silentMs = 0;
    });
    createInterface({ input })
      .on('line', (line) => this.#read(line))
      .on('error', ({ message }) => this.#break(`cannot be read (${message})`));
  }

  /** Returns false if the caller should wait for the output to drain before it sends much more. */
  send(message: Outgoing): boolean {
    return this.#write(serialize(message).toString('base64'));
  }

  /** Starts to send heartbeats, and to expect them. */
  keepAlive(clock: Clock): void {
    this.#cancelHeartbeat = clock.after(HEARTBEAT_MS, () => {
      this.#silentMs += HEARTBEAT_MS;
      if (this.#silentMs >= SILENCE_MS_MAX)
        return this.#break(`has been silent for ${SILENCE_MS_MAX / 1000} s`);
      this.keepAlive(clock);
      this.#write('');
    });
  }

  /** Stops the heartbeats, and ignores further input. */
  close(): void {
    this.#isClosed = true;
    this.#cancelHeartbeat?.();
  }

  #write(payload: string): boolean {
    // The first line break ends any other output that lacks one.
    return !this.#output.writable || this.#output.write(`\n${this.#prefixes.sent}${payload}\n`);
  }

  #read(line: string): void {
    const { sent, received } = this.#prefixes;
    if (this.#isClosed || line === '' || line === received || line.startsWith(sent)) return;
    if (line.startsWith(received)) this.#decode(line.slice(received.length));
    else this.#handlers.text(line);
  }

  #decode(payload: string): void {
    let message: Incoming;
    try {
      message = deserialize(Buffer.from(payload, 'base64'));
    } catch {
      this.#break('has sent an unreadable message, perhaps from a newer version of Node.js');
      return;
    }
    this.#handlers.receive(message);
  }

  #break(problem: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#handlers.broken(problem);
  }
}
