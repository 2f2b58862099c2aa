import type { Envelope, Message } from '../core/address.ts';
import { packFrames, unpackFrame } from '../encoding/codec.ts';
import { isForConnection } from './handshake.ts';

/** Converts between the messages of a wire version and those that the roles of this release use. */
export interface WireForm {
  /** Converts an outgoing message. */
  toWire(message: Message): Message;
  /** Converts an incoming message. */
  fromWire(message: Message): Message;
}

/** The wire versions that a release supports: its own, and that of the previous release. */
export interface Wire {
  min: number;
  max: number;
  /** Converters for the versions whose messages differ from this release's. */
  forms: Readonly<Record<number, WireForm>>;
}

/** Mutable, so that upgrade tests can change it before a node starts. */
export const WIRE: Wire = { min: 2, max: 2, forms: {} };

/** Returns the highest version that both sides support, or undefined if there is none. */
export function commonVersion({ min, max }: Pick<Wire, 'min' | 'max'>): number | undefined {
  const version = Math.min(max, WIRE.max);
  return version >= Math.max(min, WIRE.min) ? version : undefined;
}

/** Converts an outgoing frame for a peer that uses the given wire version. */
export function framesToWire(frame: Uint8Array, version: number): readonly Uint8Array[] {
  return translated(frame, WIRE.forms[version]?.toWire);
}

/** Converts a frame received from a peer that uses the given wire version. @throws BadFrameError. */
export function framesFromWire(
  frame: Uint8Array<ArrayBuffer>,
  version: number,
): readonly Uint8Array<ArrayBuffer>[] {
  return translated(frame, WIRE.forms[version]?.fromWire);
}

function translated<Frame extends Uint8Array>(
  frame: Frame,
  translate: ((message: Message) => Message) | undefined,
): readonly (Frame | Uint8Array<ArrayBuffer>)[] {
  if (translate === undefined || isForConnection(frame)) return [frame];
  const translateOne = (envelope: Envelope) => ({ ...envelope, message: translate(envelope.message) });
  return packFrames(unpackFrame(frame).map(translateOne));
}
