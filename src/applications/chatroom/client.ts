import { anyText, checkOption, having, required, whole } from '../../../actors/support/options.ts';
import type { Client } from '../../client/client.ts';
import { CLIENT } from '../../client/client-options.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { ClosedError } from '../../errors.ts';
import { type ChatEntry, type ChatPage, chatOperation, chatQuery, chatroom } from './application.ts';

/** One member's view of a replicated chat room, in which all members see the same message log. */
export interface Chatroom extends AsyncDisposable {
  /**
   * Sends a message, and resolves with its slot once it is committed. There is no timeout: without a
   * majority, the call waits until one is available. A member's messages are appended exactly once, in call
   * order. A message can have up to 64 KiB.
   */
  send(text: string): Promise<number>;
  /** Leaves the next `count` slots of the log empty, and resolves with the first of them. */
  skip(count?: number): Promise<number>;
  /** Returns the member's local copy of the log, in slot order. The copy is updated in the background. */
  log(): readonly ChatEntry[];
  /** The number of slots in the local copy, including empty slots. */
  readonly length: number;
  /** Resolves when the local copy has at least `length` slots. */
  caughtUp(length: number): Promise<void>;
  /** Returns the length of the log according to the most up-to-date node that responds. */
  latestLength(): Promise<number>;
  /**
   * Stops updating the local copy, and resolves pending `caughtUp` calls. The client stays open. A room from
   * {@link openChatroom} always has this method.
   */
  close?(): Promise<void>;
}

/**
 * Joins the chat room of a cluster that runs the `chatroom` application. The name of the `sender` can have up to 512 bytes.
 *
 * @example
 * ```ts
 * await using cluster = await createCluster({ protocol: 'paxos', nodes: 3, application: chatroom });
 * await using room = openChatroom(cluster, await cluster.client(), 'anna');
 * const slot = await room.send('hello');
 * await room.caughtUp(slot + 1);
 * console.log(room.log()); // [{ slot: 0, sender: 'anna', text: 'hello' }]
 * ```
 */
export function openChatroom(cluster: Cluster, client: Client, sender: string): Required<Chatroom> {
  checkOption(CLUSTER, cluster, 'cluster');
  checkOption(CLIENT, client, 'client');
  checkOption(required(anyText), sender, 'sender');
  return new Member(cluster, client, sender);
}

const CLUSTER = required(having('a cluster from `createCluster`', 'whenUp', 'onNodeAdded'));

class Member implements Chatroom {
  readonly #cluster: Cluster;
  readonly #client: Client;
  readonly #sender: string;
  readonly #entries: ChatEntry[] = [];
  #length = 0;
  #closed = false;
  readonly #stopListening: () => void;
  /** The error that stopped updates: the client or cluster was closed, or the cluster runs no chat room. */
  #failure: unknown;
  #waiters: {
    readonly length: number;
    readonly resolve: () => void;
    readonly reject: (reason: unknown) => void;
  }[] = [];

  constructor(cluster: Cluster, client: Client, sender: string) {
    this.#cluster = cluster;
    this.#client = client;
    this.#sender = sender;
    // Follow every node, so that the local copy keeps growing as long as any node is up.
    for (const node of cluster.nodes) void this.#follow(node);
    this.#stopListening = cluster.onNodeAdded((node) => void this.#follow(node));
  }

  get length(): number {
    return this.#length;
  }

  async send(text: string): Promise<number> {
    return this.#client.execute(chatroom, chatOperation.send(this.#sender, text), {
      timeoutMs: Number.POSITIVE_INFINITY,
    });
  }

  async skip(count = 1): Promise<number> {
    return this.#client.execute(chatroom, chatOperation.skip(count), { timeoutMs: Number.POSITIVE_INFINITY });
  }

  log(): readonly ChatEntry[] {
    return this.#entries;
  }

  async caughtUp(length: number): Promise<void> {
    checkOption(required(whole(0)), length, 'length');
    if (this.#length >= length) return;
    this.#assertFollowing('waiting for messages');
    await new Promise<void>((resolve, reject) => this.#waiters.push({ length, resolve, reject }));
  }

  async latestLength(): Promise<number> {
    this.#assertFollowing('reading the length of the log');
    const pages = await Promise.all(
      this.#cluster.nodes
        .filter((node) => this.#cluster.isUp(node))
        .map((node) =>
          // A node that is still catching up does not respond, but it has nothing that the other nodes lack.
          this.#client
            .query(chatroom, chatQuery.log(this.#length, 1), { consistency: 'stale', node, timeoutMs: 250 })
            .then(
              ({ length }) => length,
              () => 0,
            ),
        ),
    );
    return Math.max(this.#length, ...pages);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#stopListening();
    for (const { resolve } of this.#waiters.splice(0)) resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Follows one node until the node is removed or the room or client is closed. */
  async #follow(node: number): Promise<void> {
    try {
      await this.#pollUpdates(node);
      if (this.#client.isClosed) throw new ClosedError('following a chat room');
    } catch (error) {
      if (!this.#closed) this.#fail(error);
    }
  }

  #assertFollowing(what: string): void {
    if (this.#closed) throw new ClosedError(what);
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Stops updating the local copy, and rejects all waiters. */
  #fail(reason: unknown): void {
    this.#failure ??= reason;
    this.#stopListening();
    for (const { reject } of this.#waiters.splice(0)) reject(reason);
  }

  async #pollUpdates(node: number): Promise<void> {
    for (let version = 0; !this.#closed;) {
      if (!(await this.#cluster.whenUp(node))) return;
      const update = await this.#client.follow(chatroom, chatQuery.log(this.#length), version, node);
      if (update === undefined) continue;
      this.#appendPage(update.answer);
      // If more pages remain, keep the version so that the next request returns without waiting for an
      // update.
      version = update.answer.next < update.answer.length ? version : update.version;
    }
  }

  #appendPage({ entries, next }: ChatPage): void {
    for (const entry of entries) if (entry.slot >= this.#length) this.#entries.push(entry);
    this.#length = Math.max(this.#length, next);
    const due = this.#waiters.filter(({ length }) => length <= this.#length);
    this.#waiters = this.#waiters.filter(({ length }) => length > this.#length);
    for (const { resolve } of due) resolve();
  }
}
