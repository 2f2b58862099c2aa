import { loadServerRecords } from '../../../../../../machines/eventual/replica/records.ts';
import type { ReplicaContext } from '../../../../../../machines/eventual/replica/replica-context.ts';
import type { ServerState } from '../../../../../../machines/eventual/replica/server-state.ts';
import { KeyFloors } from '../../../../../../machines/eventual/versions/key-floors.ts';
import { compareOrigins } from '../../../../../../machines/eventual/versions/origin.ts';
import { valueIn } from '../../../../../../machines/eventual/versions/siblings.ts';
import { StoreSession } from '../../../../../../src/client/eventual/store-session.ts';
import { forEventual } from '../../../../../../src/protocols/shared/instruments.ts';
import {
  replaceAction,
  replaceGuard,
} from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';
import type { FixedBug } from './fixed-bug.ts';

const readHighestServer = forEventual(({ inputs }) => {
  const { versions } = inputs.replica.state;
  const read = versions.read.bind(versions);
  versions.read = (key) => {
    const shown = read(key);
    const puts = versions.siblingsOf(key).filter(({ isTombstone }) => !isTombstone);
    const [winner] = puts.sort((a, b) => compareOrigins(b.origin, a.origin));
    if (winner === undefined) return shown;
    return {
      ...shown,
      value: valueIn(winner.bytes, winner.offsets),
      dependencies: [...shown.dependencies, winner],
    };
  };
});

const ignoreNonce = forEventual((program) => {
  replaceGuard(program, 'replica', 'isBeingSent', ({ context, event }, original) =>
    original({ context, event: { ...event, nonce: context.sending.get(event.sender)?.nonce } }),
  );
  replaceGuard(program, 'replica', 'isExpectedPiece', ({ context, event }, original) =>
    original({ context, event: { ...event, nonce: context.sync?.nonce } }),
  );
});

const requireEarlierWrites = forEventual(({ inputs }) => {
  const { state } = inputs.replica;
  const read = state.read.bind(state);
  state.read = (keys, before, bytesMax) => {
    const result = read(keys, before, bytesMax);
    const past = result.session.past.map((bounds) => [bounds[0]!, 1, bounds.at(-1)!]);
    return { ...result, session: { ...result.session, past } };
  };
});

const keepOriginOfCopy = forEventual(({ inputs }, { memory, journal, store }) => {
  const { settings, state, startRecords } = inputs.replica;
  const records = loadServerRecords(journal, store);
  if (
    memory === 'lost' ||
    records.origin === undefined ||
    (records.hasStored && records.stored === undefined)
  )
    return;
  // Use the program's class, because the program may have loaded a separate copy of the module.
  const State = state.constructor as typeof ServerState;
  const { writeLogBytesMax, pieceBytesMax: runBytesMax } = settings;
  inputs.replica = {
    ...inputs.replica,
    state: new State({ origin: records.origin, records, store, writeLogBytesMax, runBytesMax }),
    startRecords: startRecords.filter((write) => !('key' in write) || write.key[0] !== 'self'),
  };
});

/** Every session seems to know a write that its server lacks, so no write has a limit. */
const supersedeAllSeen = forEventual(({ inputs }) => {
  const { state } = inputs.replica;
  const write = state.write.bind(state);
  const past = [[state.origin, 1, Number.MAX_SAFE_INTEGER]];
  state.write = (writes) => write(writes.map((one) => ({ ...one, session: { ...one.session, past } })));
});

const keepTombstonesWithSiblings = forEventual(({ inputs }) => {
  const { state } = inputs.replica;
  const collect = state.collect.bind(state);
  state.collect = (upTo, isPinned) =>
    collect(upTo, (key) => isPinned(key) || state.versions.siblingsOf(key).length > 1);
});

/** A client that has moved still holds up the queue of its previous server. */
function advanceOnAnyServer(): Disposable {
  const { advance } = StoreSession.prototype;
  StoreSession.prototype.advance = function (_server, position) {
    return advance.call(this, this.server, position);
  };
  return { [Symbol.dispose]: () => void Object.assign(StoreSession.prototype, { advance }) };
}

function ignoreFloors(): Disposable {
  const { accept } = KeyFloors.prototype;
  KeyFloors.prototype.accept = () => true;
  return { [Symbol.dispose]: () => void Object.assign(KeyFloors.prototype, { accept }) };
}

export const FIXED_EVENTUAL_BUGS: readonly FixedBug[] = [
  {
    what: 'restarted transfer skips keys: the pieces of two transfers with one number are joined',
    protocol: 'eventual',
    instrument: ignoreNonce,
    tuning: {
      nodes: 2,
      faults: { duplication: 0.3, reordering: 0.3, partition: 3, bomb: 8, 'slow-disk': 30 },
      settings: { pieceBytesMax: 1, syncRetryMs: 5 },
    },
  },
  {
    what: 'replaced value returns: the highest server wins among concurrent puts, whatever they have seen',
    protocol: 'eventual',
    instrument: readHighestServer,
  },
  {
    what: 'empty server never converges: a tombstone hides a concurrent put until it is removed',
    protocol: 'eventual',
    instrument: forEventual(({ inputs }) => {
      const { versions } = inputs.replica.state;
      const read = versions.read.bind(versions);
      versions.read = (key) => {
        const [highest] = versions.siblingsOf(key).sort((a, b) => compareOrigins(b.origin, a.origin));
        return highest?.isTombstone ? { ...read(key), value: undefined } : read(key);
      };
    }),
  },
  {
    what: 'gap blocks client that never moved: a read depends on all earlier writes of the same origin',
    protocol: 'eventual',
    instrument: requireEarlierWrites,
  },
  {
    what: 'restored copy blocks new clients: a copy keeps its origin',
    protocol: 'eventual',
    instrument: keepOriginOfCopy,
    tuning: { faults: { restore: 3, members: 0, volatile: 0 } },
  },
  {
    what: 'lost write stops collection: every later tombstone supersedes the lost write',
    protocol: 'eventual',
    instrument: supersedeAllSeen,
    tuning: { nodes: 3, faults: { amnesia: 2, partition: 3 } },
  },
  {
    what: 'slow link never catches up: a transfer is abandoned after a few requests',
    protocol: 'eventual',
    instrument: forEventual((program) =>
      replaceGuard(
        program,
        'replica',
        'isSourceGone',
        (args, original) => original(args) || args.context.sync?.waitedMs >= 1000,
      ),
    ),
    tuning: { nodes: 2, faults: { delay: 1 }, faultPhaseMs: 100 },
  },
  {
    what: 'moved client blocks other clients: its calls wait in the queue of its previous server',
    protocol: 'eventual',
    patch: advanceOnAnyServer,
    tuning: { nodes: 2, faultPhaseMs: 100 },
  },
  {
    what: 'deleted value returns: a session does not depend on removed tombstones',
    protocol: 'eventual',
    patch: ignoreFloors,
  },
  {
    what: 'concurrent deletes stay forever: a tombstone with a sibling is never removed',
    protocol: 'eventual',
    instrument: keepTombstonesWithSiblings,
  },
  {
    what: 'lost server leaks deleted keys: a tombstone waits for every member',
    protocol: 'eventual',
    instrument: forEventual((program) =>
      replaceAction(program, 'replica', 'collectShared', (args, original) => {
        for (const peer of (args.context as ReplicaContext).peers.values()) peer.absentMs = -1;
        return original(args);
      }),
    ),
  },
];
