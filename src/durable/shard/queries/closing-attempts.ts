import type { ClosingAttempt } from '../../messages/attempts/remote-attempts.ts';
import type { RemoteAttempts } from '../activations/remote-attempts.ts';
import type { ShardClock } from '../clock.ts';
import type { ExecutorLink, Executors } from '../executors/executors.ts';

/** An executor whose thread is blocked cannot respond. */
const RESPONSE_MS = 300;

interface ClosingAttemptsOptions {
  readonly executors: Executors;
  readonly remote: RemoteAttempts | undefined;
  readonly clock: ShardClock;
}

interface Poll {
  readonly awaited: Set<ExecutorLink>;
  readonly found: ClosingAttempt[][];
  finish(): void;
}

/** Finds the attempts of a shard's actors for which a closing process is waiting. */
export class ClosingAttempts {
  readonly #options: ClosingAttemptsOptions;
  readonly #polls = new Set<Poll>();

  constructor(options: ClosingAttemptsOptions) {
    this.#options = options;
  }

  /** Only its executor knows whether an attempt has started, or is held back. The result is undefined if it is incomplete. */
  list(done: (attempts: ClosingAttempt[] | undefined) => void): void {
    const { executors, remote, clock } = this.#options;
    const poll: Poll = {
      awaited: new Set([...executors.links].filter(({ isHeld }) => isHeld)),
      found: [],
      finish: () => {
        cancel();
        this.#polls.delete(poll);
        const detached = remote === undefined ? [] : remote.running;
        done(poll.awaited.size > 0 ? undefined : detached?.concat(poll.found.flat()));
      },
    };
    const cancel = clock.after(RESPONSE_MS, poll.finish);
    this.#polls.add(poll);
    for (const link of poll.awaited) link.tasks.push({ kind: 'listAttempts' });
    if (poll.awaited.size === 0) poll.finish();
  }

  noteListed(link: ExecutorLink, attempts: readonly ClosingAttempt[]): void {
    for (const { awaited, found, finish } of this.#polls) {
      if (awaited.delete(link)) found.push(attempts.map(([key, path]) => [key, path, link.process]));
      if (awaited.size === 0) finish();
    }
  }
}
