import { type Effect, send, spawn, stop } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { enqueue, refuse } from '../../replication/sessions/batch.ts';
import { compareBallots } from '../ballot.ts';
import type { OpenSlots } from '../messages.ts';
import type { CommanderInput } from './commander.ts';
import { announceLeader, keyOf } from './elections.ts';
import type { Arguments, OnlyContext } from './leader-context.ts';
import { BALLOTS_APART, READ_ROUNDS_MAX } from './leader-reads.ts';
import { closeSlot, collectSlots, openSlot, proposalsAfter } from './proposals.ts';

// Phase 2 of an adopted ballot: the leader assigns commands to slots and spawns a commander for each slot.

export const guards = {
  isAdopted: ({ context, event }: Arguments) =>
    event.type === 'done' &&
    event.output.kind === 'adopted' &&
    compareBallots(event.output.ballot, context.ballot) === 0,
  isDecided: ({ event }: Arguments) => event.type === 'done' && event.output.kind === 'decided',
};

export const actions = {
  adopt({ context, event }: Arguments): void {
    assertEvent(event, 'done');
    if (event.output.kind !== 'adopted') return;
    // The floor may have risen during phase 1. The replica reports each floor once, so slots below it would never be freed.
    context.proposals = proposalsAfter(event.output.accepted, Math.max(event.output.floor, context.floor));
    context.readSlot = context.proposals.floor - 1;
    context.inheritedSlot = context.proposals.nextSlot - 1;
    context.readRound = (context.ballot.round % BALLOTS_APART) * READ_ROUNDS_MAX;
    context.readsAsked = new Map();
    context.readsWaiting = new Map();
    context.slotsRequested = false;
    context.roundsWithoutProgress = 0;
    // Rounds before this ballot do not count.
    context.roundsWithoutQuorum = 0;
  },

  enqueueProposal({ context, event }: Arguments): Effect | undefined {
    assertEvent(event, 'propose');
    if (enqueue(context.proposals.pending, event.client, event.chunk, context.settings)) return undefined;
    return refuse(event);
  },

  refuseProposal({ event }: Arguments): Effect {
    assertEvent(event, 'propose');
    return refuse(event);
  },

  /**
   * Defers opening slots until the other messages of this turn are handled, so that many commands share one
   * slot.
   */
  requestSlots({ context }: OnlyContext): Effect | undefined {
    if (context.slotsRequested) return undefined;
    context.slotsRequested = true;
    return send<OpenSlots>(context.self, { type: 'openSlots' });
  },

  openSlots({ context }: OnlyContext): Effect[] {
    context.slotsRequested = false;
    const effects: Effect[] = [];
    for (;;) {
      const next = openSlot(context.proposals, context.settings, context.stampBatch);
      if (next === undefined) return effects;
      const input: CommanderInput = {
        node: context.node,
        nodes: context.nodes,
        pvalue: { ballot: context.ballot, ...next },
        retryMs: context.settings.retryMs,
      };
      effects.push(spawn('commander', keyOf(context.ballot, next.slot), input));
    }
  },

  closeDecided({ context, event }: Arguments): void {
    assertEvent(event, 'done');
    if (event.output.kind !== 'decided') return;
    closeSlot(context.proposals, event.output.slot);
    context.hasProgressed = true;
    context.readSlot = Math.max(context.readSlot, event.output.slot);
  },

  /** Counts the consecutive rounds in which slots or reads waited for a majority and none completed. */
  noteStall({ context }: OnlyContext): void {
    const { proposals, readsAsked, hasProgressed } = context;
    const isWaiting = proposals.open.size > 0 || readsAsked.size > 0;
    context.roundsWithoutProgress = isWaiting && !hasProgressed ? context.roundsWithoutProgress + 1 : 0;
    context.hasProgressed = false;
  },

  /**
   * Abandons the ballot. Acceptors keep the values already proposed, and clients retry the commands and reads
   * that were waiting.
   */
  abandon({ context }: OnlyContext): Effect[] {
    const { open, floor } = context.proposals;
    const commanders = [...open.keys()].map((slot) => stop('commander', keyOf(context.ballot, slot)));
    context.proposals = proposalsAfter(new Map(), floor);
    context.readsAsked = new Map();
    context.readsWaiting = new Map();
    return [...commanders, ...announceLeader(context, undefined)];
  },

  collect({ context, event }: Arguments): void {
    assertEvent(event, 'collect');
    context.floor = Math.max(context.floor, event.floor);
    collectSlots(context.proposals, event.floor);
  },
};
