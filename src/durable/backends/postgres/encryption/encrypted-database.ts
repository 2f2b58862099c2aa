import { isSynodError, type SynodError } from '../../../../../actors/support/errors.ts';
import type {
  Database,
  Exchanged,
  ExchangeRequest,
  Loaded,
  Renewal,
  Respond,
  ShardCommit,
  ShardLoad,
  View,
} from '../../fleet/database.ts';
import type { SchemaCipher } from './schema-cipher.ts';

/** Encrypts all records and parcels that a member sends to its database, and decrypts what it receives. */
export class EncryptedDatabase implements Database {
  readonly #database: Database;
  readonly #cipher: SchemaCipher;

  constructor(database: Database, cipher: SchemaCipher) {
    this.#database = database;
    this.#cipher = cipher;
  }

  get isListening(): boolean {
    return this.#database.isListening;
  }

  renew(renewal: Renewal, respond: Respond<View>): void {
    this.#database.renew(renewal, (view) => {
      if (isSynodError(view)) return respond(view);
      this.#cipher.acceptsPlain = view.isEncrypted !== true;
      this.#cipher.keyring.current = view.keyName || this.#cipher.keyring.current;
      respond(view);
    });
  }

  commit(commits: readonly ShardCommit[], respond: Respond<readonly number[]>): void {
    const encrypted = commits.map((commit) => {
      const records = new Map<string, Uint8Array | undefined>();
      for (const [key, value] of commit.records)
        records.set(key, value && this.#cipher.encryptRecord(commit.shard, key, value));
      return { ...commit, records };
    });
    this.#database.commit(encrypted, respond);
  }

  load(loads: readonly ShardLoad[], respond: Respond<readonly Loaded[]>): void {
    this.#database.load(loads, (results) =>
      respond(
        isSynodError(results)
          ? results
          : results.map((loaded, index) => this.#decrypt(loads[index]!.shard, loaded)),
      ),
    );
  }

  exchange(request: ExchangeRequest, respond: Respond<Exchanged>): void {
    const cipher = this.#cipher;
    const parcels = new Map(
      Array.from(request.parcels, ([to, parcel]) => [to, cipher.encryptParcel(to, parcel)]),
    );
    const decrypted = ({ parcels, hasMore, inboxes }: Exchanged): Exchanged => ({
      parcels: parcels.flatMap((parcel) => cipher.decryptParcel(request.member, parcel)),
      hasMore,
      inboxes: inboxes.map((page) => ({ ...page, rows: page.rows.map((row) => cipher.decryptRow(row)) })),
    });
    this.#database.exchange({ ...request, parcels }, (result) =>
      respond(isSynodError(result) ? result : decrypted(result)),
    );
  }

  abortCommit(): void {
    this.#database.abortCommit();
  }

  probe(member: string, respond: Respond<null>): void {
    this.#database.probe(member, respond);
  }

  listen(member: string, wake: () => void): void {
    this.#database.listen(member, wake);
  }

  close(): void {
    this.#database.close();
  }

  #decrypt(shard: number, loaded: Loaded): Loaded {
    if (loaded === undefined || isSynodError(loaded)) return loaded;
    try {
      return loaded.map((records) =>
        records.map(({ key, value }) => ({ key, value: this.#cipher.decryptRecord(shard, key, value) })),
      );
    } catch (error) {
      return error as SynodError;
    }
  }
}
