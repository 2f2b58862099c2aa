import type { Message } from '../../../../../actors/core/address.ts';
import type { Effects } from '../../../../../actors/core/effects.ts';
import type { RunReader } from '../../../../../machines/eventual/encoding/run.ts';
import type { Post } from '../../../../../machines/eventual/messages.ts';
import { loadServerRecords, type ServerRecords } from '../../../../../machines/eventual/replica/records.ts';
import type { ReplicaContext } from '../../../../../machines/eventual/replica/replica-context.ts';
import type { ServerState } from '../../../../../machines/eventual/replica/server-state.ts';
import { compareOrigins, originOf } from '../../../../../machines/eventual/versions/origin.ts';
import { NEW_SESSION } from '../../../../../machines/eventual/versions/session.ts';
import { withCounter } from '../../../../../machines/eventual/versions/vector-clock.ts';
import type { VersionStore } from '../../../../../machines/eventual/versions/version-store.ts';
import { WriteSet } from '../../../../../machines/eventual/versions/write-set.ts';
import type { OpenEventual } from '../../../../../src/protocols/shared/instruments.ts';
import {
  type Instrument,
  replaceAction,
  replaceGuard,
} from '../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { early } from './early.ts';

/** Bugs to plant in the eventually consistent store, to prove that the simulator finds them. */
export const EVENTUAL_BUGS: Readonly<Record<string, Instrument<OpenEventual>>> = {
  'a write is acknowledged before the flush': (program) => {
    replaceAction(program, 'replica', 'gather', (args, original) => early(original(args), 'written'));
  },

  'writes are sent to peers before the flush': (program) => {
    for (const action of ['gather', 'exchange'])
      replaceAction(program, 'replica', action, (args, original) => postedEarly(original(args), 'entries'));
  },

  'a receipt is sent before the flush': (program) => {
    for (const action of ['exchange', 'gossip', 'respondToProbe'])
      replaceAction(program, 'replica', action, (args, original) => postedEarly(original(args), 'receipt'));
  },

  'a lost receipt is never requested again': (program) => {
    replaceAction(program, 'replica', 'probeUnacknowledged', () => undefined);
    replaceAction(program, 'replica', 'compareDigest', () => undefined);
  },

  'the clock of a server goes backwards after a restart': startWith((records) => ({ ...records, log: [] })),

  'a server loses the writes received from peers when it restarts': startWith((records) => ({
    ...records,
    redo: [],
  })),

  'a server that has lost its state reuses its previous origin': startWith((records) => records, true),

  'a write is dropped from the log once a single peer has it': (program) => {
    replaceAction(program, 'replica', 'handleReceipt', (args, original) => {
      const effects = original(args);
      const { peers, state }: ReplicaContext = args.context;
      state.log.acknowledged(Math.max(...[...peers.values()].map(({ acknowledged }) => acknowledged)));
      return effects;
    });
  },

  'a transfer never compares the versions of the two servers': (program) => {
    replaceAction(program, 'replica', 'applyPiece', ({ context, event }, original) =>
      original({ context, event: { ...event, end: event.end && { ...event.end, floor: undefined } } }),
    );
  },

  'a read of a missing key ignores the tombstones that were removed': ({ inputs }) => {
    const { state } = inputs.replica;
    const read = state.read.bind(state);
    state.read = (keys, past, bytesMax) => {
      const result = read(keys, past, bytesMax);
      const isRemoved = keys.every((key) => state.versions.siblingsOf(key).length === 0);
      return isRemoved ? { ...result, floor: [] } : result;
    };
  },

  'a server counts the causal past of a session as held': (program) => {
    replaceAction(program, 'replica', 'gather', (args, original) => {
      const { state, waiting }: ReplicaContext = args.context;
      for (const { session } of waiting)
        for (const writes of [state.held, state.applied]) writes.addRanges(session.past);
      return original(args);
    });
  },

  'the version from the higher server always wins': ({ inputs }) => {
    const { versions } = inputs.replica.state;
    const apply = versions.apply.bind(versions);
    versions.apply = (version) => {
      const kept = keptOf(versions, version.key);
      if (kept.some(({ origin }) => compareOrigins(origin, version.origin) > 0)) return;
      let { order } = version.context;
      for (const { origin, counter } of kept) order = withCounter(order, origin, counter);
      apply(withOrder(version, order));
    };
  },

  'a server serves a session whose causal past it lacks': (program) => {
    replaceGuard(program, 'replica', 'holdsSessionPast', () => true);
  },

  'a write ignores the causal past of its session': (program) => {
    replaceAction(program, 'replica', 'gather', (args, original) => {
      args.context.waiting = args.context.waiting.map((write: object) => ({
        ...write,
        session: NEW_SESSION,
      }));
      return original(args);
    });
  },

  'a sync counts as complete after its first piece': (program) => {
    replaceAction(program, 'replica', 'applyPiece', ({ context, event }, original) => {
      const lacked = [...(context as ReplicaContext).peers.values()].reduce((all, { held }) => {
        all.addRanges(held.ranges);
        return all;
      }, new WriteSet());
      const end = { held: lacked.ranges, seen: (context as ReplicaContext).state.seen };
      return original({ context, event: { ...event, end: event.end ?? end } });
    });
  },

  'a silent neighbour never times out': (program) => {
    program.inputs.router = {
      ...program.inputs.router,
      settings: { ...program.inputs.router.settings, neighbourTimeoutMs: 600_000 },
    };
  },

  'a router ignores updates to link states': (program) => {
    const { settings } = program.inputs.router;
    program.inputs.router = {
      ...program.inputs.router,
      settings: { ...settings, linkStateTimeoutMs: 600_000 },
    };
    replaceAction(program, 'router', 'handleLinkStates', ({ context, event }, original) => {
      const states = event.states.filter(
        ([server]: readonly number[]) => context.table.of(server) === undefined,
      );
      return original({ context, event: { ...event, states } });
    });
  },

  'a duplicate message is processed again': (program) => {
    for (const guard of ['isAfterGap', 'isDuplicate']) {
      replaceGuard(program, 'replica', guard, (args, original) => {
        const { written } = args.context.attachments.peek(args.event.attachment);
        return args.event.number > written && original(args);
      });
    }
    replaceAction(program, 'replica', 'write', (args, original) => {
      args.context.attachments.find(args.event.attachment).expected = args.event.number;
      return original(args);
    });
  },
};

/**
 * Returns an instrument that starts a server with modified records. With `reusesOrigin`, the server keeps the
 * origin of its first incarnation.
 */
function startWith(
  change: (records: ServerRecords) => ServerRecords,
  reusesOrigin = false,
): Instrument<OpenEventual> {
  return ({ inputs }, { journal, store }) => {
    const { server, settings, state } = inputs.replica;
    // Use the program's class, because the program may have loaded a separate copy of the module.
    const State = state.constructor as typeof ServerState;
    inputs.replica = {
      ...inputs.replica,
      state: new State({
        origin: reusesOrigin ? originOf(server) : state.origin,
        records: change(loadServerRecords(journal, store)),
        store,
        writeLogBytesMax: settings.writeLogBytesMax,
        runBytesMax: settings.pieceBytesMax,
      }),
    };
  };
}

/** Returns the effects with the router's posts of the given type sent before the flush. */
function postedEarly(effects: Effects, type: Post['message']['type']): Effects {
  if (effects === undefined) return undefined;
  return [effects].flat().map((effect) => {
    if (effect.effect !== 'send' || !isPost(effect.message) || effect.message.message.type !== type)
      return effect;
    return { ...effect, message: { ...effect.message, when: 'early' as const } };
  });
}

function isPost(message: Message): message is Post {
  return message.type === 'post';
}

function keptOf(
  versions: VersionStore,
  key: string,
): { readonly origin: number; readonly counter: number }[] {
  const { origins, counters, keys } = versions.index.notIn(new WriteSet());
  return keys.flatMap((other, index) =>
    other === key ? [{ origin: origins[index]!, counter: counters[index]! }] : [],
  );
}

/** Returns a copy of a version read from a run, with its causal order replaced. */
function withOrder(version: RunReader, order: readonly number[]): RunReader {
  const { origin, counter, key, isTombstone, keySpan, contentsSpan, bytes, start, contents, end } = version;
  const context = { order, limit: [] };
  return {
    origin,
    counter,
    key,
    isTombstone,
    keySpan,
    contentsSpan,
    bytes,
    start,
    contents,
    end,
    context,
  } as unknown as RunReader;
}
