import { pause } from '../../../actors/core/world.ts';
import type { JournalKey } from '../../../actors/storage/journal.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import type { Gateway } from '../../client/gateway.ts';
import { Requests } from '../../client/requests.ts';
import type { ThreadPage } from '../../cluster/backup/backup-file.ts';
import { throwIfAborted } from '../../cluster/backup/progress.ts';
import type { CallScope } from '../../cluster/call-scope.ts';
import { GivenUpError, TimeoutError } from '../../errors.ts';
import { isConsistent } from '../backup/cut.ts';
import type { CallLimits } from '../client/call-limits.ts';
import {
  BACKUP_STEP,
  type BackupRequest,
  type BackupResponse,
  type BackupResults,
  type BackupStep,
  PAUSE_MS_MAX,
} from '../messages/backup-messages.ts';

const WHAT = 'the backup';
const RETRY_MS = 100;
const TRANSFERS_MAX = 5;

export interface ShardsLink {
  readonly gateway: Gateway;
  readonly calls: CallScope;
}

/** A thread has restarted or does not respond, so the attempt must be repeated. */
class InterruptedError extends Error {}

/**
 * Passes the pages of a consistent cut of all threads to `consume`. If a thread restarts meanwhile, the pages
 * throw, and `consume` is called again with a new cut.
 */
export async function readShards<Result>(
  link: ShardsLink,
  limits: CallLimits,
  consume: (pages: AsyncIterable<ThreadPage>) => Promise<Result>,
): Promise<Result> {
  const { clock, nodes, outages } = link.gateway;
  let deadlineMs = clock.now() + limits.timeoutMs;
  for (let transfers = 0; transfers < TRANSFERS_MAX; await pause(clock, RETRY_MS)) {
    using attempt = new Attempt(link, limits);
    try {
      const snapshots = await attempt.cut(deadlineMs);
      if (snapshots !== undefined) return await consume(attempt.pages(snapshots));
    } catch (error) {
      if (!(error instanceof InterruptedError)) throw error;
      transfers += 1;
      deadlineMs = clock.now() + limits.timeoutMs;
    }
    if (clock.now() < deadlineMs) continue;
    const advice = 'no file was written. Check in `status()` that all threads are up';
    throw outages.explain(new TimeoutError(WHAT, limits.timeoutMs, advice), limits.timeoutMs, nodes);
  }
  throw new GivenUpError(
    WHAT,
    `a thread restarted or stopped responding during each of ${TRANSFERS_MAX} attempts`,
    'No file was written. Check `status()`',
  );
}

/** One attempt to read all threads. Disposing of it ends its pauses and frees its snapshots. */
class Attempt implements Disposable {
  readonly #link: ShardsLink;
  readonly #limits: CallLimits;
  readonly #ticket: string;
  readonly #requests: Requests<BackupResponse>;
  readonly #abort = (): void => this.#requests.close();

  constructor(link: ShardsLink, limits: CallLimits) {
    const { gateway } = link;
    this.#link = link;
    this.#limits = limits;
    this.#ticket = `backup-${gateway.random.integer(0, 2 ** 31 - 1)}`;
    this.#requests = new Requests(gateway, this.#ticket);
    gateway.join(this.#ticket, this.#requests);
    limits.signal?.addEventListener('abort', this.#abort);
  }

  /** Takes a snapshot on each thread. Returns undefined unless the snapshots form a consistent cut. */
  async cut(deadlineMs: number): Promise<string[] | undefined> {
    const { gateway } = this.#link;
    this.#assertWanted();
    if (!gateway.nodes.every((node) => gateway.isUp(node))) return undefined;
    const askAll = <Kind extends 'pause' | 'snapshot'>(kind: Kind, waitMs: number) =>
      Promise.all(gateway.nodes.map((node) => this.#ask<Kind>(node, { kind } as never, waitMs)));
    const leftMs = (): number => Math.max(0, deadlineMs - gateway.clock.now());
    try {
      if ((await askAll('pause', Math.min(PAUSE_MS_MAX, leftMs()))).includes(false)) throw inMemoryError();
      const snapshots = await askAll('snapshot', leftMs());
      for (const node of gateway.nodes) void this.#send(node, { kind: 'resume' }, PAUSE_MS_MAX);
      // A restart or a timeout may have ended the pause of a thread too early.
      if (!isConsistent(snapshots.map(({ exchanges }) => exchanges))) return undefined;
      return snapshots.map(({ snapshot }) => snapshot);
    } catch (error) {
      if (error instanceof InterruptedError) return undefined;
      throw error;
    }
  }

  /** Reads the threads in turns, so that no snapshot expires while another is being read. */
  async *pages(snapshots: readonly string[]): AsyncGenerator<ThreadPage> {
    const cursors = new Map<number, JournalKey | undefined>(
      snapshots.map((_, thread) => [thread, undefined]),
    );
    while (cursors.size > 0)
      for (const [thread, from] of cursors) {
        const node = this.#link.gateway.nodes[thread]!;
        const page = await this.#ask(
          node,
          { kind: 'read', snapshot: snapshots[thread]!, from },
          this.#limits.timeoutMs,
        );
        if (page === undefined) throw new InterruptedError();
        yield { thread, records: page.records };
        if (page.next === undefined) cursors.delete(thread);
        else cursors.set(thread, page.next);
      }
  }

  [Symbol.dispose](): void {
    const { gateway, calls } = this.#link;
    this.#limits.signal?.removeEventListener('abort', this.#abort);
    this.#requests.close();
    const releases = calls.isClosed
      ? []
      : gateway.nodes.map((node) => this.#send(node, { kind: 'release' }, PAUSE_MS_MAX));
    void Promise.all(releases).then(() => gateway.leave(this.#ticket));
  }

  async #ask<Kind extends BackupStep['kind']>(
    node: string,
    step: BackupStep & { readonly kind: Kind },
    waitMs: number,
  ): Promise<BackupResults[Kind]> {
    this.#assertWanted();
    const response = await this.#send(node, step, waitMs);
    this.#assertWanted();
    if (response === undefined) throw new InterruptedError();
    return response.result as BackupResults[Kind];
  }

  #send(node: string, step: BackupStep, waitMs: number): Promise<BackupResponse | undefined> {
    const request = (id: number): BackupRequest => ({
      type: 'backupRequest',
      id,
      ticket: this.#ticket,
      step: BACKUP_STEP.encode(step),
    });
    return this.#requests.ask(node, request, 'backupResponse', waitMs);
  }

  #assertWanted(): void {
    this.#link.calls.assertOpen(WHAT);
    throwIfAborted(this.#limits.signal, 'backup');
  }
}

function inMemoryError(): SynodError {
  return new SynodError(
    'SYNOD_UNSUPPORTED',
    'an in-memory actor system cannot be backed up, because it stores no data; create the system with `dataDir`',
  );
}
