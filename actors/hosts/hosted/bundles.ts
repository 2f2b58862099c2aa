/*
 * A message between threads costs more than the work for a small frame, so the frames of several channels travel
 * together. In a bundle, each frame follows the number of its channel and its length.
 */

const HEADER = { bytes: 6, lengthOffset: 2 };
/** A larger bundle saves nothing, and a view of any of its frames would keep all of it in memory. */
const BYTES_MAX = 64 * 1024;

export interface ChannelFrame {
  readonly channel: number;
  readonly frame: Uint8Array;
}

/** Sends frames immediately, or together while it is corked. */
export class Bundler {
  readonly #send: (bundle: Uint8Array<ArrayBuffer>) => void;
  readonly #frames: ChannelFrame[] = [];
  #bytes = 0;
  #isCorked = false;

  constructor(send: (bundle: Uint8Array<ArrayBuffer>) => void) {
    this.#send = send;
  }

  cork(): void {
    this.#isCorked = true;
  }

  uncork(): void {
    this.#isCorked = false;
    this.#flush();
  }

  post(channel: number, frame: Uint8Array): void {
    this.#frames.push({ channel, frame });
    this.#bytes += HEADER.bytes + frame.byteLength;
    if (!this.#isCorked || this.#bytes >= BYTES_MAX) this.#flush();
  }

  #flush(): void {
    if (this.#bytes === 0) return;
    const bundle = new Uint8Array(this.#bytes);
    const view = new DataView(bundle.buffer);
    let offset = 0;
    for (const { channel, frame } of this.#frames.splice(0)) {
      view.setUint16(offset, channel);
      view.setUint32(offset + HEADER.lengthOffset, frame.byteLength);
      bundle.set(frame, offset + HEADER.bytes);
      offset += HEADER.bytes + frame.byteLength;
    }
    this.#bytes = 0;
    this.#send(bundle);
  }
}

export function framesIn(bundle: Uint8Array): ChannelFrame[] {
  const view = new DataView(bundle.buffer, bundle.byteOffset);
  const frames: ChannelFrame[] = [];
  for (let offset = 0; offset < bundle.byteLength;) {
    const start = offset + HEADER.bytes;
    const end = start + view.getUint32(offset + HEADER.lengthOffset);
    frames.push({ channel: view.getUint16(offset), frame: bundle.subarray(start, end) });
    offset = end;
  }
  return frames;
}
