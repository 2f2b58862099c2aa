/* The arguments of the faults of two-phase commit, in scripts and at the prompt. */

import {
  TRANSACTION_MESSAGES,
  type TransactionMessageType,
} from '../../../cluster/transactions/transaction-cluster.ts';
import { excerpt } from '../../../support/text.ts';
import { type Argument, present, wholeNumber } from '../command.ts';
import { LineError } from '../errors.ts';

/** Common alternative names for two of the messages. */
const ALIASES: Readonly<Record<string, TransactionMessageType>> = { PREPARE: 'VOTE-REQ', ROLLBACK: 'ABORT' };

export const MESSAGE_DETAILS: string =
  'MESSAGE is one of these. The leader sends VOTE-REQ, and then COMMIT or ABORT. A follower responds with ' +
  'VOTE-YES, VOTE-NO or VOTE-READ, and then with ACK. It sends DECISION-REQ if it misses the decision.';

export const voteDelay: Argument<unknown, number> = wholeNumber('ms', 0, 600_000);

export const message: Argument<unknown, TransactionMessageType> = {
  label: 'MESSAGE',
  read(line) {
    const word = present(line.word(), 'MESSAGE');
    const name = word.toUpperCase();
    const known = TRANSACTION_MESSAGES.find((type) => type === name);
    const type = known ?? (Object.hasOwn(ALIASES, name) ? ALIASES[name] : undefined);
    if (type !== undefined) return type;
    throw new LineError(
      `unknown message "${excerpt(word)}". Use one of ${[...TRANSACTION_MESSAGES, ...Object.keys(ALIASES)].join(', ')}`,
    );
  },
};
