import type { Reply, Request } from '../../../../../../machines/replication/sessions/client-messages.ts';
import {
  decodeChunk,
  encodeChunk,
  type OpenChunk,
} from '../../../../../../machines/replication/sessions/command.ts';
import { SessionTable } from '../../../../../../machines/replication/sessions/session-table.ts';
import { clearGeneration } from '../../../../../../machines/replication/snapshots/snapshot-install.ts';
import { Gateway } from '../../../../../../src/client/gateway.ts';
import { NodeLinks } from '../../../../../../src/client/node-links.ts';
import { Session } from '../../../../../../src/client/session.ts';
import { forReplicas } from '../../../../../../src/protocols/shared/instruments.ts';
import { replaceGuard } from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';
import type { FixedBug } from './fixed-bug.ts';

/**
 * Each installation empties and fills the generation after the current one. A write that begins after its first piece
 * spares that generation, but one that has already begun does not.
 */
const reuseGeneration = forReplicas(({ inputs }) => {
  const { state } = inputs.replica;
  const install = state.install.bind(state);
  const abortInstall = state.abortInstall.bind(state);
  const beginTaking = state.beginTaking.bind(state);
  const packTaken = state.packTaken.bind(state);
  let generation = 0;
  let isFilling = false;
  let spared: number | undefined;
  state.newGeneration = (current) => {
    generation = current + 1;
    return generation;
  };
  state.install = (piece) => {
    const writes = install(piece);
    isFilling = true;
    return piece.sequence === 0 ? [...clearGeneration(generation), ...writes] : writes;
  };
  state.abortInstall = () => {
    abortInstall();
    isFilling = false;
  };
  state.beginTaking = () => {
    const hasBegun = beginTaking();
    if (hasBegun) spared = isFilling ? generation : undefined;
    return hasBegun;
  };
  state.packTaken = (bytesMax) =>
    packTaken(bytesMax)?.filter((write) => !('clear' in write) || write.clear[1] !== spared);
});

/** The number of a session is the counter alone. */
function ignoreSessionOffset(): Disposable {
  const { open } = SessionTable.prototype;
  SessionTable.prototype.open = function () {
    return open.call(this);
  };
  return { [Symbol.dispose]: () => void Object.assign(SessionTable.prototype, { open }) };
}

/** Each retry of a request for a session has a new nonce, and the client accepts only the response to the latest. */
function renameRetriedOpen(): Disposable {
  const { send } = Gateway.prototype;
  const { receive } = Session.prototype;
  const { extraMs } = NodeLinks.prototype;
  // A client that waits for as long as it has measured would hide the bug.
  NodeLinks.prototype.extraMs = () => 0;
  const latest = new Map<string, string>();
  let count = 0;
  Gateway.prototype.send = function (user, node, message, role) {
    const { type, key, chunk } = message as Request;
    if (type !== 'request' || typeof key !== 'string') return send.call(this, user, node, message, role);
    const nonce = `${key} ${++count}`;
    latest.set(key, nonce);
    const renamed: Request = {
      type,
      key: nonce,
      chunk: encodeChunk({ ...(decodeChunk(chunk) as OpenChunk), nonce }),
    };
    send.call(this, user, node, renamed, role);
  };
  Session.prototype.receive = function (message) {
    const { type, outcome } = message as Reply;
    if (type !== 'reply' || outcome.kind !== 'opened') return receive.call(this, message);
    const nonce = outcome.nonce.split(' ')[0]!;
    const reply: Reply = { type, outcome: { ...outcome, nonce } };
    if (latest.get(nonce) === outcome.nonce) receive.call(this, reply);
  };
  return {
    [Symbol.dispose]() {
      Object.assign(Gateway.prototype, { send });
      Object.assign(Session.prototype, { receive });
      Object.assign(NodeLinks.prototype, { extraMs });
    },
  };
}

/** The store does not record that a snapshot is arriving, so a restart never deletes the old state. */
const keepOldState = forReplicas(({ inputs }) => {
  const { state } = inputs.replica;
  const beginInstall = state.beginInstall.bind(state);
  state.beginInstall = (index) => {
    beginInstall(index);
    return [];
  };
});

/** Makes every run of three nodes end with a repair over slow links, for which the node needs a snapshot. */
function repairBySnapshot(settings: Readonly<Record<string, number>>): NonNullable<FixedBug['tuning']> {
  return {
    faults: { bandwidth: 1, volatile: 0 },
    settings: { snapshotIdleMs: 2000, ...settings },
    nodes: 3,
    faultPhaseMs: 100,
  };
}

export const FIXED_REPLICATION_BUGS: readonly FixedBug[] = [
  {
    what: 'snapshot loses records to late cleanup: an installation reuses the generation of an abandoned one',
    protocol: 'paxos',
    instrument: reuseGeneration,
    tuning: repairBySnapshot({ decisionBytesMax: 0, catchUpBytesMax: 1000 }),
  },
  {
    what: 'restored copy reuses session: the number of a session is a counter, which a restore sets back',
    protocol: 'raft',
    patch: ignoreSessionOffset,
    tuning: { faults: { restore: 3, members: 0, volatile: 0 } },
  },
  {
    what: 'slow link never repairs node: the sender of a snapshot answers every retry with another copy of the piece',
    protocol: 'raft',
    instrument: (program) => replaceGuard(program, 'snapshotSender', 'isRetry', () => false),
    tuning: repairBySnapshot({ logKeptBytes: 0, catchUpBytesMax: 2 ** 20 }),
  },
  {
    what: 'snapshot needs twice the limit: a node keeps its old state although the snapshot does not fit beside it',
    protocol: 'raft',
    instrument: keepOldState,
    tuning: repairBySnapshot({ logKeptBytes: 0 }),
  },
  {
    what: 'slow client never gets a session: each retry has a new nonce, and earlier responses are ignored',
    protocol: 'raft',
    patch: renameRetriedOpen,
    tuning: { faults: { bandwidth: 1, members: 0 }, nodes: 1, faultPhaseMs: 100 },
  },
];
