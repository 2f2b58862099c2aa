import type { TopicWarnings } from '../../../../machines/shared/topic-warnings.ts';
import { UnreadBacklogError } from '../../logic/errors.ts';
import type { MachineSummary } from '../../messages/executor-messages.ts';
import type { Inbox } from '../backend.ts';
import { DELAY_WARNING_MS } from '../limiter/protocol.ts';

/** Warns once of each backlog that stays in the inbox for long, because no queue or actor shows its operations. */
export class UnreadWarnings {
  readonly #inbox: Inbox;
  readonly #warnings: TopicWarnings;
  readonly #summaryOf: (machine: string) => MachineSummary | undefined;
  #delayed: readonly (string | null)[] = [];

  constructor(
    inbox: Inbox,
    warnings: TopicWarnings,
    summaryOf: (machine: string) => MachineSummary | undefined,
  ) {
    this.#inbox = inbox;
    this.#warnings = warnings;
    this.#summaryOf = summaryOf;
  }

  /** Called after each read that has left operations behind, or that follows such a read. */
  check(): void {
    const before = this.#delayed;
    this.#delayed = this.#inbox.delayedFor(DELAY_WARNING_MS);
    for (const machine of before)
      if (!this.#delayed.includes(machine)) this.#warnings.forget(topicOf(machine));
    for (const machine of this.#delayed.filter((delayed) => !before.includes(delayed))) {
      const queue = machine === null ? undefined : this.#summaryOf(machine)?.jobQueue;
      this.#warnings.warnOnce(
        topicOf(machine),
        () => new UnreadBacklogError(machine, queue, DELAY_WARNING_MS),
      );
    }
  }
}

function topicOf(machine: string | null): string {
  return `unread ${JSON.stringify(machine)}`;
}
