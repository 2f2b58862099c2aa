import type { Address } from '../../../../actors/core/address.ts';
import { checksumOf } from '../../../../actors/hosts/simulated/seed.ts';
import { formatId, type TransactionId } from '../../../../machines/shared/transaction-id.ts';
import type { Opened } from '../../../../machines/two-phase-commit/client-messages.ts';
import type { JournalRecord } from '../../../../machines/two-phase-commit/journal.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { GroupDiskListener } from '../group-disks.ts';

const NAME = 'ids are unique';

/** No two requests get the same session id. This holds across a restore, because clients keep their sessions. */
export class SessionIdsAreUnique {
  readonly #requests = new Map<number, string>();

  opened(client: Address, { session, nonce }: Opened): void {
    const request = `the request ${nonce} of ${client}`;
    const earlier = this.#requests.get(session) ?? request;
    if (earlier !== request)
      throw new Violation(NAME, `the session ${formatId(session)} was opened for ${earlier} and ${request}`);
    this.#requests.set(session, request);
  }
}

/** All votes on a transaction id are votes on the same group, whether or not that group commits. */
export class TransactionIdsAreUnique implements GroupDiskListener {
  readonly #groups = new Map<TransactionId, string>();

  recorded(disk: string, { group, kind, count, transactions }: JournalRecord): void {
    if (kind !== 'READY') return;
    const identity = `${group} ${checksumOf(transactions)}`;
    for (let id = group; id < group + count; id++) {
      if ((this.#groups.get(id) ?? identity) !== identity)
        throw new Violation(
          NAME,
          `${disk} voted on ${formatId(id)}, which is the id of an earlier transaction`,
        );
      this.#groups.set(id, identity);
    }
  }
}
