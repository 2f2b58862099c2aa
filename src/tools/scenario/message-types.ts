/* The messages at which `crashBefore` and `crashAfter` can crash a node. */
import { EVENTUAL_MESSAGES } from '../../cluster/eventual/eventual-cluster.ts';
import { PROTOCOLS } from '../../cluster/protocols.ts';
import { TRANSACTION_MESSAGES } from '../../cluster/transactions/transaction-cluster.ts';
import { excerpt } from '../../support/text.ts';
import type { ProtocolKind } from './actions.ts';
import { type Argument, present } from './command.ts';
import { LineError } from './errors.ts';

interface Messages {
  /** Undefined for a user's protocol, whose cluster checks the type. */
  readonly types: readonly string[] | undefined;
  /** Other common names of some types. */
  readonly aliases?: Readonly<Record<string, string>>;
  readonly examples: { readonly crashBefore: string; readonly crashAfter: string };
  readonly details: string;
}

const TRANSACTIONS: Messages = {
  types: TRANSACTION_MESSAGES,
  aliases: { PREPARE: 'VOTE-REQ', ROLLBACK: 'ABORT' },
  examples: { crashBefore: '0 COMMIT', crashAfter: '1 VOTE-YES' },
  details:
    'MESSAGE is one of these. The leader sends VOTE-REQ, and then COMMIT or ABORT. A follower responds with ' +
    'VOTE-YES, VOTE-NO or VOTE-READ, and then with ACK. It sends DECISION-REQ if it misses the decision.',
};

export const MESSAGES: Readonly<Record<ProtocolKind, Messages>> = {
  paxos: {
    types: PROTOCOLS.paxos.messages,
    examples: { crashBefore: '0 p2a', crashAfter: '0 p2a' },
    details:
      'MESSAGE is one of these. A leader sends p1a once, and then p2a and decision for each slot. An acceptor responds with p1b and p2b.',
  },
  raft: {
    types: PROTOCOLS.raft.messages,
    examples: { crashBefore: '1 appended', crashAfter: '1 appended' },
    details:
      'MESSAGE is one of these. A candidate sends preVote and requestVote, and gets preVoteReply and voteReply. ' +
      'A leader sends appendEntries, gets appended, and sends commit.',
  },
  '2pc': TRANSACTIONS,
  'paxos-commit': TRANSACTIONS,
  eventual: {
    types: EVENTUAL_MESSAGES,
    examples: { crashBefore: '0 entries', crashAfter: '0 entries' },
    details:
      'MESSAGE is one of these. A server sends new writes as entries, and gets a receipt. ' +
      'A server that catches up sends syncRequest, and gets syncPiece.',
  },
  module: {
    types: undefined,
    examples: { crashBefore: '0 read', crashAfter: '0 read' },
    details: 'MESSAGE is one of the `messages` in the definition of your protocol.',
  },
};

/** Reads a message type of a protocol. For a built-in protocol, the letter case does not matter. */
export function messageArgument(protocol: ProtocolKind): Argument<unknown, string> {
  const { types, aliases = {} } = MESSAGES[protocol];
  return {
    label: 'MESSAGE',
    read(line) {
      const word = present(line.word(), 'MESSAGE');
      if (types === undefined) return word;
      const names = [...types, ...Object.keys(aliases)];
      const name = names.find((known) => known.toLowerCase() === word.toLowerCase());
      if (name !== undefined) return aliases[name] ?? name;
      throw new LineError(`${protocol} has no message "${excerpt(word)}". Use one of ${names.join(', ')}`);
    },
  };
}
