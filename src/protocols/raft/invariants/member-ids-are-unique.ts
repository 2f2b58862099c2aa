import { type Member, membersOf, nodeOfMember } from '../../../../machines/raft/configuration.ts';
import type { ServerContext } from '../../../../machines/raft/server-context.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { LogHistory } from '../log-history.ts';

const NAME = 'member ids are unique';

/**
 * A server that has lost its journal takes only a committed member id, which no other incarnation has taken. Any other
 * id may have votes and acknowledgements that the server does not know of. And a leader replaces no member whose
 * journal is intact, once that member has acknowledged its entries.
 */
export class MemberIdsAreUnique {
  readonly #committed = new Set<Member>();
  /** The nonce of the incarnation that has taken each id. */
  readonly #owners = new Map<Member, number>();
  /** The id of each node that had its journal when it last ran. */
  readonly #intact = new Map<string, Member>();

  constructor(history: LogHistory) {
    history.onCommit((position) => {
      for (const member of membersOf(history.configurationAt(position)!)) this.#committed.add(member);
    });
  }

  takes(member: Member, nonce: number): void {
    if (!this.#committed.has(member))
      throw new Violation(NAME, `a server takes the id ${member}, which is in no committed configuration`);
    const owner = this.#owners.get(member) ?? nonce;
    if (owner !== nonce) throw new Violation(NAME, `two incarnations of a server take the id ${member}`);
    this.#owners.set(member, nonce);
    this.#intact.set(nodeOfMember(member), member);
  }

  starts({ node, member, hasLostJournal }: ServerContext): void {
    if (hasLostJournal) this.#intact.delete(node);
    else this.#intact.set(node, member);
  }

  /** A leader has chosen a new id for `node`. */
  replaces({ node: leader, progress }: ServerContext, node: string): void {
    const member = this.#intact.get(node);
    if (member !== undefined && (progress.get(member)?.matchIndex ?? 0) > 0)
      throw new Violation(NAME, `${leader} replaces the member ${member}, whose journal is intact`);
  }
}
