import type { Readable } from 'node:stream';
import { Command } from 'commander';
import { Cluster } from '../../cluster/cluster.ts';
import { connectAny } from '../../cluster/connect-cluster.ts';
import type { Members } from '../../cluster/network/network-options.ts';
import { interruptible } from '../../support/exit-status.ts';
import { nameOfChoice } from '../../tools/built-in-protocols.ts';
import { NoApplicationsError } from '../../tools/simulation/load-protocol.ts';
import { loadUserApplications } from '../../tools/simulation/user-applications.ts';
import { applicationOption, CALLS_HELP } from '../application-option.ts';
import { runInspectedShell } from '../inspected-shell.ts';
import {
  addressList,
  type NetworkArguments,
  networkOptionsOf,
  withNetworkOptions,
} from '../network-arguments.ts';
import { messageWithCode } from '../output/service-log.ts';
import { writeError } from '../output/streams.ts';

interface ConnectArguments extends NetworkArguments {
  readonly application?: string;
}

/** `synod connect`: opens an interactive shell for a remote cluster. */
export function connectCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('connect')
    .description('Open an interactive shell for a running cluster.')
    .argument('<addresses>', 'addresses of one or more nodes: host0:7400,host1:7400', addressList)
    .addOption(applicationOption(CALLS_HELP));
  return withNetworkOptions(command).action(
    async (members: Members | readonly string[], options: ConnectArguments) => {
      setExitStatus(await interruptible((signal) => connect(members, options, process.stdin, signal)));
    },
  );
}

/** Connects to the cluster and runs the commands read from `input`. */
async function connect(
  members: Members | readonly string[],
  options: ConnectArguments,
  input: Readable,
  signal: AbortSignal,
): Promise<number> {
  const user = await loadUserApplications(options.application);
  await using cluster = await connectAny({
    ...networkOptionsOf(options),
    members,
    onNodeEnded: () => {},
    onWarning: (warning) => writeError(`${messageWithCode(warning)}\n`),
  });
  if (options.application !== undefined && !(cluster instanceof Cluster))
    throw new NoApplicationsError(nameOfChoice(cluster));
  const shell = {
    user,
    input,
    output: process.stdout,
    errors: process.stderr,
    greeting: `${cluster.nodes.length} nodes running ${nameOfChoice(cluster)}`,
    historyFile: undefined,
    signal,
  };
  return await runInspectedShell(cluster, shell, {});
}
