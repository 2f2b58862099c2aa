import type { Codec } from './codecs.ts';

class Encoded {
  readonly name: string;
  readonly data: unknown;

  constructor(name: string, data: unknown) {
    this.name = name;
    this.data = data;
  }
}

/** Stands in for the user's codecs, which must not run on a node's thread. An encoded value is packed again unchanged. */
export class OpaqueCodecs extends Map<string, Codec> {
  override get(name: string): Codec {
    return this.getOrInsertComputed(name, () => ({
      test: (value) => value instanceof Encoded && value.name === name,
      encode: (value) => (value as Encoded).data,
      decode: (data) => new Encoded(name, data),
    }));
  }
}
