import { pause } from '../../../../../actors/core/world.ts';
import { realClock } from '../../../../../actors/platform/real-time.ts';
import { ClosedError, GivenUpError, TimeoutError } from '../../../../errors.ts';
import type { CallLimits } from '../../../client/call-limits.ts';
import { bytesOf, type Operation } from '../../../messages/operations.ts';
import type { ProcessDescription } from '../../../system/processes.ts';
import { PostgresError } from '../errors.ts';
import type { PostgresSettings } from '../options.ts';
import { type Connection, hadNoEffect } from './connection.ts';
import { connectionFor } from './connections.ts';
import { isTransient } from './explain.ts';
import { quoted } from './schema.ts';
import { ownInboxWriter } from './transactions.ts';

/** Calls share a statement until it has this size. */
const SHARED_BYTES_MAX = 1024 * 1024;
const ENQUEUE = 'the request to enqueue jobs';
const UNKNOWN = 'the jobs may be stored, all or none of them. Repeat the call only with the same ids';
const NOT_STORED = 'no job was stored, so you can repeat the call';
/** The pause before a statement is repeated. */
const REPEAT_MS = 200;
/** Counting a large inbox takes a while, but the writes wait meanwhile. */
const READ_EXTRA_MS = 2000;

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
  /** The calls that have not ended, oldest first, and those of them that the running statement has. */
  readonly #waiting = new Set<Write>();
  readonly #sent = new Set<Write>();
  /** Why the waiting calls could not be written so far. */
  #outage: PostgresError | undefined;
  #isWriting = false;
  #isClosed = false;
  #idle: Promise<unknown> = Promise.resolve();
  #counting: Promise<ReadonlyMap<number, number>> | undefined;

  constructor(settings: PostgresSettings) {
    this.#connection = connectionFor(settings, 'calls');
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
        // Later calls must not wait behind a statement that may never get a response.
        if (this.#sent.delete(write) && this.#sent.size === 0) this.#connection.abort();
        cancelTimeout();
        signal?.removeEventListener('abort', abort);
        if (error === undefined) resolve();
        else reject(error);
      };
      const write = { operations, keyName, settle };
      const abort = (): void =>
        settle(new GivenUpError(ENQUEUE, 'its signal was aborted', `If it was already sent, ${UNKNOWN}`));
      const cancelTimeout = realClock.after(timeoutMs, () => settle(this.#timeoutOf(write, timeoutMs)));
      if (signal?.aborted) return abort();
      signal?.addEventListener('abort', abort);
      this.#waiting.add(write);
      if (!this.#isWriting) void this.#writeAll();
    });
  }

  /** Resolves with the number of rows of each shard that has any. */
  count(): Promise<ReadonlyMap<number, number>> {
    this.#counting ??= this.#whenIdle(async () => {
      this.#counting = undefined;
      const rows = await this.#read<{ shard: number; count: number }>(
        `SELECT shard, count(*)::float8 AS count FROM ${this.#schema}.inbox GROUP BY shard`,
      );
      return new Map(rows.map(({ shard, count }) => [shard, count]));
    });
    return this.#counting;
  }

  /** Resolves with what the processes have stored about themselves. An older schema has fewer columns. */
  async processes(): Promise<Pick<ProcessDescription, 'id' | 'host' | 'pid' | 'version'>[]> {
    const rows = await this.#whenIdle(() =>
      this.#read<{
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
    this.#isClosed = true;
    return this.#connection.close();
  }

  #whenIdle<Result>(run: () => Promise<Result>): Promise<Result> {
    const result = this.#idle.then(run);
    this.#idle = result.catch(() => {});
    return result;
  }

  async #read<Row>(text: string): Promise<Row[]> {
    await this.#connection.probe();
    return this.#connection.query(text, undefined, READ_EXTRA_MS);
  }

  #timeoutOf(write: Write, timeoutMs: number): Error {
    if (this.#sent.has(write)) return new TimeoutError(ENQUEUE, timeoutMs, UNKNOWN);
    return new TimeoutError(
      ENQUEUE,
      timeoutMs,
      this.#outage ? `${NOT_STORED}. ${this.#outage.message}` : NOT_STORED,
    );
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    while (this.#waiting.size > 0 && !this.#isClosed) {
      await this.#whenIdle(() => this.#writeOldest());
      if (this.#outage !== undefined) await pause(realClock, REPEAT_MS);
    }
    for (const { settle } of this.#waiting) settle(new ClosedError(ENQUEUE));
    this.#outage = undefined;
    this.#isWriting = false;
  }

  /** Runs one statement. Its calls stay in the queue if they can safely be repeated. */
  async #writeOldest(): Promise<void> {
    let writes: Write[] | undefined;
    try {
      await this.#connection.probe();
      writes = this.#takeOldest();
      const all = writes.flatMap(({ operations }) => operations);
      if (writes.length > 0) await this.#write(all, writes.at(-1)!.keyName);
      this.#end(writes, undefined);
    } catch (error) {
      if (!(error instanceof PostgresError)) this.#end(writes, error);
      else if (writes !== undefined && !hadNoEffect(error)) this.#end(writes, unknownResultError(error));
      else if (isTransient(error)) this.#outage = error;
      else this.#end(writes, error);
    }
    this.#sent.clear();
  }

  #takeOldest(): Write[] {
    let bytes = 0;
    for (const write of this.#waiting) {
      if (bytes > SHARED_BYTES_MAX) break;
      for (const operation of write.operations) bytes += bytesOf(operation);
      this.#sent.add(write);
    }
    return [...this.#sent];
  }

  /** Ends the calls of a statement, or all calls if the error has come before any statement. */
  #end(writes: readonly Write[] | undefined, error: unknown): void {
    this.#outage = undefined;
    for (const { settle } of writes ?? this.#waiting) settle(error);
  }
}

function unknownResultError({ code, message }: PostgresError): PostgresError {
  return new PostgresError(code as `SYNOD_${string}`, `${ENQUEUE} got no result; ${UNKNOWN}. ${message}`);
}
