import { addressOf } from '../../../actors/core/address.ts';
import type { NodeState } from '../../../actors/core/node.ts';
import type {
  Attach,
  Attached,
  Read,
  Values,
  Write as WriteMessage,
  Written,
} from '../../../machines/eventual/client-messages.ts';
import { packOperations } from '../../../machines/eventual/encoding/operations.ts';
import { RunWriter } from '../../../machines/eventual/encoding/run.ts';
import { eventualProgram } from '../../../machines/eventual/program.ts';
import type { ReplicaContext } from '../../../machines/eventual/replica/replica-context.ts';
import type { ServerState } from '../../../machines/eventual/replica/server-state.ts';
import { originOf } from '../../../machines/eventual/versions/origin.ts';
import { NEW_SESSION } from '../../../machines/eventual/versions/session.ts';
import { counterOf } from '../../../machines/eventual/versions/vector-clock.ts';
import { type Ranges, WriteSet } from '../../../machines/eventual/versions/write-set.ts';
import type { Action } from '../../tools/checks/linearizability/sequential-models.ts';
import type { Judge } from '../../tools/model-checker/facts.ts';
import {
  clientOf,
  type ModelOperation,
  type ProtocolModel,
} from '../../tools/model-checker/protocol-model.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import { NEVER_MS } from '../replicated-log/model.ts';
import { AcknowledgedWritesAreDurable } from './invariants/acknowledged-writes-are-durable.ts';
import { CausalOrderIsTransitive } from './invariants/causal-order-is-transitive.ts';
import { DotsAreUnique } from './invariants/dots-are-unique.ts';
import { checkHeld } from './invariants/held-versions-are-stored.ts';
import { checkKept } from './invariants/kept-versions-are-concurrent.ts';
import { ServerDisks } from './server-disks.ts';
import { type Write, WriteHistory, writesIn } from './write-history.ts';

const KEY = 'a';

interface ServerView {
  readonly held: Ranges;
  readonly kept: readonly Write[];
  /** The value that a read of the key returns. */
  readonly shown: string | null;
  /** A description of unfinished work, if any. */
  readonly pending: string | undefined;
}

/**
 * The eventually consistent store. Each client writes to a different server. With three or more operations,
 * the last one reads the first write.
 */
export const eventualModel: ProtocolModel = {
  name: 'eventual',
  program: () =>
    eventualProgram({
      // All periodic tasks of a server are due at the same time, and stores are never written.
      helloMs: 60,
      neighbourTimeoutMs: 240,
      linkStateRefreshMs: 240,
      linkStateTimeoutMs: 960,
      gossipMs: 60,
      retryMsMin: 60,
      retryMsMax: 60,
      exchangeMs: 60,
      syncRetryMs: 60,
      writeBehindMs: NEVER_MS,
    }),
  claims: () => [],
  isLeading: () => false,
  watchers: () => [],
  moments: [],
  describe: () => undefined,
  judging: { tables: ['log', 'redo'], judge },
  view,
  settle,
  prepare: () => [],
  operations: (count, nodes) =>
    Array.from({ length: count }, (_, index) =>
      index > 1 && index === count - 1 ? read(index, nodes) : put(index, nodes[index % nodes.length]!),
    ),
};

function put(index: number, server: string): ModelOperation {
  const value = String(index + 1);
  const client = clientOf(index);
  const attach: Attach = { type: 'attach', id: index };
  const action: Action = { kind: 'write', value };
  return {
    name: `put ${value}`,
    role: 'replica',
    client,
    message: attach,
    of: [server],
    next: ({ to, message }) => {
      if (to !== client || message.type !== 'attached') return undefined;
      const { attachment } = message as Attached;
      const operations = packOperations([{ key: KEY, value }]);
      const write: WriteMessage = { type: 'write', attachment, number: 1, session: NEW_SESSION, operations };
      return write;
    },
    unanswered: action,
    outcomeOf: ({ to, message }) => (to === client && message.type === 'written' ? action : undefined),
  };
}

/**
 * Creates a read by the first writer at another server. The read must return that write, a later write or a
 * concurrent write.
 */
function read(index: number, nodes: readonly string[]): ModelOperation {
  const client = clientOf(index);
  const message: Read = { type: 'read', id: index, past: [[Number(nodes[0]), 1, 1]], keys: [KEY] };
  return {
    name: 'read its own write',
    role: 'replica',
    client,
    message,
    of: nodes.slice(1),
    unanswered: undefined,
    outcomeOf: (answer) => {
      if (answer.to !== client) return undefined;
      if (answer.message.type === 'behind') return 'again';
      return answer.message.type === 'values' ? found((answer.message as Values).values[0]) : undefined;
    },
  };
}

/**
 * Maps a read result to a register action. Any value is accepted, because the winner among concurrent writes
 * depends on their servers.
 */
function found(value: unknown): Action {
  return value === undefined || value === null
    ? { kind: 'read', value: null }
    : { kind: 'miss', value: null };
}

function view({ actors }: NodeState, node: string): ServerView {
  const replica = actors.find(({ address }) => address === addressOf(node, 'replica'))!;
  const { state, unacknowledged, waiting }: ReplicaContext = replica.snapshot.context;
  const kept = keptBy(state);
  checkKept(node, new Map([[KEY, kept]]));
  const pending = {
    'writes in its log': state.log.size,
    'queued writes': waiting.length,
    'unacknowledged writes': unacknowledged.size,
  };
  const [kind] = Object.entries(pending).find(([, size]) => size > 0) ?? [];
  const { value } = state.versions.read(KEY);
  return { held: state.held.ranges, kept, shown: (value as string | undefined) ?? null, pending: kind };
}

function keptBy({ versions }: ServerState): Write[] {
  const nothing = new WriteSet();
  const run = new RunWriter();
  const { origins, counters, keys } = versions.index.notIn(nothing);
  for (const [index, key] of keys.entries())
    versions.packMissing(key, origins[index]!, counters[index]!, nothing, run);
  return writesIn(run.take());
}

/** Creates a judge that checks the records of all servers and the writes acknowledged to clients. */
function judge(): Judge {
  const history = new WriteHistory();
  const acknowledged = new AcknowledgedWritesAreDurable();
  const disks = new ServerDisks(history, [
    new DotsAreUnique(history),
    new CausalOrderIsTransitive(history),
    acknowledged,
  ]);
  const confirmed = new Set<string>();
  return {
    observe(fact) {
      if (fact.kind === 'record') disks.journal.put(fact.node, fact.key, fact.value);
      else if (fact.answer.message.type === 'written') {
        const { attachment, number, session } = fact.answer.message as Written;
        const origin = originOf(Number(fact.node));
        const counter = counterOf(session.order, origin);
        // A repeated request is confirmed again. Only another counter would show that it was accepted twice.
        const write = [fact.node, attachment, number, counter].join();
        if (confirmed.has(write)) return;
        confirmed.add(write);
        acknowledged.onAccepted(fact.node, attachment, number, { origin, first: counter, last: counter });
        acknowledged.onAcknowledged(fact.node, attachment, number, disks);
      }
    },
    see(node, seen) {
      const { held, kept } = seen as ServerView;
      const known = kept.map((write) => history.find(write.origin, write.counter) ?? write);
      checkHeld(node, history.all, new WriteSet(held), new Map([[KEY, known]]));
    },
  };
}

/** The servers have settled when they all hold the same writes. They must then return the same value. */
function settle(views: readonly unknown[]): Action | string {
  const servers = views as readonly ServerView[];
  const busy = servers.findIndex(({ pending }) => pending !== undefined);
  if (busy !== -1) return `node ${busy} still has ${servers[busy]!.pending}`;
  const [first, ...others] = servers.map(({ held }) => JSON.stringify(held));
  if (others.some((held) => held !== first)) return 'the servers still hold different writes';
  const shown = new Set(servers.map((server) => server.shown));
  if (shown.size > 1)
    throw new Violation(
      'convergence',
      `all servers hold the same writes, but return ${[...shown].join(' and ')}`,
    );
  return found([...shown][0]);
}
