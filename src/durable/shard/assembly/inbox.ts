import { TopicWarnings } from '../../../../machines/shared/topic-warnings.ts';
import { keyOf } from '../../messages/addresses.ts';
import { placeActor } from '../../messages/placement.ts';
import { isRejected, restoredOperationsIn, StoredOperations } from '../delivery/stored-operations.ts';
import { UnreadWarnings } from '../delivery/unread-warnings.ts';
import type { WithQueries } from './queries.ts';
import type { Setup } from './setup.ts';

/** Accepts the operations that a backup has left in the journal, and then those that arrive in the inbox. */
export function assembleInbox({ options, listener }: Setup, parts: WithQueries) {
  const { node, nodes, backend } = options;
  const { clock, transaction, notices, reads, journal, outgoing, held, intake, wakeUps, summaryOf } = parts;
  const stored = new StoredOperations(transaction, (found) => {
    const { operation } = found;
    if (isRejected(operation)) notices.deadLetter(operation, 'rejected');
    else if (placeActor(keyOf(operation), nodes) === node) intake.acceptStored(found);
    // A direct INSERT can name any shard.
    else outgoing.push(operation);
  });
  stored.accept(restoredOperationsIn(journal));
  const { inbox, lending } = backend;
  const warnings = lending?.peers.warnings ?? new TopicWarnings((warning) => transaction.warn(warning));
  const unread = inbox && new UnreadWarnings(inbox, warnings, summaryOf);
  inbox?.listen({
    accept(operations, deleted) {
      const done = (): void => {
        deleted();
        unread!.check();
      };
      const accept = (): void => {
        stored.accept(operations);
        if (operations.length === 0) done();
        else transaction.afterDurable(done);
      };
      const probe = (): void => intake.probe(operations.map(({ operation }) => operation));
      // A shard that drains waits for the outcomes of promises, which may be held behind a timer.
      clock.defer(() => reads.when(stored, probe, accept, () => listener.isServing() || held.count > 0));
    },
    isBusyWith: (machine) => wakeUps.isBusyWith(machine),
  });
  return { ...parts, stored };
}
