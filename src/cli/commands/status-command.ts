import { Command } from 'commander';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { connectAny } from '../../cluster/connect-cluster.ts';
import { EventualCluster } from '../../cluster/eventual/eventual-cluster.ts';
import type { Members } from '../../cluster/network/network-options.ts';
import { ProgramCluster } from '../../cluster/programs/program-cluster.ts';
import { EXIT_FAILED, EXIT_OK, UsageError } from '../../support/exit-status.ts';
import { nameOfChoice } from '../../tools/built-in-protocols.ts';
import { printStatus, statusOf } from '../../tools/shell/status.ts';
import {
  addressList,
  type NetworkArguments,
  networkOptionsOf,
  withNetworkOptions,
} from '../network-arguments.ts';
import { messageWithCode } from '../output/service-log.ts';
import { writeError, writeOut } from '../output/streams.ts';
import { type PostgresArguments, postgresOptionsOf, withPostgresOptions } from '../postgres-arguments.ts';
import { describeFolder, describeSchema } from '../stored-format.ts';

interface StatusArguments extends NetworkArguments, PostgresArguments {
  readonly data?: string;
  readonly connect?: Members | readonly string[];
}

const print = (line: string): void => writeOut(`${line}\n`);

/**
 * `synod status`: prints the output of the shell's `status` command, and why nodes are down. Needs only one
 * reachable node, not a quorum.
 */
export function statusCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('status')
    .description(
      'Show the nodes of a cluster: which are up, which is the leader, and the progress of each. With --data or --postgres, show the format of the stored data instead.',
    )
    .option('--data <folder>', 'a data folder, which may be in use')
    .option('--connect <addresses>', 'addresses of one or more nodes: host0:7400,host1:7400', addressList);
  return withNetworkOptions(withPostgresOptions(command)).action(async (options: StatusArguments) => {
    const { connect: members, data } = options;
    const given = (['connect', 'data'] as const).filter((name) => options[name] !== undefined);
    if (given.length > 1) throw new UsageError('--connect and --data cannot be used together');
    const postgres = postgresOptionsOf(options, given, process.env);
    if (members === undefined) {
      if (data === undefined && postgres === undefined)
        throw new UsageError('specify --connect, --data or --postgres');
      return print(data === undefined ? await describeSchema(postgres!) : describeFolder(data));
    }
    const note = (line: string): void => writeError(`${line}\n`);
    const events = { onNodeEnded: () => {}, onWarning: (warning: Error) => note(messageWithCode(warning)) };
    await using cluster = await connectAny(
      { ...networkOptionsOf(options), members, ...events },
      { needsNoMajority: true },
    );
    const id = cluster.id === undefined ? '' : ` in cluster ${cluster.id}`;
    note(`synod: ${await countMembers(cluster)} nodes running ${nameOfChoice(cluster)}${id}`);
    const isServing = await printStatusOf(cluster);
    for (const node of cluster.nodes) {
      const reason = cluster.whyDown(node);
      if (reason !== undefined) print(`node ${node} is down (${reason})`);
    }
    // Only a user's protocol itself knows how many nodes it needs.
    if (!isServing && !(cluster instanceof ProgramCluster))
      print('the cluster is unavailable: too few nodes are up and connected');
    setExitStatus(isServing ? EXIT_OK : EXIT_FAILED);
  });
}

/**
 * Counts the members of the cluster. A node started with `--join` is listed even if it has not been added,
 * and only the leader knows whether that node is a member.
 */
async function countMembers(cluster: AnyCluster): Promise<number> {
  if (!(cluster instanceof Cluster)) return cluster.nodes.length;
  const { nodes } = await cluster.status();
  return nodes.filter(({ member }) => member !== 'none').length;
}

/** Prints the status and returns whether enough nodes are up to serve requests. */
async function printStatusOf(cluster: AnyCluster): Promise<boolean> {
  const status = await statusOf(cluster);
  printStatus(status, print, process.stdout.isTTY === true);
  if (cluster instanceof ProgramCluster) return status.rows.every(({ state }) => state === 'up');
  if (cluster instanceof EventualCluster) {
    return true;
  }
  if (cluster instanceof Cluster) {
    return cluster.hasQuorum();
  }
  return cluster.nodes.every((node) => cluster.isUp(node));
}
