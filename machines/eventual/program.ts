import { IDLE_MS } from '../../actors/core/idle-watch.ts';
import type { LoadProgram, Program, ProgramContext, ProgramReference } from '../../actors/core/program.ts';
import { withDefaults } from '../../actors/support/options.ts';
import { defaultsFor, SMALL_PACE } from '../shared/small-journal.ts';
import { BadServerIdError } from './errors.ts';
import type { Forward } from './messages.ts';
import {
  hasLostStore,
  loadServerRecords,
  membersRecord,
  recoveryRecord,
  type ServerRecords,
  selfRecord,
  startRecord,
} from './replica/records.ts';
import { replica } from './replica/replica.ts';
import type { ReplicaInput } from './replica/replica-context.ts';
import { ServerState } from './replica/server-state.ts';
import { syncSender } from './replica/sync-sender.ts';
import { type RouterInput, router } from './routing/router.ts';
import { EVENTUAL_DEFAULTS, type EventualSettings } from './settings.ts';
import { INCARNATION_MAX, isServerId, type Origin, originOf } from './versions/origin.ts';

export const ROLES: Program['roles'] = { replica, router, syncSender };

/** Returns a reference that a host can load to run a server of the eventually consistent store. */
export function eventualProgram(settings: Partial<EventualSettings> = {}): ProgramReference {
  return { module: import.meta.url, options: settings };
}

/**
 * Restores a server from its journal and store.
 * @throws BadServerIdError if a node name is not a valid server id.
 */
export const program: LoadProgram = (context, options) => {
  const { journalBytesMax, node, nodes, starts, journal, store, random } = context;
  const settings = withDefaults(
    defaultsFor(EVENTUAL_DEFAULTS, SMALL_PACE, journalBytesMax),
    options as Partial<EventualSettings>,
  );
  const server = idOf(node);
  const records = loadServerRecords(journal, store);
  // Use both sources: the records may be lost, or may list a member that the host has not started yet.
  const members = [...new Set([server, ...nodes.map(idOf), ...records.members])];
  const origin = originFor(server, records, context);
  const isOriginRecorded = origin === records.origin;
  const state = new ServerState({
    origin,
    records,
    store,
    writeLogBytesMax: settings.writeLogBytesMax,
    runBytesMax: settings.pieceBytesMax,
    journalBytesMax,
  });
  const { stored } = records;
  const isLearning = members.length > 1 && (!isOriginRecorded || records.isLearning);
  const startRecords = [
    membersRecord(members),
    recoveryRecord(isLearning),
    ...(starts === undefined ? [] : [startRecord(starts.current)]),
    ...(isOriginRecorded ? [] : [selfRecord(origin, stored !== undefined, stored?.written ?? 0)]),
  ];
  return {
    roles: ROLES,
    beatMs: settings.exchangeMs,
    carriedType: (message) => (message.type === 'forward' ? (message as Forward).message.type : undefined),
    ...(canIdle(settings) && { keepAlives: ['hello', 'linkStates', 'digest'] }),
    start: [
      {
        role: 'replica',
        input: {
          server,
          settings,
          random,
          state,
          members,
          startRecords,
          isLearning,
        } satisfies ReplicaInput,
      },
      {
        role: 'router',
        input: { server, settings, members, isWitness: starts !== undefined } satisfies RouterInput,
      },
    ],
  };
};

/**
 * Returns whether a server that has sent only keep-alives for {@link IDLE_MS} is certain to be idle. With
 * short enough intervals, the servers have by then compared digests several times and resent all
 * unacknowledged writes.
 */
function canIdle(settings: EventualSettings): boolean {
  const { gossipMs, learnMs, retryMsMax, syncRetryMs, writeBehindMs } = settings;
  const silentMs = Math.max(settings.neighbourTimeoutMs, 3 * settings.helloMs);
  const collectedMs = silentMs + settings.absenceMs + gossipMs + settings.collectMs;
  return Math.max(3 * gossipMs, learnMs, retryMsMax, syncRetryMs, writeBehindMs, collectedMs) < IDLE_MS;
}

/** Returns the origin for new writes. If the last used counter is unknown, the origin is a new incarnation. */
function originFor(
  server: number,
  records: ServerRecords,
  { memory, starts, random }: ProgramContext,
): Origin {
  const mayBeCopy =
    starts !== undefined && (records.startId === undefined || records.startId !== starts.previous);
  if (memory !== 'lost' && !hasLostStore(records) && !mayBeCopy) return records.origin ?? originOf(server);
  return originOf(server, random.integer(1, INCARNATION_MAX));
}

/** @throws BadServerIdError if the node name is not a valid server id. */
function idOf(node: string): number {
  const id = Number(node);
  if (!isServerId(id) || String(id) !== node) throw new BadServerIdError(node);
  return id;
}
