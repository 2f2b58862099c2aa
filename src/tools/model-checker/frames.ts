import type { Address, Envelope, Message } from '../../../actors/core/address.ts';
import { packFrame, unpackFrame } from '../../../actors/encoding/codec.ts';
import { Interned } from './interned.ts';

/** Interns frames, so that equal frames have the same number. */
export class Frames {
  readonly #frames = new Interned<Uint8Array>();
  readonly #envelopes: (readonly Envelope[])[] = [];
  readonly #types: string[] = [];

  numberOf(frame: Uint8Array): number {
    const key = Buffer.from(frame.buffer, frame.byteOffset, frame.byteLength).toString('latin1');
    return this.#frames.numberOf(key, () => frame);
  }

  /** Returns the number of the frame that contains only this message. */
  numberOfMessage(to: Address, from: Address, message: Message): number {
    return this.numberOf(packFrame([{ to, from, message }]));
  }

  bytesOf(number: number): Uint8Array {
    return this.#frames.at(number);
  }

  /** Returns the distinct types of the messages in a frame. */
  typesOf(number: number): string {
    this.#types[number] ??= [...new Set(this.envelopesOf(number).map(({ message }) => message.type))].join();
    return this.#types[number];
  }

  envelopesOf(number: number): readonly Envelope[] {
    this.#envelopes[number] ??= unpackFrame(this.bytesOf(number).slice());
    return this.#envelopes[number];
  }
}
