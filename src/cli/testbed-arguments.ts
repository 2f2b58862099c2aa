import type { Command } from 'commander';
import type { JournalKind } from '../../actors/storage/memory.ts';
import { type Testbed, type TestbedOptions, testbedOf } from '../cluster/testbed/testbed.ts';
import { UsageError } from '../support/exit-status.ts';
import { writeError } from './output/streams.ts';

interface ProcessArguments extends TestbedOptions {
  readonly hosts?: boolean | number;
  readonly journal: JournalKind;
  readonly trace?: string;
}

/** The command also needs `withTlsOptions`. */
export function withTestbedOptions(command: Command): Command {
  return command
    .option(
      '--on <hosts>',
      'run the nodes on these machines in turn: host0,host1,user@host2:7500 (default port: 7400)',
    )
    .option('--via <command>', 'the command that logs in to a host of --on (default: ssh)');
}

/**
 * Returns the testbed of `--on`, if that is given.
 * @throws UsageError if `--on` or `--hosts` conflicts with another flag.
 */
export function testbedIn(options: ProcessArguments): Testbed | undefined {
  const { on, hosts, journal, trace } = options;
  if (on !== undefined && hosts)
    throw new UsageError('--on cannot be combined with --hosts, which runs all nodes on this machine');
  const flag = on === undefined ? hosts && '--hosts' : '--on';
  if (flag && journal === 'memory')
    throw new UsageError(`${flag} requires --journal lmdb, because nodes are crashed with kill -9`);
  if (flag && trace !== undefined)
    throw new UsageError(`--trace cannot be combined with ${flag}, because processes do not share a clock`);
  const testbed = testbedOf(options, '--');
  return testbed && { ...testbed, note: (line) => writeError(`synod: ${line}\n`) };
}

/** Returns the default number of nodes: the usual one, or more so that each host has a node. */
export function nodesOn(testbed: Testbed | undefined, usual: number): number {
  return Math.max(usual, testbed?.hosts.length ?? 0);
}
