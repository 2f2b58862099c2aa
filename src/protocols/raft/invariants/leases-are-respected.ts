import { hasValidLease } from '../../../../machines/raft/rules/read-index.ts';
import type { ServerContext } from '../../../../machines/raft/server-context.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

const NAME = 'leases are respected';

/**
 * A server that has heard from a leader neither campaigns nor votes for an election timeout, even if it restarts. No
 * later leader is elected while a lease is valid (Raft thesis, sections 4.2.3 and 6.4.1). The first rule is also checked
 * if no read relies on it.
 */
export class LeasesAreRespected {
  /** When each node last supported a leader, which may be itself, on its own clock. */
  readonly #grantedMs = new Map<string, number>();
  /** The running servers that consider themselves leaders. */
  readonly #leaders = new Map<string, ServerContext>();

  grants({ node, clock }: ServerContext): void {
    this.#grantedMs.set(node, clock.now());
  }

  /** Without lease reads, a server may replace a leader as soon as their connection closes. */
  losesLeader({ node, settings }: ServerContext): void {
    if (settings.reads !== 'lease') this.#grantedMs.delete(node);
  }

  /** A leader gives up its lease before it asks a successor to start an election. */
  succeeds({ node }: ServerContext): void {
    this.#grantedMs.delete(node);
  }

  /** Checks a server's part in an election that no leader has asked for. */
  elects({ node, clock, settings }: ServerContext, deed: 'campaigns' | 'votes'): void {
    const grantedMs = this.#grantedMs.get(node);
    if (grantedMs === undefined) return;
    const elapsedMs = clock.now() - grantedMs;
    if (elapsedMs >= settings.electionTimeoutMs) return;
    throw new Violation(
      NAME,
      `${node} ${deed} ${elapsedMs.toFixed(1)} ms after it granted a lease, but must wait ${settings.electionTimeoutMs} ms`,
    );
  }

  becameLeader(server: ServerContext): void {
    const holder = [...this.#leaders.values()].find(
      (other) => other.term < server.term && hasValidLease(other),
    );
    this.#leaders.set(server.node, server);
    if (holder === undefined) return;
    throw new Violation(
      NAME,
      `${server.node} leads term ${server.term}, while ${holder.node} holds a lease of term ${holder.term}`,
    );
  }

  stoppedLeading(node: string): void {
    this.#leaders.delete(node);
  }
}
