import { addressOf, nodeOf } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { warnOfDifferences } from '../../replication/replica-digests.ts';
import type { WriteStore } from '../../replication/replica-messages.ts';
import { majorityOf } from '../../replication/sessions/batch.ts';
import { offerSnapshot } from '../../replication/snapshots/replica-snapshots.ts';
import type { Applied, AskProgress, CatchUp, Collect, Decisions, Needed, Progress } from '../messages.ts';
import { decisionsFrom } from './decisions.ts';
import {
  type Arguments,
  type OnlyContext,
  otherReplicas,
  type PaxosReplicaContext,
} from './replica-context.ts';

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

  noteProgress({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'progress');
    const { applied, durable } = event;
    context.peers.set(nodeOf(event.from), { applied, durable });
    context.peersSinceStart.add(nodeOf(event.from));
    context.peersSinceReport.add(nodeOf(event.from));
    // Only the leader's replica compares digests, so that each difference is reported once.
    return context.leader === context.node
      ? warnOfDifferences(context.state.digests, context.node, event)
      : [];
  },

  /** Sends this replica's progress to the other replicas and to the local leader and acceptor. */
  reportProgress({ context }: OnlyContext): Effect[] {
    const { applied: slot, durable } = context.state;
    const heard = context.peersSinceReport.size;
    context.peersSinceReport.clear();
    return [
      ...otherReplicas(context).map((other) => send<Progress>(other, progressOf(context))),
      ...['leader', 'acceptor'].map((role) =>
        send<Applied>(addressOf(context.node, role), { type: 'applied', slot, durable, heard }),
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
    const floor = durable[majorityOf(context.nodes.length) - 1]! + 1;
    const needed = reportNeeded(context, durable.at(-1)! + 1);
    if (floor <= context.floor) return needed;
    context.floor = floor;
    const message: Collect = { type: 'collect', floor };
    return [...needed, ...['acceptor', 'leader'].map((role) => send(addressOf(context.node, role), message))];
  },

  /**
   * Requests decisions from a replica that is ahead. Prefers the replica that has just replied. Otherwise
   * rotates through the replicas, because one may be down.
   */
  askDecisions({ context, event }: Arguments): Effect[] {
    const { nodes, peers, state, askedLast } = context;
    const start = askedLast === undefined ? 0 : nodes.indexOf(askedLast) + 1;
    const responder = event.type === 'decisions' ? [nodeOf(event.from)] : [];
    const node = [...responder, ...nodes.slice(start), ...nodes.slice(0, start)].find(
      (other) => (peers.get(other)?.applied ?? 0) > state.applied,
    );
    if (node === undefined) return [];
    context.askedLast = node;
    return [send<CatchUp>(addressOf(node, 'replica'), { type: 'catchUp', fromSlot: state.applied + 1 })];
  },

  sendDecisions({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'catchUp');
    const { state, log, settings } = context;
    if (event.fromSlot <= Math.min(context.unretainedSlot, state.durable))
      return offerSnapshot(context, event.from, event.fromSlot - 1);
    const batches = decisionsFrom(
      log,
      event.fromSlot,
      state.applied,
      settings.catchUpBytesMax,
      context.readBatch,
    );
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

/**
 * Notifies the acceptor of the first slot that some replica needs. This matters only if some decisions exist
 * only in the acceptor's journal.
 */
function reportNeeded(context: PaxosReplicaContext, fromSlot: number): Effect[] {
  if (fromSlot === context.neededFrom || context.log.unloaded.size === 0) return [];
  context.neededFrom = fromSlot;
  return [send<Needed>(addressOf(context.node, 'acceptor'), { type: 'needed', fromSlot })];
}

function progressOf({ state }: PaxosReplicaContext): Progress {
  const changes = state.digests.report;
  return {
    type: 'progress',
    applied: state.applied,
    durable: state.durable,
    ...(changes && { changes }),
  };
}
