import { type Address, addressOf, nodeOf } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import { ARRIVAL_REPORT_MS, type TimeLimit, TRANSFER_MS_MAX } from '../../../actors/core/timeouts.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { judgeData } from '../../replication/agreement/replica-agreement.ts';
import type { WriteStore } from '../../replication/replica-messages.ts';
import { majorityOf } from '../../replication/sessions/batch.ts';
import { offerSnapshot } from '../../replication/snapshots/replica-snapshots.ts';
import { tailFrom } from '../../replication/snapshots/snapshot-tail.ts';
import { answerProbe, followsLatestRequest, probe, withRequest } from '../../shared/probes.ts';
import type { Applied, AskProgress, CatchUp, Collect, Decisions, Needed, Progress } from '../messages.ts';
import { decisionsFrom } from './decisions.ts';
import {
  type Arguments,
  type CatchUpState,
  type OnlyContext,
  otherReplicas,
  type PaxosReplicaContext,
} from './replica-context.ts';
import { noteReceiver, releaseTail } from './snapshot-receivers.ts';

/** Limits how long a replica waits before it turns from a replica that has stopped to another one. */
const PATIENCE_ROUNDS_MAX = 128;
/** Before this time, a host may not have reported yet that a large response is arriving. */
const PATIENCE_MS_MIN = 2 * ARRIVAL_REPORT_MS;

/** The length of a round, in which a request for decisions gets its response. */
export const LAG: TimeLimit = { awaits: 'majority', maxMs: 4000 };

/**
 * A lagging replica catches up from another replica's decisions while they are available, and otherwise from
 * a snapshot.
 */
export const actions = {
  askProgress({ context }: OnlyContext): Effect[] {
    return otherReplicas(context).map((other) => send<AskProgress>(other, { type: 'askProgress' }));
  },

  answerProgress({ context, event }: Arguments): Effect {
    assertEvent(event, 'askProgress');
    return send<Progress>(event.from, progressOf(context));
  },

  noteProgress({ context, event }: Arguments): void {
    assertEvent(event, 'progress');
    const { applied, durable, floor, installing } = event;
    noteReceiver(context, nodeOf(event.from), event);
    context.peers.set(nodeOf(event.from), { applied, durable, floor, ...(installing && { installing }) });
    context.peersSinceStart.add(nodeOf(event.from));
    context.peersSinceReport.add(nodeOf(event.from));
    context.state.agreement.noteReport(context.node, nodeOf(event.from), applied, event.changes);
  },

  judgeData({ context }: OnlyContext): Effect[] {
    const { nodes, settings } = context;
    const { progressMs: roundMs, electionTimeoutMs } = settings;
    return judgeData(context, { members: nodes, voterSets: [nodes], roundMs, electionTimeoutMs });
  },

  /** Sends this replica's progress to the other replicas and to the local leader and acceptor. */
  reportProgress({ context }: OnlyContext): Effect[] {
    const { applied: slot, durable } = context.state;
    const activePeers = context.peersSinceReport.size;
    context.peersSinceReport.clear();
    return [
      ...otherReplicas(context).map((other) => send<Progress>(other, progressOf(context))),
      ...['leader', 'acceptor'].map((role) =>
        send<Applied>(addressOf(context.node, role), { type: 'applied', slot, durable, activePeers }),
      ),
    ];
  },

  /**
   * Garbage collection (PMMC, section 4.2): lets the acceptor discard the slots that a majority has applied
   * durably.
   */
  collect({ context }: OnlyContext): Effect[] {
    const durable = context.nodes.map((node) =>
      node === context.node ? context.state.durable : (context.peers.get(node)?.durable ?? 0),
    );
    durable.sort((a, b) => b - a);
    const reported = Array.from(context.peers.values(), ({ floor }) => floor);
    const floor = Math.max(durable[majorityOf(context.nodes.length) - 1]! + 1, ...reported);
    const needed = reportNeeded(context, durable.at(-1)! + 1);
    if (floor <= context.floor) return needed;
    context.floor = floor;
    const message: Collect = { type: 'collect', floor };
    return [...needed, ...['acceptor', 'leader'].map((role) => send(addressOf(context.node, role), message))];
  },

  /**
   * Requests decisions from a replica that is ahead. After a timeout, it probes the replicas that have not responded,
   * and eventually turns to another one, because they may be down.
   */
  askDecisions({ context }: OnlyContext): Effect[] {
    const { catchUp, timeouts, settings } = context;
    if (catchUp.awaited.size === 0) return askNext(context);
    catchUp.waitedRounds += 1;
    const probes = Array.from(catchUp.awaited, (other) => probe(catchUp.requests, other));
    if (catchUp.waitedRounds < catchUp.patienceRounds) return probes;
    const isArriving = [...catchUp.awaited].some((other) => timeouts.isTransferringWith(nodeOf(other)));
    const waitedMs = catchUp.waitedRounds * timeouts.limitMs(LAG, settings.lagMs);
    if (waitedMs < (isArriving ? TRANSFER_MS_MAX : PATIENCE_MS_MIN)) return probes;
    const request = askNext(context);
    if (request.length > 0)
      catchUp.patienceRounds = catchUp.waitedRounds + Math.min(catchUp.waitedRounds * 2, PATIENCE_ROUNDS_MAX);
    return [...probes, ...request];
  },

  /** Continues with the replica that has just sent decisions, and allows it twice the time that it took. */
  askMoreDecisions({ context, event }: Arguments): Effect[] {
    const { catchUp } = context;
    assertEvent(event, 'decisions');
    catchUp.awaited.delete(event.from);
    catchUp.patienceRounds = Math.min(catchUp.waitedRounds * 2 + 1, PATIENCE_ROUNDS_MAX);
    catchUp.waitedRounds = 0;
    return askNext(context, event.from);
  },

  /** Notes that a request has brought no new decisions, so the next round may repeat it. */
  noteUnanswered({ context, event }: Arguments): void {
    assertEvent(event, 'probeReply');
    const { catchUp } = context;
    if (!followsLatestRequest(catchUp.requests, event)) return;
    catchUp.awaited.delete(event.from);
    if (catchUp.awaited.size === 0) resetCatchUp(catchUp);
  },

  releaseTail: ({ context }: OnlyContext): void => releaseTail(context),

  endCatchUp: ({ context }: OnlyContext): void => resetCatchUp(context.catchUp),

  answerProbe,

  sendDecisions({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'catchUp');
    const { state, log, settings } = context;
    const deployedSlot = state.agreement.isLastResortAfter(event.fromSlot - 1) ? 0 : context.deployedSlot;
    const unretainedSlot = Math.max(context.unretainedSlot, deployedSlot, state.agreement.unretainedSlot);
    if (event.fromSlot <= Math.min(unretainedSlot, state.durable))
      return offerSnapshot(context, event.from, event.fromSlot - 1);
    const retained = tailFrom(context.tail, event.fromSlot, settings.catchUpBytesMax).map(
      ({ batch }) => batch,
    );
    const batches =
      retained.length > 0
        ? retained
        : decisionsFrom(log, event.fromSlot, state.applied, settings.catchUpBytesMax, context.readBatch);
    if (batches.length > 0) {
      const known = event.fromSlot >= log.range.fromSlot && { ballot: log.range.ballot };
      return [
        send<Decisions>(event.from, { type: 'decisions', firstSlot: event.fromSlot, batches, ...known }),
      ];
    }
    if (event.fromSlot <= state.durable) return offerSnapshot(context, event.from, event.fromSlot - 1);
    // If the decision was deleted and is not in the store yet, write the store now. The other replica will
    // ask again.
    const isUntaken = event.fromSlot > state.applied - state.untakenSlots && event.fromSlot <= state.applied;
    return isUntaken ? [send<WriteStore>(context.self, { type: 'writeStore' })] : [];
  },
};

/** Asks `preferred`, or else the next replica in turn, if it is ahead and has no unanswered request. */
function askNext(context: PaxosReplicaContext, preferred?: Address): Effect[] {
  const { peers, state, catchUp, timeouts } = context;
  const others = otherReplicas(context);
  const start = catchUp.askedLast === undefined ? 0 : others.indexOf(catchUp.askedLast) + 1;
  const sources = [
    ...(preferred === undefined ? [] : [preferred]),
    ...others.slice(start),
    ...others.slice(0, start),
  ].filter(
    (other) => !catchUp.awaited.has(other) && (peers.get(nodeOf(other))?.applied ?? 0) > state.applied,
  );
  // If the leader's link carries less than the clients write, a closer replica is the only way to keep up.
  const closer = sources.find((other) => timeouts.isCloserThanLeader(nodeOf(other)));
  const source = closer ?? (isLevelWithLeader(context) ? undefined : sources[0]);
  if (source === undefined) return [];
  catchUp.askedLast = source;
  catchUp.awaited.add(source);
  catchUp.requests = withRequest(catchUp.requests, source);
  return [send<CatchUp>(source, { type: 'catchUp', fromSlot: state.applied + 1 })];
}

/**
 * Returns whether the missing decisions are still on their way from the leader. Links keep their order, so the leader's
 * report that it has applied a slot arrives after the proposal and the decision, unless those are lost.
 */
function isLevelWithLeader({ leader, peers, state, log }: PaxosReplicaContext): boolean {
  const report = leader === undefined ? undefined : peers.get(leader);
  return report !== undefined && Math.max(report.applied, log.highest) <= state.applied;
}

function resetCatchUp(catchUp: CatchUpState): void {
  catchUp.awaited.clear();
  catchUp.waitedRounds = 0;
  catchUp.patienceRounds = 1;
}

/**
 * Notifies the acceptor of the first slot that some replica needs. This matters only if some decisions exist
 * only in the acceptor's journal.
 */
function reportNeeded(context: PaxosReplicaContext, fromSlot: number): Effect[] {
  if (fromSlot === context.neededFrom || context.log.unloaded.size === 0) return [];
  context.neededFrom = fromSlot;
  return [send<Needed>(addressOf(context.node, 'acceptor'), { type: 'needed', fromSlot })];
}

function progressOf({ state, floor }: PaxosReplicaContext): Progress {
  const changes = state.agreement.report;
  return {
    type: 'progress',
    applied: state.applied,
    durable: state.durable,
    floor,
    ...(state.installing && { installing: state.installing }),
    ...(changes && { changes }),
  };
}
