import type { Duplex } from 'node:stream';
import { ARRIVAL_REPORT_MS } from '../../core/timeouts.ts';
import type { Cancel, Clock } from '../../core/world.ts';
import { FRAME_BYTES_MAX, LINK_BYTES_MAX } from '../../encoding/codec.ts';
import { microtask } from '../../platform/real-timers.ts';
import { BadFrameError } from '../../support/errors.ts';

/*
 * Framing on a byte stream: a four-byte big-endian length, followed by the frame. An empty frame is a
 * heartbeat.
 */
const HEADER_BYTES = 4;
const HEARTBEAT = new Uint8Array(HEADER_BYTES);

/** A heartbeat is sent when nothing else has been sent for this long. */
const HEARTBEAT_MS = 1000;
/** A peer that has been silent for this long is considered dead, even if the connection is still open. */
const SILENT_MS = 4000;

/** Reassembles frames from the chunks of a stream. */
export class FrameReader {
  /** The maximum frame size. It is lower until the sender has been identified. */
  frameBytesMax: number;
  readonly #onFrame: (frame: Uint8Array<ArrayBuffer>) => void;
  readonly #header = Buffer.alloc(HEADER_BYTES);
  #headerBytes = 0;
  #frame: Uint8Array<ArrayBuffer> | undefined;
  #frameBytes = 0;

  constructor(frameBytesMax: number, onFrame: (frame: Uint8Array<ArrayBuffer>) => void) {
    this.frameBytesMax = frameBytesMax;
    this.#onFrame = onFrame;
  }

  /** Whether only a part of the current frame has arrived. */
  get isInFrame(): boolean {
    return this.#frame !== undefined;
  }

  /**
   * Consumes a chunk of the stream. @throws BadFrameError if a frame is too large, after which the reader
   * must not be used.
   */
  read(chunk: Uint8Array): void {
    let position = 0;
    while (position < chunk.length) {
      const frame = this.#frame;
      if (frame === undefined) {
        position += this.#readHeader(chunk, position);
        continue;
      }
      const end = Math.min(chunk.length, position + frame.length - this.#frameBytes);
      frame.set(chunk.subarray(position, end), this.#frameBytes);
      this.#frameBytes += end - position;
      position = end;
      if (this.#frameBytes < frame.length) return;
      this.#frame = undefined;
      this.#onFrame(frame);
    }
  }

  /** Returns the number of bytes consumed. */
  #readHeader(chunk: Uint8Array, start: number): number {
    const end = Math.min(chunk.length, start + HEADER_BYTES - this.#headerBytes);
    this.#header.set(chunk.subarray(start, end), this.#headerBytes);
    this.#headerBytes += end - start;
    if (this.#headerBytes === HEADER_BYTES) {
      this.#headerBytes = 0;
      const length = this.#header.readUInt32BE(0);
      if (length > this.frameBytesMax)
        throw new BadFrameError(`a frame of ${length} bytes exceeds the limit of ${this.frameBytesMax}`);
      if (length > 0) {
        this.#frame = new Uint8Array(length);
        this.#frameBytes = 0;
      }
    }
    return end - start;
  }
}

/** Receives the events of a connection. */
export interface FrameSocketHandlers {
  frame(frame: Uint8Array<ArrayBuffer>): void;
  /** Called repeatedly while the bytes of a frame are arriving slowly. */
  arriving?(): void;
  /** Called once when the connection closes. `reason` is undefined if either side closed it normally. */
  closed(reason: Error | undefined): void;
}

/**
 * Sends and receives frames over a socket. It never waits for a slow peer: when the send buffer is full,
 * frames are dropped, as on the links between threads. The connection is closed if the peer is silent for
 * several seconds.
 */
export class FrameSocket {
  readonly #socket: Duplex;
  readonly #clock: Clock;
  readonly #reader: FrameReader;
  #sentMs: number;
  #receivedMs: number;
  #cancelCheck: Cancel = () => {};
  #reason: Error | undefined;
  #isCorked = false;
  #isTrusted = false;
  /** When the stream was last between two frames, or its progress was last reported. */
  #reportedMs = 0;

  constructor(socket: Duplex, clock: Clock, frameBytesMax: number, handlers: FrameSocketHandlers) {
    this.#socket = socket;
    this.#clock = clock;
    this.#sentMs = clock.now();
    this.#receivedMs = this.#sentMs;
    this.#reader = new FrameReader(frameBytesMax, (frame) => {
      if (!socket.destroyed) handlers.frame(frame);
    });
    socket.on('data', (chunk: Buffer) => this.#read(chunk, handlers));
    socket.on('error', (error) => {
      this.#reason ??= error;
    });
    socket.on('close', () => {
      this.#cancelCheck();
      handlers.closed(this.#reason);
    });
    this.#checkLater();
  }

  /**
   * Marks the peer as identified, and raises the frame size limit to that between threads. Until then, the limit of the
   * handshake applies instead of the limit on silence.
   */
  trust(): void {
    this.#isTrusted = true;
    this.#reader.frameBytesMax = FRAME_BYTES_MAX;
  }

  /**
   * Sends a frame. Returns false if it was dropped because the send buffer is full. On a closed connection it
   * is dropped silently.
   */
  send(frame: Uint8Array): boolean {
    const socket = this.#socket;
    const waiting = socket.writableLength;
    if (!socket.writable) return true;
    if (waiting > 0 && waiting + frame.length > LINK_BYTES_MAX) return false;
    this.#cork();
    const header = new Uint8Array(HEADER_BYTES);
    new DataView(header.buffer).setUint32(0, frame.length);
    socket.write(header);
    socket.write(frame);
    this.#sentMs = this.#clock.now();
    return true;
  }

  /** Closes the connection after the buffered frames have been sent. */
  end(): void {
    this.#socket.end();
    // The peer may never close its side.
    this.#clock.after(HEARTBEAT_MS, () => this.#socket.destroy());
  }

  /** Closes the connection immediately. */
  destroy(reason?: Error): void {
    this.#reason ??= reason;
    this.#socket.destroy();
  }

  /** Hands buffered frames to the operating system, so that they are sent even if this thread exits now. */
  flush(): void {
    if (!this.#isCorked) return;
    this.#isCorked = false;
    this.#socket.uncork();
  }

  /** Coalesces the frames that are sent synchronously into one write. */
  #cork(): void {
    if (this.#isCorked) return;
    this.#isCorked = true;
    this.#socket.cork();
    microtask(() => this.flush());
  }

  #read(chunk: Buffer, handlers: FrameSocketHandlers): void {
    const nowMs = this.#clock.now();
    this.#receivedMs = nowMs;
    if (!this.#reader.isInFrame) this.#reportedMs = nowMs;
    try {
      this.#reader.read(chunk);
    } catch (error) {
      this.destroy(error as Error);
      return;
    }
    if (!this.#reader.isInFrame || nowMs - this.#reportedMs < ARRIVAL_REPORT_MS) return;
    this.#reportedMs = nowMs;
    if (this.#isTrusted) handlers.arriving?.();
  }

  #checkLater(): void {
    const dueMs = this.#clock.now() + HEARTBEAT_MS;
    this.#cancelCheck = this.#clock.after(HEARTBEAT_MS, () => {
      const nowMs = this.#clock.now();
      // The timer is late because the thread was busy or the process was paused, so data may be waiting
      // unread.
      if (nowMs - dueMs > HEARTBEAT_MS) this.#receivedMs = nowMs;
      if (this.#isTrusted && nowMs - this.#receivedMs > SILENT_MS) {
        this.destroy(new Error(`nothing was received for ${SILENT_MS} ms`));
        return;
      }
      if (nowMs - this.#sentMs >= HEARTBEAT_MS && this.#socket.writable) this.#socket.write(HEARTBEAT);
      this.#checkLater();
    });
  }
}
