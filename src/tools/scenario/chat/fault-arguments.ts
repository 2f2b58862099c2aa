/* The arguments of the crashes at a message of Paxos and Raft, in scripts and at the prompt. */
import { PROTOCOLS, type ProtocolName } from '../../../cluster/protocols.ts';
import { excerpt } from '../../../support/text.ts';
import { type Argument, type Commands, command, present } from '../command.ts';
import { LineError } from '../errors.ts';

export type CrashMoment = 'crashBefore' | 'crashAfter';

const HELP: Readonly<Record<ProtocolName, { readonly example: string; readonly details: string }>> = {
  paxos: {
    example: '0 p2a',
    details:
      'MESSAGE is one of these. A leader sends p1a once, and then p2a and decision for each slot. An acceptor responds with p1b and p2b.',
  },
  raft: {
    example: '1 appended',
    details:
      'MESSAGE is one of these. A candidate sends preVote and requestVote, and gets preVoteReply and voteReply. ' +
      'A leader sends appendEntries, gets appended, and sends commit.',
  },
};

/** Returns `crashBefore` and `crashAfter`. */
export function crashCommands<Scope, Run>(
  protocol: ProtocolName,
  node: Argument<Scope, number>,
  act: (run: Run, moment: CrashMoment, node: number, message: string) => Promise<void>,
): Commands<Scope, Run> {
  const { messages } = PROTOCOLS[protocol];
  const message: Argument<Scope, string> = {
    label: 'MESSAGE',
    read(line) {
      const word = present(line.word(), 'MESSAGE');
      const type = messages.find((known) => known.toLowerCase() === word.toLowerCase());
      if (type !== undefined) return type;
      throw new LineError(`${protocol} has no message "${excerpt(word)}". Use one of ${messages.join(', ')}`);
    },
  };
  const at = (moment: CrashMoment) =>
    command<Scope, Run, [number, string]>({
      arguments: [node, message],
      ...HELP[protocol],
      act: (run, id, type) => act(run, moment, id, type),
    });
  return { crashBefore: at('crashBefore'), crashAfter: at('crashAfter') };
}
