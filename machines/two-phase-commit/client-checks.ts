import { isBinary, isWellFormedString } from '../../actors/encoding/plain-data.ts';
import { isNonNegativeInteger } from '../shared/integers.ts';
import {
  type Commit,
  type DelayVoteNext,
  type JournalRequest,
  READ_KEYS_MAX,
  type Read,
  type Scan,
} from './client-messages.ts';
import { KEY_BYTES_MAX } from './transaction.ts';

/** The argument that XState passes to a guard. */
interface Arguments {
  readonly event: { readonly type: string };
}

/** Guards that validate client messages. A node ignores a malformed message and sends no response. */
export const checks = {
  isCommit({ event }: Arguments): boolean {
    const { session, first, below, transactions, fromSlot = 0, inquiry = 0 } = event as Fields<Commit>;
    return (
      isNonNegativeInteger(session) &&
      isNonNegativeInteger(first) &&
      isNonNegativeInteger(below) &&
      isNonNegativeInteger(fromSlot) &&
      isNonNegativeInteger(inquiry) &&
      Array.isArray(transactions) &&
      transactions.every((each) => isBinary(each))
    );
  },

  isRead({ event }: Arguments): boolean {
    const { keys } = event as Fields<Read>;
    return (
      Array.isArray(keys) && keys.length > 0 && keys.length <= READ_KEYS_MAX && keys.every(isWellFormedString)
    );
  },

  isScan({ event }: Arguments): boolean {
    const { start } = event as Fields<Scan>;
    return isWellFormedString(start) && Buffer.byteLength(start) <= KEY_BYTES_MAX;
  },

  isJournalRequest({ event }: Arguments): boolean {
    return isNonNegativeInteger((event as Fields<JournalRequest>).start);
  },

  isDelay({ event }: Arguments): boolean {
    return isNonNegativeInteger((event as Fields<DelayVoteNext>).ms);
  },
};

/** The fields of a message before validation: each may be missing or have any type. */
type Fields<Message> = { readonly [Field in keyof Message]?: unknown };
