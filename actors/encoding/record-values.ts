import { BadOptionError } from '../support/errors.ts';
import { pack, unpack } from './codec.ts';
import { checkNoCollections } from './collections.ts';

/**
 * Encodes plain data as the value of a journal record, in the same format as messages (MessagePack).
 * @throws BadOptionError if the value cannot be encoded, or contains a `Set` or a `Map`.
 */
export function encode(value: unknown): Uint8Array {
  checkNoCollections('record', value);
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
