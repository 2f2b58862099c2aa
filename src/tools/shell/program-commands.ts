import type { Address, Message } from '../../../actors/core/address.ts';
import { nodeOf } from '../../../actors/core/address.ts';
import { ProgramCluster } from '../../cluster/programs/program-cluster.ts';
import { NodeDownError } from '../../errors.ts';
import type { Commands } from '../scenario/command.ts';
import { command } from '../scenario/command.ts';
import { LineReader } from '../scenario/line-reader.ts';
import { address, jsonOf, message } from '../scenario/programs/program-values.ts';
import { promptFaults } from './prompt-faults.ts';
import type { ShellOutput, ShellScope } from './shell-language.ts';
import { node, statusCommand } from './shell-language.ts';

type Session = ShellOutput & { readonly cluster: ProgramCluster };

const anyAddress = address<ShellScope>((id, scope) => node.read(new LineReader(id), scope));

/** Shell commands for a user's protocol. */
export const programCommands: Commands<ShellScope, Session> = {
  request: command<ShellScope, Session, [Address, Message]>({
    arguments: [anyAddress, message],
    example: '0/server {"type":"read"}',
    details: 'ADDRESS is a node and one of the roles that status shows.',
    async act({ cluster, print }, to, request) {
      if (!cluster.isUp(Number(nodeOf(to)))) throw new NodeDownError(nodeOf(to));
      await ProgramCluster.checkRole(cluster, to);
      print(jsonOf(await cluster.request(to, request)));
    },
  }),
  ...promptFaults<Session>('module', { describeCrash: (id) => `node ${id} is down` }),
  status: statusCommand('"flushes" counts how often a node has written its journal to disk.'),
};
