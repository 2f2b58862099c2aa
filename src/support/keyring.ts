import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto';
import { BadOptionError, SynodError } from '../../actors/support/errors.ts';
import { isObject } from '../../actors/support/realms.ts';

/*
 * An encrypted value, which is a stored format:
 *
 *   c1 c1 c1 | length of the key's name | name | salt (16 bytes) | counter (4 bytes) | ciphertext | tag (16 bytes)
 *
 * No plain record starts with these three bytes. The cipher is AES-256-GCM. Its key is derived from the named key and
 * the salt with HKDF-SHA-256, and its nonce is the counter. Each keyring draws its own salts, so no nonce repeats under
 * one subkey, however many values the named key encrypts.
 */
const MAGIC = [0xc1, 0xc1, 0xc1];
const CIPHER = 'aes-256-gcm';
const BYTES = { key: 32, salt: 16, counter: 4, nonce: 12, tag: 16 };

/** A subkey is replaced after this much, counting each value with its overhead. That is far below the limits of GCM. */
const SUBKEY_BYTES_MAX = 2 ** 32;
const CACHED_SUBKEYS_MAX = 4096;

/** Shorter than a key in base64, so that a key which was given as a name never reaches a message. */
const NAME = /^[\w.-]{1,32}$/;

/**
 * The keys with which a system on PostgreSQL encrypts its data.
 *
 * Each process derives subkeys with HKDF-SHA-256 and a random salt, and replaces a subkey after 4 GiB, so one key can
 * encrypt any amount of data. An encrypted value grows by 40 bytes plus the length of the key's name, and cannot be
 * compressed. An altered row of the inbox becomes a dead letter.
 */
export interface EncryptionOptions {
  /**
   * By name: 32 random bytes in base64, as from `openssl rand -base64 32`.
   *
   * A name has up to 32 letters, digits, dots, hyphens and underscores. With a missing or wrong key, opening the system
   * fails with `SYNOD_ENCRYPTION_KEY`.
   */
  readonly keys: Readonly<Record<string, string | undefined>>;
  /**
   * The name of the key that encrypts new data. Without it, the keys only decrypt.
   *
   * Only a process that runs actors, a restore or `synod postgres reencrypt` can switch a schema to a new
   * key. Until that switch, a client from `connectActorSystem` writes with the old key, even if it names the
   * new key here. If the schema is not encrypted yet, Synod rejects a client that names a current key.
   *
   * A killed process can block the next stage of a rotation until its lease expires. A process that stalls for longer than
   * its lease can miss the rotation, and must then be restarted with the new option.
   */
  readonly current?: string | undefined;
}

/** A key is missing or wrong, or encrypted data has been altered. */
export class EncryptionError extends SynodError {}

interface Subkey {
  readonly header: Buffer;
  readonly key: KeyObject;
  counter: number;
  bytes: number;
}

/**
 * Validates encryption options, and returns a copy. No message includes a value that could be a key.
 * @throws BadOptionError if they are invalid.
 */
export function checkedEncryption(options: unknown, path: string): EncryptionOptions | undefined {
  if (options === undefined) return undefined;
  const invalid = (name: string, expected: string): BadOptionError =>
    new BadOptionError(name, undefined, '', `${name}: expected ${expected}`);
  const { keys, current, ...others } = Object(options) as EncryptionOptions;
  if (
    !isObject(keys) ||
    Array.isArray(keys) ||
    Object.keys(keys).length === 0 ||
    Object.keys(others).length > 0
  )
    throw invalid(path, "only `keys` and `current`, as in { keys: { k1: BASE64 }, current: 'k1' }");
  for (const [name, key] of Object.entries(keys)) {
    if (!NAME.test(name))
      throw invalid(`${path}.keys`, 'names of 1 to 32 letters, digits, dots, hyphens and underscores');
    if (typeof key === 'string' && /^[\w+/-]{43}=?$/.test(key.trim())) continue;
    const hint = key ? 'Create one with: openssl rand -base64 32' : 'Is its environment variable set?';
    throw invalid(`${path}.keys.${name}`, `${BYTES.key} bytes in base64. ${hint}`);
  }
  if (current !== undefined && !(typeof current === 'string' && Object.hasOwn(keys, current)))
    throw invalid(`${path}.current`, `the name of one of the keys: ${Object.keys(keys).join(', ')}`);
  return { keys: { ...keys }, current };
}

/** Returns the bytes with which every value starts that a key has encrypted. */
export function prefixOf(name: string): Buffer {
  return Buffer.concat([Buffer.of(...MAGIC, name.length), Buffer.from(name)]);
}

/** Encrypts values, and binds each to a context: a string with one byte per character that says where it belongs. */
export class Keyring {
  #current: string | undefined;
  readonly #keys: ReadonlyMap<string, Buffer>;
  /** By salt and name. */
  readonly #subkeys = new Map<string, KeyObject>();
  readonly #nonce = Buffer.alloc(BYTES.nonce);
  #encrypting: Subkey | undefined;

  constructor({ keys, current }: EncryptionOptions = { keys: {} }) {
    this.#current = current;
    this.#keys = new Map(Object.entries(keys).map(([name, key]) => [name, Buffer.from(key!, 'base64')]));
  }

  get current(): string | undefined {
    return this.#current;
  }

  set current(name: string | undefined) {
    if (name !== this.#current) this.#encrypting = undefined;
    this.#current = name;
  }

  /** By name, a string that differs for different keys, and reveals nothing about them. */
  get verifiers(): Record<string, string> {
    const verifierOf = (key: Buffer): string =>
      Buffer.from(hkdfSync('sha256', key, '', 'synod verifier', BYTES.salt)).toString('hex');
    return Object.fromEntries(Array.from(this.#keys, ([name, key]) => [name, verifierOf(key)]));
  }

  /** Returns the value itself if no key is current. */
  encrypt(value: Uint8Array, context: string): Uint8Array {
    if (this.current === undefined) return value;
    if ((this.#encrypting?.bytes ?? SUBKEY_BYTES_MAX) >= SUBKEY_BYTES_MAX) {
      const salt = randomBytes(BYTES.salt);
      const header = Buffer.concat([prefixOf(this.current), salt]);
      this.#encrypting = { header, key: this.#derive(this.current, salt), counter: 0, bytes: 0 };
    }
    const subkey = this.#encrypting!;
    this.#nonce.writeUInt32BE(subkey.counter++);
    const cipher = createCipheriv(CIPHER, subkey.key, this.#nonce).setAAD(Buffer.from(context, 'latin1'));
    const counter = this.#nonce.subarray(0, BYTES.counter);
    const encrypted = Buffer.concat([
      subkey.header,
      counter,
      cipher.update(value),
      cipher.final(),
      cipher.getAuthTag(),
    ]);
    subkey.bytes += encrypted.byteLength;
    return encrypted;
  }

  /**
   * @param what Names the value in an error.
   * @throws EncryptionError if its key is missing, if it was altered or has another context, or if it must not be plain.
   */
  decrypt(value: Uint8Array, context: string, mayBePlain: boolean, what: () => string): Uint8Array {
    const corrupt = (problem: string): EncryptionError =>
      new EncryptionError('SYNOD_DECRYPTION_FAILED', `${what()} ${problem}`);
    if (!MAGIC.every((byte, index) => value[index] === byte)) {
      if (mayBePlain) return value;
      throw corrupt(
        'is not encrypted, although encryption is on. A process without the key has written it, or it was altered. Send a lost operation again, or restore other data from a backup',
      );
    }
    const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
    const saltAt = MAGIC.length + 1 + (bytes[MAGIC.length] ?? 0);
    const name = bytes.toString('latin1', MAGIC.length + 1, saltAt);
    if (!this.#keys.has(name) && NAME.test(name))
      throw new EncryptionError(
        'SYNOD_ENCRYPTION_KEY',
        `${what()} needs the key "${name}". Add it to \`encryption.keys\`, or to SYNOD_ENCRYPTION for a command`,
      );
    try {
      const counterAt = saltAt + BYTES.salt;
      bytes.copy(this.#nonce, 0, counterAt, counterAt + BYTES.counter);
      const key = this.#subkeyOf(name, bytes.subarray(saltAt, counterAt));
      const decipher = createDecipheriv(CIPHER, key, this.#nonce, { authTagLength: BYTES.tag });
      decipher.setAAD(Buffer.from(context, 'latin1')).setAuthTag(bytes.subarray(-BYTES.tag));
      const plain = decipher.update(bytes.subarray(counterAt + BYTES.counter, -BYTES.tag));
      decipher.final();
      return plain;
    } catch {
      throw corrupt(
        `cannot be decrypted: the key ${JSON.stringify(name)} is wrong, or the data was altered or moved. Correct the key, or restore the data from a backup`,
      );
    }
  }

  #subkeyOf(name: string, salt: Buffer): KeyObject {
    const id = salt.toString('latin1') + name;
    if (this.#subkeys.size === CACHED_SUBKEYS_MAX) this.#subkeys.clear();
    if (!this.#subkeys.has(id)) this.#subkeys.set(id, this.#derive(name, salt));
    return this.#subkeys.get(id)!;
  }

  #derive(name: string, salt: Buffer): KeyObject {
    return createSecretKey(
      Buffer.from(hkdfSync('sha256', this.#keys.get(name)!, salt, 'synod subkey', BYTES.key)),
    );
  }
}
