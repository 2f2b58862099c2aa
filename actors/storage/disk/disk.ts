import { once } from 'node:events';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { ProcessHold } from '../../platform/process-hold.ts';
import { StillCheckingError, unpackError } from '../../platform/thread-errors.ts';
import { type Deferred, deferred } from '../../platform/worker-threads.ts';
import type { Incarnations } from '../lmdb/incarnation.ts';
import { diskErrorOf } from './disk-errors.ts';
import type { DiskReply, DiskRequest } from './disk-messages.ts';
import type { DiskThreadTask } from './disk-thread.ts';
import { DiskThreadLease } from './disk-thread-pool.ts';
import { createFlushTimes } from './flush-times.ts';

/** The result of closing a node's files. */
export interface ClosedFolder {
  /** Whether all writes succeeded and the files are closed. */
  readonly isSound: boolean;
  /** An error that was not reported to the node, for example because the node had already stopped. */
  readonly error: Error | undefined;
}

/** A folder that a disk thread has opened for one incarnation of a node. */
export interface OpenedFolder {
  /** The port for the node's journal. Closing it flushes the posted writes and closes the files. */
  readonly port: MessagePort;
  /** Whether the folder held no records when it was opened. */
  readonly isEmpty: boolean;
  /** Resolves when the files are closed. */
  readonly closed: Promise<ClosedFolder>;
}

/** What the caller expects of the files in a folder that it opens. */
export interface KnownFiles {
  /** Whether to create the files if they are missing. */
  readonly mayCreate: boolean;
  /** The known incarnations of the node that owns the files. */
  readonly incarnations: Incarnations;
}

interface Request {
  readonly folder: string;
  readonly opened: Deferred<boolean>;
  readonly closed: Deferred<ClosedFolder>;
}

/** The host's handle to a disk thread. It keeps the process alive only while a call is pending. */
export class Disk {
  readonly flushTimes = createFlushTimes();
  readonly #thread: DiskThreadLease;
  readonly #control: MessagePort;
  readonly #running = new ProcessHold();
  readonly #warn: (warning: Error) => void;
  readonly #requests = new Map<number, Request>();
  /** Resolves when all files are closed or the thread has exited. */
  readonly #closed: Promise<unknown>;
  #closing: Promise<void> | undefined;
  #failure: unknown;
  /** Whether a folder has failed to open or to close. The thread may then hold its files until it exits. */
  #hasFolderFailed = false;
  #lastRequest = 0;

  /**
   * @param journalBytesMax the maximum size of each LMDB environment.
   * @param collectMs how long transactions are batched so that they share a flush.
   * @param warn receives progress reports when verifying files takes long.
   */
  constructor(journalBytesMax: number, collectMs = 0, warn: (warning: Error) => void = () => {}) {
    this.#warn = warn;
    const { port1, port2 } = new MessageChannel();
    this.#control = port1;
    this.#control.on('message', (reply: DiskReply) => this.#settle(reply));
    this.#control.unref();
    this.#closed = once(this.#control, 'close');
    const task: DiskThreadTask = {
      control: port2,
      journalBytesMax,
      collectMs,
      flushTimes: this.flushTimes,
    };
    this.#thread = new DiskThreadLease(task, (error) => this.#fail(error));
  }

  /**
   * Opens a node's folder for writing, after all writes of its previous incarnation are on disk.
   * @param owner describes the expected owner of the folder.
   * @throws CorruptJournalError if the journal is invalid, corrupt, or missing although it must exist.
   * @throws CorruptRecordError if a record fails its checksum.
   * @throws WrongFolderError if the folder belongs to another owner.
   * @throws OldCopyError if the files are older than the node's last incarnation.
   */
  async open(
    folder: string,
    owner: string,
    known: KnownFiles = { mayCreate: true, incarnations: {} },
  ): Promise<OpenedFolder> {
    if (this.#failure !== undefined) throw diskErrorOf(folder, this.#failure);
    const request = ++this.#lastRequest;
    const opened = deferred<boolean>();
    const closed = deferred<ClosedFolder>();
    this.#requests.set(request, { folder, opened, closed });
    const { port1, port2 } = new MessageChannel();
    this.#control.postMessage(
      { type: 'open', request, folder, owner, ...known, port: port2 } satisfies DiskRequest,
      [port2],
    );
    const release = this.#running.take();
    try {
      return { port: port1, isEmpty: await opened.promise, closed: closed.promise };
    } finally {
      release();
    }
  }

  /** Resolves after all writes are on disk, every file is closed and the thread is released. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const release = this.#running.take();
    this.#control.postMessage({ type: 'close' } satisfies DiskRequest);
    await this.#closed;
    // The port also closes when the thread dies, possibly before the cause is known. Its requests then remain.
    const isClean = this.#failure === undefined && !this.#hasFolderFailed && this.#requests.size === 0;
    await this.#thread.release(isClean);
    this.#failure ??= new Error('its thread has been released');
    release();
  }

  #settle(reply: DiskReply): void {
    const request = this.#requests.get(reply.request);
    if (reply.type === 'checking') {
      if (request !== undefined) this.#warn(new StillCheckingError(request.folder, reply.part));
      return;
    }
    if (reply.type === 'open') {
      request?.opened.resolve(reply.isEmpty);
      return;
    }
    this.#requests.delete(reply.request);
    if (reply.type === 'refused' || !reply.isSound) this.#hasFolderFailed = true;
    if (reply.type === 'refused') request?.opened.reject(unpackError(reply.error));
    else
      request?.closed.resolve({
        isSound: reply.isSound,
        error: reply.error && unpackError(reply.error),
      });
  }

  #fail(error: unknown): void {
    this.#failure = error;
    // A thread that failed to start never received the other port, so its exit does not close this one.
    this.#control.close();
    for (const { folder, opened, closed } of this.#requests.values()) {
      const reason = diskErrorOf(folder, error);
      opened.reject(reason);
      // A thread that has exited holds no open files. Its nodes learn only that it has exited, and not why.
      closed.resolve({ isSound: false, error: reason });
    }
    this.#requests.clear();
  }
}
