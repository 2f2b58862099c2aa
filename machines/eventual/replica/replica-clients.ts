import { type Effect, persist, send, sendEarly } from '../../../actors/core/effects.ts';
import { estimateBytes, isBinary, isWellFormedString } from '../../../actors/encoding/plain-data.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import type {
  Attached,
  Behind,
  Dumped,
  EventualStatus,
  MembersNoted,
  Pong,
  ReadRefused,
  Unattached,
  Values,
  Write,
  WriteGap,
  WriteRefused,
  Written,
} from '../client-messages.ts';
import { countOperations } from '../encoding/operations.ts';
import { BadOperationError, TooManyTombstonesError, UnmetServerError } from '../errors.ts';
import { isServers } from '../messages.ts';
import { canServeRead } from '../versions/causality.ts';
import { serverOf } from '../versions/origin.ts';
import { isSession, PAST_RANGES_MAX, type Session } from '../versions/session.ts';
import { isRanges, WriteSet } from '../versions/write-set.ts';
import {
  type Arguments,
  gatherLater,
  isFetching,
  neighboursOf,
  noteMembers,
  persistRedo,
  type ReplicaContext,
  reachableFrom,
  trimLog,
} from './replica-context.ts';
import { exchange, sendUnsent } from './replica-exchange.ts';

const ATTACHMENT_LENGTH_MAX = 128;

/** The replica's actions for requests from clients and administrators. */
export const actions = {
  attach,
  replyUnattached,
  replyGap,
  acknowledgeDuplicate,
  write,
  gather,
  detach,
  answerPing,
  rejectRead,
  replyBehind,
  read,
  handleMembers,
  reportStatus,
  dump,
};

export const guards = {
  isMalformedWrite: ({ event }: Arguments) => event.type !== 'write' || !isWrite(event),
  isUnattached: ({ context, event }: Arguments) =>
    event.type === 'write' && context.attachments.peek(event.attachment) === undefined,
  /** An earlier message of the client has not arrived. */
  isAfterGap: (args: Arguments) => distanceFromExpected(args) > 0,
  isDuplicate: (args: Arguments) => distanceFromExpected(args) < 0,
  isInvalidRead: ({ event }: Arguments) =>
    event.type === 'read' &&
    !(isRanges(event.past) && Array.isArray(event.keys) && event.keys.every(isWellFormedString)),
  holdsSessionPast: ({ context, event }: Arguments) =>
    event.type === 'read' && canServeRead(context.state.applied, event.past),
};

/** Returns the number of a write message minus the number that its attachment expects next. */
function distanceFromExpected({ context, event }: Arguments): number {
  assertEvent(event, 'write');
  return event.number - context.attachments.peek(event.attachment)!.expected;
}

function attach({ context, event }: Arguments): Effect[] {
  if (event.type !== 'attach') return [];
  if (event.previous !== undefined) endAttachment(context, event.previous);
  const attachment = context.attachments.open();
  // Attachments are not persisted, so the response need not wait for the flush.
  return [sendEarly<Attached>(event.from, { type: 'attached', id: event.id, attachment })];
}

function replyUnattached({ event }: Arguments): Effect[] {
  assertEvent(event, 'write');
  const { from, attachment, number } = event;
  return [send<Unattached>(from, { type: 'unattached', attachment, number })];
}

function replyGap({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'write');
  const { from, attachment } = event;
  const { expected } = context.attachments.find(attachment)!;
  return [send<WriteGap>(from, { type: 'writeGap', attachment, expected })];
}

/** Repeats a rejection, or responds with the latest session, which covers the original message. */
function acknowledgeDuplicate({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'write');
  const { from, attachment, number } = event;
  const { written, session, refusals } = context.attachments.find(attachment)!;
  if (refusals?.numbers.has(0, number)) {
    const { code, message } = refusals;
    return [send<WriteRefused>(from, { type: 'writeRefused', attachment, number, code, message })];
  }
  // The original is still queued, and its response will follow.
  if (number > written) return [];
  return [send<Written>(from, { type: 'written', attachment, number, session })];
}

/** Queues the client's next message for {@link gather}, or rejects it if its contents are invalid. */
function write({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'write');
  const { from, attachment, number, session } = event;
  const attached = context.attachments.find(attachment)!;
  attached.expected += 1;
  try {
    checkMembersOf(context, session);
    countOperations(event.operations);
    checkRoomForTombstones(context, session);
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    const { code, message } = error;
    attached.refusals = { numbers: attached.refusals?.numbers ?? new WriteSet(), code, message };
    attached.refusals.numbers.add(0, number);
    return [send<WriteRefused>(from, { type: 'writeRefused', attachment, number, code, message })];
  }
  context.waiting.push({ client: from, attachment, number, session, operations: event.operations });
  return gatherLater(context);
}

/**
 * Applies all client writes of this turn as one batch. They share one flush with the changes from other
 * servers, and are sent to those servers together.
 */
function gather({ context }: Pick<Arguments, 'context'>): Effect[] {
  const { state, waiting } = context;
  context.isGathering = false;
  context.waiting = [];
  const { runs, sessions } = state.write(waiting);
  const effects: Effect[] = [persist(...state.logRecords(runs)), ...persistRedo(context)];
  for (const logged of runs) {
    context.unsent.push(logged);
    context.unsentBytes += logged.run.byteLength;
  }
  const { sendBytes } = context.settings;
  if (!context.isExchanging || context.unsentBytes >= sendBytes) effects.push(...sendUnsent(context));
  waiting.forEach(({ client, attachment, number, session: before }, index) => {
    const attached = context.attachments.find(attachment);
    const { order, past: written } = sessions[index]!;
    // A duplicate of an earlier message gets this session too.
    const past = new WriteSet(attached?.session.past);
    past.addRanges(before.past.filter(([origin]) => origin === state.origin));
    past.addRanges(written);
    past.fillGaps(PAST_RANGES_MAX, state.applied);
    const session = { order, past: past.ranges };
    if (attached !== undefined) {
      attached.written = number;
      attached.session = session;
    }
    effects.push(send<Written>(client, { type: 'written', attachment, number, session }));
  });
  trimLog(context);
  return effects;
}

/**
 * The writes of a session that is ahead of this server can leave tombstones that stay until the server has caught up. If
 * the session's earlier writes are lost, it never does.
 * @throws SynodError `SYNOD_DEPENDENCY` if the server already keeps too many of them for the origin of those writes.
 */
function checkRoomForTombstones({ server, state, settings }: ReplicaContext, { past }: Session): void {
  const { tombstonesMax } = settings;
  if (state.stuckBehind(past) > tombstonesMax) throw new TooManyTombstonesError(server, tombstonesMax);
}

/**
 * A server that has just started empty may not know all members yet. Its peers would reject a clock that names others.
 * @throws SynodError `SYNOD_DEPENDENCY` if the session names such a server.
 */
function checkMembersOf({ server, members }: ReplicaContext, { order, past }: Session): void {
  const origins = [...order.filter((_, at) => at % 2 === 0), ...past.map(([origin]) => origin!)];
  const unknown = origins.map(serverOf).find((one) => !members.has(one));
  if (unknown !== undefined) throw new UnmetServerError(server, unknown);
}

function detach({ context, event }: Arguments): void {
  if (event.type === 'detach' && isWellFormedString(event.attachment))
    endAttachment(context, event.attachment);
}

/** The client has given up its queued writes, which could otherwise supersede its later ones. */
function endAttachment(context: ReplicaContext, name: string): void {
  context.attachments.delete(name);
  context.waiting = context.waiting.filter(({ attachment }) => attachment !== name);
}

/** The response must follow those to the client's earlier requests, so it waits for the flush. */
function answerPing({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'ping');
  if (context.waiting.some(({ client }) => client === event.from)) return [];
  return [send<Pong>(event.from, { type: 'pong', number: event.number })];
}

function rejectRead({ event }: Arguments): Effect[] {
  assertEvent(event, 'read');
  const { code, message } = new BadOperationError("a read requires the session's past and an array of keys");
  return [send<ReadRefused>(event.from, { type: 'readRefused', id: event.id, code, message })];
}

function replyBehind({ event }: Arguments): Effect[] {
  assertEvent(event, 'read');
  return [send<Behind>(event.from, { type: 'behind', id: event.id })];
}

function read({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'read');
  const { from, id, keys, past } = event;
  // The client requests the rest.
  const { isJournaled, ...results } = context.state.read(keys, past, context.settings.pieceBytesMax);
  // After a crash, the server must still have what the session has read.
  const flush = isJournaled ? [] : persistRedo(context);
  return [...flush, send<Values>(from, { type: 'values', id, ...results })];
}

function handleMembers({ context, event }: Arguments): Effect[] {
  if (event.type !== 'members' || !isServers(event.members)) return [];
  const effects = noteMembers(context, event.members);
  const members = [...context.members].sort((a, b) => a - b);
  return [...effects, send<MembersNoted>(event.from, { type: 'membersNoted', id: event.id, members })];
}

/**
 * Responds with the status. Sends pending writes first, because the caller may be waiting for convergence.
 */
function reportStatus({ context, event }: Arguments): Effect[] {
  if (event.type !== 'status') return [];
  const effects = exchange({ context });
  const { server, state, routes, members, waiting, peers } = context;
  const { held, versions, log, counter } = state;
  const reachable = reachableFrom(context).sort((a, b) => a - b);
  const isAcknowledged = reachable.every((other) => (peers.get(other)?.acknowledged ?? 0) >= counter);
  return [
    ...effects,
    send<EventualStatus>(event.from, {
      type: 'eventualStatus',
      id: event.id,
      server,
      members: [...members].sort((a, b) => a - b),
      held: held.clock,
      ...versions.digests,
      keys: versions.keys,
      tombstones: versions.tombstones,
      logEntries: counter - state.acknowledged,
      logBytes: log.bytes,
      neighbours: neighboursOf(context).sort((a, b) => a - b),
      reachable,
      nextHops: reachable.map((other) => routes.get(other)!),
      isQuiet: waiting.length === 0 && !isFetching(context) && isAcknowledged,
    }),
  ];
}

function dump({ context, event }: Arguments): Effect[] {
  if (event.type !== 'dump') return [];
  const { from, id, after } = event;
  const { pieceBytesMax } = context.settings;
  const entries: (readonly [key: string, value: unknown])[] = [];
  let bytes = 0;
  let hasMore = false;
  for (const entry of context.state.versions.shown(after ?? '')) {
    if (entry[0] === after) continue;
    hasMore = entries.length > 0 && bytes >= pieceBytesMax;
    if (hasMore) break;
    bytes += entry[0].length + estimateBytes(entry[1]);
    entries.push(entry);
  }
  // After a crash, the server must still have what it has shown.
  return [...persistRedo(context), send<Dumped>(from, { type: 'dumped', id, entries, hasMore })];
}

function isWrite(message: Write): boolean {
  const { attachment, number, session, operations }: Readonly<Record<keyof Write, unknown>> = message;
  return (
    isWellFormedString(attachment) &&
    attachment.length <= ATTACHMENT_LENGTH_MAX &&
    Number.isSafeInteger(number) &&
    isSession(session) &&
    isBinary(operations)
  );
}
