import type { Configuration } from '../../../../machines/raft/configuration.ts';
import { nodeOfMember } from '../../../../machines/raft/configuration.ts';
import type { Position } from '../../../../machines/raft/log.ts';
import type { Batch } from '../../../../machines/replication/sessions/batch.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { identityOf } from '../../../tools/simulation/watch/disk-watch.ts';
import { type LogHistory, nameOf } from '../log-history.ts';

const NAME = 'state machine safety';

interface Applied {
  readonly term: number;
  readonly batch: string;
}

/**
 * All replicas apply the same committed entry at each index (Raft thesis, figure 3.2).
 *
 * A replica may apply an entry that lacks only the acknowledgement of its local server while the entry is
 * being flushed, because nothing leaves the node until the flush completes. If the node crashes first, the
 * entry counts as never applied.
 */
export class StateMachineSafety {
  readonly #history: LogHistory;
  /** Entries that nodes have applied before they were committed, by index and node. */
  readonly #early = new Map<number, Map<string, Applied>>();

  constructor(history: LogHistory) {
    this.#history = history;
    history.onCommit(({ index, term, batch }) => {
      for (const [node, early] of this.#early.get(index) ?? []) {
        if (early.term === term && early.batch === batch) continue;
        throw new Violation(
          NAME,
          `${node} applied ${early.batch} of term ${early.term}, but ${nameOf({ index, term })} was committed`,
        );
      }
      this.#early.delete(index);
    });
  }

  /**
   * Checks an entry that a replica applies. `configuration` is the replica's view of the configuration at
   * that entry.
   */
  apply(node: string, { index, term }: Position, batch: Batch, configuration: Configuration): void {
    const identity = identityOf(batch);
    const committed = this.#history.committed(index);
    const applied = `${node} applied ${nameOf({ index, term })}, ${identity}`;
    if (committed !== undefined) {
      if (committed.term === term && committed.batch === identity) return;
      throw new Violation(
        NAME,
        `${applied}, but the committed entry is ${nameOf(committed)}, ${committed.batch}`,
      );
    }
    if (!decidesAlone(configuration, node) && !this.#history.isNearlyCommitted(node, { index, term })) {
      throw new Violation(NAME, `${applied}, which is not committed`);
    }
    const early = this.#early.get(index) ?? new Map<string, Applied>();
    this.#early.set(index, early.set(node, { term, batch: identity }));
  }

  crashed(node: string): void {
    for (const early of this.#early.values()) early.delete(node);
  }
}

/** Returns whether the node is the sole voter, which may apply entries before they are on disk. */
function decidesAlone({ voters, nextVoters }: Configuration, node: string): boolean {
  const deciding = nextVoters.length > 0 ? nextVoters : voters;
  return deciding.length === 1 && nodeOfMember(deciding[0]!) === node;
}
