import type { Configuration } from '../../../../machines/raft/configuration.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { type Change, type LogHistory, nameOf } from '../log-history.ts';

const NAME = 'one change at a time';

/**
 * Checks that a configuration reaches a disk only after the previous one is committed (Raft thesis, section
 * 4.1), and that it differs by a single step: learners are added or removed, or a joint configuration starts
 * or ends (section 4.3).
 */
export function watchChanges(history: LogHistory): void {
  history.onChange((change) => {
    const { previous } = change;
    const description = `${nameOf(change)} sets ${show(change.configuration)} after ${show(previous.configuration)}`;
    if (!history.isCommitted(previous.at))
      throw new Violation(NAME, `${description}, which is not committed (${nameOf(previous.at)})`);
    if (!isOneStep(change)) throw new Violation(NAME, description);
  });
}

function isOneStep({ previous: { configuration: from }, configuration: to }: Change): boolean {
  if (from.nextVoters.length > 0) return to.nextVoters.length === 0 && areSame(to.voters, from.nextVoters);
  return areSame(to.voters, from.voters);
}

function areSame(some: readonly string[], others: readonly string[]): boolean {
  return some.join(' ') === others.join(' ');
}

function show({ voters, nextVoters, learners }: Configuration): string {
  return [
    `(${voters})`,
    nextVoters.length > 0 && `to (${nextVoters})`,
    learners.length > 0 && `and (${learners})`,
  ]
    .filter(Boolean)
    .join(' ');
}
