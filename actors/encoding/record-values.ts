import { channel } from 'node:diagnostics_channel';
import { BadOptionError } from '../support/errors.ts';
import { pack, unpack } from './codec.ts';

/** Publishes each value while the caller's code is on the stack, so that a simulation can locate data that is not plain. */
export const ENCODED = channel('synod:encode');

/**
 * Encodes plain data as the value of a journal record, in the same format as messages (MessagePack).
 * @throws BadOptionError if the value cannot be encoded.
 */
export function encode(value: unknown): Uint8Array {
  if (ENCODED.hasSubscribers) ENCODED.publish(value);
  try {
    return pack(value);
  } catch {
    throw new BadOptionError('value', value, 'plain data without cycles');
  }
}

/**
 * Decodes the result of {@link encode}.
 * @throws BadOptionError if the bytes are not such a result.
 */
export function decode<Value = unknown>(bytes: Uint8Array): Value {
  try {
    return unpack(bytes) as Value;
  } catch {
    throw new BadOptionError('bytes', bytes, 'the result of encode');
  }
}
