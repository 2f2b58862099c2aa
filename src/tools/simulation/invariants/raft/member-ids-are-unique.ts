import { type Member, membersOf } from '../../../../../machines/raft/configuration.ts';
import type { LogHistory } from '../../protocols/raft/log-history.ts';
import { Violation } from '../../violation.ts';

const NAME = 'member ids are unique';

/**
 * A server that has lost its journal takes only a committed member id, which no other incarnation has taken. Any other
 * id may have votes and acknowledgements that the server does not know of.
 */
export class MemberIdsAreUnique {
  readonly #committed = new Set<Member>();
  /** The nonce of the incarnation that has taken each id. */
  readonly #owners = new Map<Member, number>();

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
  }
}
