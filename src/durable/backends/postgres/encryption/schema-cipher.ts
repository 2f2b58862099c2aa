import { keyOf } from '../../../../../actors/encoding/key-bytes.ts';
import { type EncryptionOptions, Keyring } from '../../../../support/keyring.ts';
import type { InboxRow } from '../../fleet/database.ts';

/** Encrypts the three kinds of values that a schema holds, and binds each to its place. */
export class SchemaCipher {
  readonly keyring: Keyring;
  /** False once the schema has only encrypted data. */
  acceptsPlain = true;

  constructor(options: EncryptionOptions | undefined) {
    this.keyring = new Keyring(options);
  }

  /** @param key The encoded key, with one byte per character. */
  encryptRecord(shard: number, key: string, value: Uint8Array): Uint8Array {
    return this.keyring.encrypt(value, `record ${shard} ${key}`);
  }

  /** @throws EncryptionError */
  decryptRecord(shard: number, key: string, value: Uint8Array): Uint8Array {
    const what = (): string =>
      `the record ${JSON.stringify(keyOf(Buffer.from(key, 'latin1')))} of shard ${shard}`;
    return this.keyring.decrypt(value, `record ${shard} ${key}`, this.acceptsPlain, what);
  }

  encryptParcel(receiver: string, parcel: Uint8Array): Uint8Array {
    return this.keyring.encrypt(parcel, `parcel ${receiver}`);
  }

  /** Returns no parcel for one that cannot be decrypted. Its sender repeats the contents. */
  decryptParcel(receiver: string, parcel: Uint8Array): Uint8Array[] {
    try {
      return [this.keyring.decrypt(parcel, `parcel ${receiver}`, this.acceptsPlain, () => 'a parcel')];
    } catch {
      return [];
    }
  }

  /** An operation names its actor itself. Its row has no id until the server has written it. */
  encryptOperation(operation: Uint8Array): Uint8Array {
    return this.keyring.encrypt(operation, 'inbox');
  }

  /** A row that cannot be decrypted gets a `problem`, which makes it a dead letter. */
  decryptRow<Row extends InboxRow>(row: Row): Row {
    if (row.kind !== 'packed') return row;
    try {
      return {
        ...row,
        operation: this.keyring.decrypt(row.operation, 'inbox', this.acceptsPlain, () => 'the row'),
      };
    } catch (error) {
      return { ...row, problem: (error as Error).message };
    }
  }
}
