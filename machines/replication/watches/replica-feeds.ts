import type { Address } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import { sizeMark } from '../../shared/limits.ts';
import { unservedBy } from '../agreement/differing-calls.ts';
import { assertReplicaEvent, type ReplicaArguments, type ReplicaContext } from '../replica-context.ts';
import { bytesOfEntry, type Feed } from './change-feeds.ts';
import type { FeedEntries, FeedLost, PollFeed } from './messages.ts';

/** A replica drops a feed that has not been polled for this long. A client polls every second. */
export const FEED_IDLE_MS_MAX = 30_000;
/** A response has entries until they exceed this size. */
const RESPONSE_BYTES_MAX = 512 * 1024;

export const actions = {
  pollFeed({ context, event }: ReplicaArguments): Effect[] {
    assertReplicaEvent(event, 'pollFeed');
    const { feeds } = context.state;
    const { clock, readingMs } = context.readClock();
    let feed = feeds.find(event.from, event.feed);
    if (feed === undefined && event.epoch === undefined)
      feed = feeds.create(event.from, event.feed, clock, unservedBy(context).join());
    if (feed === undefined || (event.epoch ?? feed.epoch) !== feed.epoch)
      return [reportLost(context, event.from, event.feed)];
    if (event.poll <= feed.poll) return [];
    feed.poll = event.poll;
    feed.polledMs = readingMs;
    feed.awaits = event.isUrgent ? 'response' : 'entries';
    feeds.acknowledge(feed, event.received);
    if (event.asksAgain) feed.sent = feed.acknowledged;
    applyEdits(context, feed, event);
    feeds.due.add(feed);
    return answerFeeds(context);
  },

  endFeed({ context: { state }, event }: ReplicaArguments): void {
    assertReplicaEvent(event, 'endFeed');
    const feed = state.feeds.find(event.from, event.feed);
    if (feed !== undefined) state.feeds.delete(feed);
  },

  expireFeeds({ context }: Pick<ReplicaArguments, 'context'>): Effect[] {
    const { feeds } = context.state;
    if (feeds.isEmpty) return [];
    const { readingMs } = context.readClock();
    const unserved = unservedBy(context).join();
    for (const feed of feeds.all)
      if (readingMs - feed.polledMs > FEED_IDLE_MS_MAX || feed.unserved !== unserved) feeds.drop(feed);
    return answerFeeds(context);
  },
};

/** Responds to the polls that have something to receive. */
export function answerFeeds(context: ReplicaContext): Effect[] {
  const { feeds, agreement } = context.state;
  const effects: Effect[] = [];
  if (feeds.due.size > 0 && !agreement.isUndecided) {
    const unserved = unservedBy(context).join();
    for (const feed of feeds.due) {
      if (feed.unserved !== unserved) feeds.drop(feed);
      else if (feed.awaits === 'response' || (feed.awaits === 'entries' && feed.entries.length > 0))
        effects.push(respond(context, feed));
    }
    feeds.due.clear();
  }
  for (const { client, name } of feeds.lost.splice(0)) effects.push(reportLost(context, client, name));
  return effects;
}

/** A watch of an application that the replica does not serve never begins in this feed. */
function applyEdits(context: ReplicaContext, feed: Feed, { edited, edits }: PollFeed): void {
  const { state } = context;
  const unserved = unservedBy(context);
  for (const { watch, range } of edits.slice(feed.edited - edited)) {
    feed.edited += 1;
    if (range === undefined) state.feeds.endWatch(feed, watch);
    else if (state.known.has(range.application) && !unserved.includes(range.application))
      state.feeds.beginWatch(feed, watch, range, state.version(range.application));
  }
}

function reportLost({ node, state }: ReplicaContext, client: Address, feed: string): Effect {
  const differsIn = state.known.names.filter((name) => state.agreement.errorOf(node, name) !== undefined);
  return send<FeedLost>(client, { type: 'feedLost', feed, differsIn });
}

function respond({ state }: ReplicaContext, feed: Feed): Effect {
  const { client, name, poll, epoch, edited, acknowledged, entries } = feed;
  feed.awaits = 'nothing';
  const first = Math.max(acknowledged, feed.sent);
  const available = first === acknowledged ? entries.length : 0;
  let count = 0;
  let bytes = 0;
  while (count < available && bytes < RESPONSE_BYTES_MAX) bytes += bytesOfEntry(entries.at(count++)!);
  feed.sent = first + count;
  const applications = feed.sent === acknowledged + entries.length ? state.known.names : [];
  return send<FeedEntries>(client, {
    type: 'feedEntries',
    feed: name,
    poll,
    epoch,
    edited,
    first,
    entries: entries.slice(0, count),
    positions: applications.map((application) => [application, state.version(application)]),
    ...sizeMark(bytes),
  });
}
