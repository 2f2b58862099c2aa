import { realClock } from '../../../../../actors/platform/real-time.ts';
import { bytesOf, type Operation } from '../../../../../machines/actor-system/messages/operations.ts';
import { GivenUpError, TimeoutError } from '../../../../errors.ts';
import type { CallLimits } from '../../../client/call-limits.ts';
import type { ProcessDescription } from '../../../system/processes.ts';
import type { PostgresSettings } from '../options.ts';
import type { Connection } from './connection.ts';
import { connectionFor } from './open-schema.ts';
import { quoted } from './schema.ts';
import { ownInboxWriter } from './transactions.ts';

/** Calls share a statement until it has this size. */
const SHARED_BYTES_MAX = 1024 * 1024;
const ENQUEUE = 'the request to enqueue jobs';
const UNKNOWN = 'all or none of the jobs may still be started. Repeat the call only with the same ids';

interface Write {
  readonly operations: readonly Operation[];
  readonly keyName: string | undefined;
  settle(error?: unknown): void;
}

/** A client's own statements, mainly for the inbox. They work whether or not any process runs the shards. It connects on first use. */
export class InboxConnection {
  readonly #connection: Connection;
  readonly #schema: string;
  readonly #write: ReturnType<typeof ownInboxWriter>;
  /** The calls that wait for the connection. */
  readonly #waiting = new Set<Write>();
  #idle: Promise<unknown> = Promise.resolve();
  #counting: Promise<ReadonlyMap<number, number>> | undefined;

  constructor(settings: PostgresSettings) {
    this.#connection = connectionFor(settings);
    this.#schema = quoted(settings.schema);
    this.#write = ownInboxWriter(this.#connection, settings);
  }

  write(
    operations: readonly Operation[],
    keyName: string | undefined,
    { timeoutMs, signal }: CallLimits,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (error?: unknown): void => {
        this.#waiting.delete(write);
        cancelTimeout();
        signal?.removeEventListener('abort', abort);
        if (error === undefined) resolve();
        else reject(error);
      };
      const write = { operations, keyName, settle };
      const abort = (): void =>
        settle(new GivenUpError(ENQUEUE, 'its signal was aborted', `If it was already sent, ${UNKNOWN}`));
      const cancelTimeout = realClock.after(timeoutMs, () =>
        settle(new TimeoutError(ENQUEUE, timeoutMs, UNKNOWN)),
      );
      if (signal?.aborted) return abort();
      signal?.addEventListener('abort', abort);
      this.#waiting.add(write);
      void this.#whenIdle(() => this.#writeWaiting());
    });
  }

  /** Resolves with the number of rows of each shard that has any. */
  count(): Promise<ReadonlyMap<number, number>> {
    this.#counting ??= this.#whenIdle(async () => {
      this.#counting = undefined;
      const rows = await this.#connection.query<{ shard: number; count: number }>(
        `SELECT shard, count(*)::float8 AS count FROM ${this.#schema}.inbox GROUP BY shard`,
      );
      return new Map(rows.map(({ shard, count }) => [shard, count]));
    });
    return this.#counting;
  }

  /** Resolves with what the processes have stored about themselves. Earlier releases have stored less. */
  async processes(): Promise<Pick<ProcessDescription, 'id' | 'host' | 'pid' | 'version'>[]> {
    const rows = await this.#whenIdle(() =>
      this.#connection.query<{
        id: string;
        host: string | null;
        pid: number | null;
        version?: string | null;
      }>(`SELECT * FROM ${this.#schema}.processes`),
    );
    return rows.map(({ id, host, pid, version }) => ({
      id,
      host: host ?? undefined,
      pid: pid ?? undefined,
      version: version ?? undefined,
    }));
  }

  close(): Promise<void> {
    return this.#connection.close();
  }

  #whenIdle<Result>(run: () => Promise<Result>): Promise<Result> {
    const result = this.#idle.then(run);
    this.#idle = result.catch(() => {});
    return result;
  }

  async #writeWaiting(): Promise<void> {
    const writes: Write[] = [];
    let bytes = 0;
    for (const write of this.#waiting) {
      if (bytes > SHARED_BYTES_MAX) break;
      for (const operation of write.operations) bytes += bytesOf(operation);
      this.#waiting.delete(write);
      writes.push(write);
    }
    if (writes.length === 0) return;
    const all = writes.flatMap(({ operations }) => operations);
    const error = await this.#write(all, writes.at(-1)!.keyName).catch((thrown: unknown) => thrown);
    for (const { settle } of writes) settle(error);
  }
}
