import { nodeOf } from '../../actors/core/address.ts';
import { type Effect, persist, send } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import {
  defaultTarget,
  latestOf,
  type Member,
  membersOf,
  nextIncarnationOf,
  nodeOfMember,
} from './configuration.ts';
import { configurationAt, configurationOf } from './log.ts';
import type { Forgot, Welcome } from './messages.ts';
import { memberRecord } from './records.ts';
import { type Arguments, isMember, type OnlyContext } from './server-context.ts';

/**
 * Recovery from a lost journal. A server without its journal has forgotten its votes and the entries that it
 * acknowledged, so it could violate both if it voted or counted toward a quorum again. The cluster treats the
 * old member as permanently failed. A configuration change (thesis, chapter 4) replaces it with a new member
 * on the same node. This requires a majority whose journals are intact.
 */
export const actions = {
  /** Reports the loss in reply to a heartbeat, because only the leader can change the configuration. */
  reportLostJournal({ context, event }: Arguments): Effect {
    assertEvent(event, 'heartbeat');
    const { term, round } = event;
    return send<Forgot>(event.from, { type: 'forgot', nonce: context.incarnationNonce, term, round });
  },

  becomeMember({ context, event }: Arguments): Effect {
    assertEvent(event, 'welcome');
    context.member = event.member;
    context.hasLostJournal = false;
    return persist(memberRecord(event.member));
  },

  /**
   * Runs on the leader. Adds the replacement member to the target of `reconfigure`. Once the committed
   * configuration includes that member, sends the server its new id. Until then, another leader may assign the same id
   * to another incarnation.
   */
  replaceMember({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'forgot');
    const { readmissions, term } = context;
    const node = nodeOf(event.from);
    const all = membersOf(configurationOf(context.log));
    const current = latestOf(all, node);
    if (current === undefined) return [];
    // Ignore a report that the member's acknowledgements have overtaken. The node may have got its id from an earlier
    // leader, and a new id would cost it its vote.
    if (event.round <= (context.progress.get(current)?.appendedRound ?? 0)) return [];
    const known = readmissions.get(node);
    // Ignore a delayed message from an earlier incarnation.
    if (known !== undefined && event.round < known.round) return [];
    const isKnown = known?.nonce === event.nonce;
    if (isKnown && isMember(context, known.member)) {
      readmissions.set(node, { ...known, round: event.round });
      return [send<Welcome>(event.from, { type: 'welcome', term, nonce: event.nonce, member: known.member })];
    }
    // Never reuse the id of another incarnation, even one that has left the configuration.
    const used = [
      current,
      known?.member ?? current,
      ...membersOf(configurationAt(context.log, context.log.commitIndex)),
    ];
    const member = isKnown ? known.member : nextIncarnationOf(latestOf(used, node) ?? current);
    readmissions.set(node, { nonce: event.nonce, member, round: event.round });
    const { voters, learners } = context.target ?? defaultTarget(configurationOf(context.log));
    const replace = (other: Member): Member => (nodeOfMember(other) === node ? member : other);
    context.target = { voters: voters.map(replace), learners: learners.map(replace) };
    return [];
  },
};

export const guards = {
  hasLostJournal: ({ context }: OnlyContext) => context.hasLostJournal,
  /**
   * True unless the `welcome` is addressed to an earlier incarnation or comes from the leader of an older
   * term.
   */
  isForThisIncarnation: ({ context, event }: Arguments) =>
    event.type === 'welcome' && event.nonce === context.incarnationNonce && event.term >= context.term,
  /**
   * True if the heartbeat is addressed to another member id, because the leader does not know this server's
   * new id yet.
   */
  isForPreviousMember: ({ context, event }: Arguments) =>
    event.type === 'heartbeat' && (event.to ?? context.node) !== context.member,
};
