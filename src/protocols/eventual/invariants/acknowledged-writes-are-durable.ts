import { Violation } from '../../../tools/simulation/violation.ts';
import type { ServerDisk, ServerDiskListener, ServerDisks } from '../server-disks.ts';
import { follows, nameOf, type Write } from '../write-history.ts';

/** The range of counters that a server assigned to the writes in one client message. */
export interface AcceptedWrites {
  readonly origin: number;
  readonly first: number;
  readonly last: number;
}

/**
 * Checks that a write is on its server's disk before it is acknowledged, and that it stays there. The journal
 * may drop a write only if the disks still hold it, or have a successor.
 */
export class AcknowledgedWritesAreDurable implements ServerDiskListener {
  /** Keyed by the client's attachment and the number of its message. */
  readonly #accepted = new Map<string, AcceptedWrites>();

  /** Records that a server accepted a client message, and checks that it did so only once. */
  onAccepted(node: string, attachment: string, number: number, accepted: AcceptedWrites): void {
    const name = `${attachment} ${number}`;
    if (this.#accepted.has(name))
      throw new Violation(
        'writes are applied once',
        `${node} accepted message ${number} of ${attachment} twice`,
      );
    this.#accepted.set(name, accepted);
  }

  /** Checks an acknowledgement that a server sent to a client. */
  onAcknowledged(node: string, attachment: string, number: number, disks: ServerDisks): void {
    const accepted = this.#accepted.get(`${attachment} ${number}`);
    if (accepted === undefined)
      throw new Violation(
        'acknowledged writes are durable',
        `${node} acknowledged message ${number}, which it never accepted`,
      );
    const { origin, first, last } = accepted;
    const { ever } = disks.of(node);
    for (let counter = first; counter <= last; counter++) {
      if (ever.has(origin, counter)) continue;
      throw new Violation(
        'acknowledged writes are durable',
        `${node} acknowledged ${origin}:${counter} before persisting it`,
      );
    }
  }

  dropped(node: string, writes: readonly Write[], disk: ServerDisk): void {
    const unstored = writes.filter(({ origin, counter }) => !disk.stored.has(origin, counter));
    if (unstored.length === 0) return;
    const { held, versions } = disk;
    for (const write of unstored) {
      if (held.has(write.origin, write.counter)) continue;
      const kept = versions.get(write.key) ?? [];
      if (kept.some((other) => other === write || follows(other, write))) continue;
      throw new Violation(
        'acknowledged writes are retained',
        `the journal of ${node} dropped ${nameOf(write)}, which is not in the store`,
      );
    }
  }
}
