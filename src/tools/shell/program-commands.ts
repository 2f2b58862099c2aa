import type { Address, Message } from '../../../actors/core/address.ts';
import { nodeOf, roleOf } from '../../../actors/core/address.ts';
import { ProgramCluster, QUERY_MS_MAX } from '../../cluster/programs/program-cluster.ts';
import { NodeDownError } from '../../errors.ts';
import { withinTime } from '../../support/time-limit.ts';
import type { Commands } from '../scenario/command.ts';
import { command } from '../scenario/command.ts';
import { LineReader } from '../scenario/line-reader.ts';
import { address, jsonOf, message, stateText } from '../scenario/programs/program-values.ts';
import type { ShellOutput, ShellScope } from './shell-language.ts';
import { faultCommands, node, printStatus, withHelpAndExit } from './shell-language.ts';

type Session = ShellOutput & { readonly cluster: ProgramCluster };

/** The number of actors of each node that the status shows. */
const ACTORS_MAX = 5;

const anyAddress = address<ShellScope>((id, scope) => node.read(new LineReader(id), scope));

/** Shell commands for a user's protocol. */
export const programCommands: Commands<ShellScope, Session> = withHelpAndExit({
  request: command<ShellScope, Session, [Address, Message]>({
    arguments: [anyAddress, message],
    meaning: 'send a message until an actor responds, and print the response',
    async act({ cluster, print }, to, request) {
      if (!cluster.isUp(Number(nodeOf(to)))) throw new NodeDownError(nodeOf(to));
      await ProgramCluster.checkRole(cluster, to);
      print(jsonOf(await cluster.request(to, request)));
    },
  }),
  ...faultCommands<Session>((id) => `node ${id} is down`),
  status: command<ShellScope, Session, []>({
    arguments: [],
    meaning: 'show the actors and the counters of each node',
    async act(session) {
      await printProgramStatus(session, session.cluster);
    },
  }),
});

/** Returns whether all nodes have responded. */
export async function printProgramStatus(
  output: Pick<ShellOutput, 'print'>,
  cluster: ProgramCluster,
): Promise<boolean> {
  const [{ nodes, cut }, actors] = await Promise.all([
    cluster.status(),
    // A blocked thread never responds. A node in another process is left out before this limit.
    withinTime(QUERY_MS_MAX + 1000, cluster.actors({ depth: 0, actorsMax: ACTORS_MAX + 1 })),
  ]);
  const rows = nodes.map(({ node: id, up, tally }) => {
    if (tally === undefined) return [id, up ? 'unresponsive' : 'down', '', '', ''];
    const states = (actors?.[id] ?? []).map((actor, index) =>
      index < ACTORS_MAX ? `${roleOf(actor.address)}: ${stateText(actor.value)}` : '…',
    );
    return [id, 'up', states.join('\n'), tally.messages, tally.flushes];
  });
  printStatus(output, ['node', 'state', 'actors', 'messages', 'flushes'], rows, cut);
  return nodes.every(({ tally }) => tally !== undefined);
}
