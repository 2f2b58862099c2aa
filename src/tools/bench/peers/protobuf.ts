/* The part of the Protocol Buffers wire format that etcd's messages use: varints and length-delimited fields. */
const VARINT_FIELD = 0;
const BYTES_FIELD = 2;

/** The fields of a message by their numbers. A buffer can be a nested message. */
export type Fields = Readonly<Record<number, string | Buffer | number>>;

export function encode(fields: Fields): Buffer {
  const parts: Buffer[] = [];
  for (const [number, value] of Object.entries(fields)) {
    const tag = Number(number) << 3;
    if (typeof value === 'number') {
      parts.push(Buffer.of(...varint(tag | VARINT_FIELD), ...varint(value)));
    } else {
      const bytes = typeof value === 'string' ? Buffer.from(value) : value;
      parts.push(Buffer.of(...varint(tag | BYTES_FIELD), ...varint(bytes.byteLength)), bytes);
    }
  }
  return Buffer.concat(parts);
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) | 128, ...varint(Math.floor(value / 128))];
}

/** A decoded message. An absent field has its default value. */
export class Message {
  readonly #fields: (Buffer | number)[][] = [];

  constructor(bytes: Buffer) {
    let position = 0;
    const readVarint = (): number => {
      let value = 0;
      for (let scale = 1; ; scale *= 128) {
        const byte = bytes[position++] ?? 0;
        value += (byte & 127) * scale;
        if (byte < 128) return value;
      }
    };
    while (position < bytes.byteLength) {
      const tag = readVarint();
      const value = readVarint();
      this.#fields[tag >>> 3] ??= [];
      const values = this.#fields[tag >>> 3]!;
      if ((tag & 7) === BYTES_FIELD) {
        values.push(bytes.subarray(position, position + value));
        position += value;
      } else {
        values.push(value);
      }
    }
  }

  /** Returns an integer or a boolean. A 64-bit id loses precision, but always in the same way. */
  number(field: number): number {
    return Number(this.#fields[field]?.at(-1) ?? 0);
  }

  string(field: number): string {
    return String(this.#fields[field]?.at(-1) ?? '');
  }

  /** Returns the nested messages in a field, which may be repeated. */
  messages(field: number): Message[] {
    return (this.#fields[field] ?? []).map((bytes) => new Message(bytes as Buffer));
  }
}
