/** The type id of `bytea`. */
const BYTEA = 17;

/**
 * Encodes a `bytea[]` parameter in PostgreSQL's binary format. `pg` sends a buffer as it is, whereas it would write an
 * array as hexadecimal text.
 * @param items Bytes, or strings with one byte per character.
 */
export function byteaArray(items: readonly (Uint8Array | string)[]): Buffer {
  // The number of dimensions, whether there are nulls, the element type, and the length and first index.
  const header = [1, 0, BYTEA, items.length, 1];
  const buffer = Buffer.allocUnsafe(items.reduce((sum, { length }) => sum + 4 + length, 4 * header.length));
  let offset = 0;
  for (const field of header) offset = buffer.writeInt32BE(field, offset);
  for (const item of items) {
    offset = buffer.writeInt32BE(item.length, offset);
    if (typeof item === 'string') buffer.write(item, offset, 'latin1');
    else buffer.set(item, offset);
    offset += item.length;
  }
  return buffer;
}
