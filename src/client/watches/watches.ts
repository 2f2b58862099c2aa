import { addAbortListener } from 'node:events';
import type { Message } from '../../../actors/core/address.ts';
import type { Cancel } from '../../../actors/core/world.ts';
import type {
  FeedEntries,
  FeedEntry,
  FeedLost,
  WatchedRange,
  Write,
} from '../../../machines/replication/watches/messages.ts';
import { RangeIndex } from '../../../machines/replication/watches/range-index.ts';
import { ClosedError } from '../../errors.ts';
import { abortError } from '../call-group.ts';
import type { Gateway, GatewayUser } from '../gateway.ts';
import { FeedLink } from './feed-link.ts';
import type { Watch } from './watch-events.ts';
import { Watcher, type WatcherServices } from './watcher.ts';

/** The interval of the polls that keep the feeds alive, report their positions, and replace lost messages. */
const HEARTBEAT_MS = 1000;

/** The watches of one client, which share one feed on each node; see `machines/replication/watches/messages.ts`. */
export class Watches implements GatewayUser {
  readonly #name: string;
  readonly #gateway: Gateway;
  readonly #links = new Map<string, FeedLink>();
  readonly #watchers = new Map<number, Watcher>();
  readonly #indexes = new Map<string, RangeIndex<Watcher>>();
  /** The watchers that may not be {@link Watcher.isSettled}. */
  readonly #unsettled = new Set<Watcher>();
  #nextId = 1;
  #cancelHeartbeat: Cancel | undefined;
  /** Set from a time without any node until a feed turns out to have survived. Otherwise the data may have been restored. */
  #mayBeRestored = false;

  constructor(name: string, gateway: Gateway) {
    this.#name = name;
    this.#gateway = gateway;
  }

  async *watch(range: WatchedRange, read: WatcherServices['read'], signal: AbortSignal): Watch {
    const watcher = new Watcher(range);
    const id = this.#add(watcher);
    using _ = addAbortListener(signal, () => {
      watcher.fail(abortError(`a watch of ${range.application}`, signal, false));
      this.#remove(id);
    });
    try {
      yield* watcher.events({ read, hurry: () => this.#hurry(watcher) });
    } catch (error) {
      if (!(error instanceof ClosedError)) throw error;
    } finally {
      this.#remove(id);
    }
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  receive(message: Message, node: string): void {
    if (message.type !== 'feedEntries' && message.type !== 'feedLost') return;
    const response = message as FeedEntries | FeedLost;
    const link = this.#links.get(node);
    if (link?.name !== response.feed) return;
    if (response.type === 'feedEntries' && link.isOutdated(response)) return;
    const continues = response.type === 'feedEntries' && link.continues(response);
    if (this.#mayBeRestored && continues !== true) this.clusterRestored();
    else if (continues === false) this.#replace(link, 'differsIn' in response ? response.differsIn : []);
    else link.receive(response as FeedEntries, (entry) => this.#deliver(link, entry));
    this.#mayBeRestored = false;
    // A new feed may begin beyond a gap, which the others have to close in time.
    if (continues === undefined)
      for (const other of this.#links.values()) if (other.isWaiting) other.poll(true);
    this.#review();
  }

  tick(nowMs: number): boolean {
    this.#review();
    for (const link of this.#links.values()) {
      link.resendIfDue(nowMs);
      if (this.#unsettled.size > 0) link.hurry();
    }
    return this.#unsettled.size > 0 || this.#links.values().some(({ isWaiting }) => isWaiting);
  }

  nodeStarted(node: string): void {
    this.#links.get(node)?.poll(true);
    this.#linkNodes();
  }

  nodeEnded(): void {
    if (this.#links.size === 0 || this.#gateway.nodes.some((node) => this.#gateway.isUp(node))) return;
    this.#mayBeRestored = true;
    // A late response from before the outage proves nothing.
    for (const link of this.#links.values()) link.outdatePolls();
  }

  /** The positions of a restored cluster say nothing about those from before. */
  clusterRestored(): void {
    this.#mayBeRestored = false;
    for (const link of this.#links.values()) this.#unlink(link);
    for (const watcher of this.#watchers.values()) watcher.skip();
    this.#linkNodes();
  }

  close(): void {
    for (const [id, watcher] of this.#watchers) {
      watcher.fail(new ClosedError('a watch'));
      this.#remove(id);
    }
  }

  #add(watcher: Watcher): number {
    const id = this.#nextId++;
    this.#watchers.set(id, watcher);
    this.#indexes.getOrInsertComputed(watcher.application, () => new RangeIndex()).add(watcher);
    this.#unsettled.add(watcher);
    for (const link of this.#links.values()) beginWatch(link, id, watcher);
    if (this.#cancelHeartbeat === undefined) this.#beat();
    return id;
  }

  #remove(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return;
    this.#watchers.delete(id);
    this.#indexes.get(watcher.application)!.delete(watcher);
    this.#unsettled.delete(watcher);
    for (const link of this.#links.values()) {
      if (this.#watchers.size > 0) link.edit({ watch: id });
      else this.#unlink(link);
    }
    if (this.#watchers.size > 0) return;
    this.#cancelHeartbeat?.();
    this.#cancelHeartbeat = undefined;
    this.#mayBeRestored = false;
  }

  #beat(): void {
    for (const link of this.#links.values()) {
      if (!this.#gateway.nodes.includes(link.node)) this.#unlink(link);
      else if (this.#gateway.isUp(link.node)) link.hurry();
      // A node that is down acknowledges no edits.
      else if (link.isOverloaded) this.#unlink(link);
    }
    this.#linkNodes();
    this.#cancelHeartbeat = this.#gateway.clock.after(HEARTBEAT_MS, () => this.#beat());
  }

  #linkNodes(): void {
    if (this.#watchers.size === 0) return;
    for (const node of this.#gateway.nodes) {
      if (this.#links.has(node) || !this.#gateway.isUp(node)) continue;
      const link = new FeedLink(this.#gateway, this.#name, node);
      this.#links.set(node, link);
      for (const [id, watcher] of this.#watchers) beginWatch(link, id, watcher);
    }
  }

  #unlink(link: FeedLink): void {
    this.#links.delete(link.node);
    link.end();
    for (const watcher of this.#watchers.values()) {
      watcher.merge.removeFeed(link);
      this.#unsettled.add(watcher);
    }
  }

  #replace(link: FeedLink, differsIn: readonly string[]): void {
    const misled = [...this.#watchers.values()].filter(
      ({ application, merge }) => differsIn.includes(application) && merge.hasFeed(link),
    );
    this.#unlink(link);
    for (const watcher of misled) watcher.skip();
    this.#linkNodes();
  }

  #deliver(link: FeedLink, entry: FeedEntry): void {
    if ('watch' in entry) {
      const watcher = this.#watchers.get(entry.watch);
      watcher?.merge.addFeed(link, entry.position);
      if (watcher !== undefined) this.#unsettled.add(watcher);
      return;
    }
    const index = this.#indexes.get(entry.application);
    const matches = new Map<Watcher, Write[]>();
    for (const write of entry.writes)
      for (const watcher of index?.matching(write[0]) ?? []) matches.getOrInsert(watcher, []).push(write);
    for (const [watcher, writes] of matches) watcher.merge.add(link, entry.position, writes);
  }

  #hurry(watcher: Watcher): void {
    watcher.merge.advance();
    if (watcher.isSettled) return;
    this.#unsettled.add(watcher);
    for (const link of this.#links.values()) link.hurry();
  }

  #review(): void {
    const nowMs = this.#gateway.clock.now();
    for (const watcher of this.#unsettled) {
      watcher.review(nowMs);
      if (watcher.isSettled) this.#unsettled.delete(watcher);
    }
  }
}

function beginWatch(link: FeedLink, watch: number, { application, key, isPrefix }: WatchedRange): void {
  link.edit({ watch, range: { application, key, isPrefix } });
}
