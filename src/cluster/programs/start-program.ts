import type { ProgramReference } from '../../../actors/core/program.ts';
import { protocolOfProgram } from '../../../actors/core/user-programs.ts';
import { readClusterFile } from '../../../actors/storage/folder/cluster-file.ts';
import { moduleUrlOf } from '../../../actors/support/module-files.ts';
import {
  anything,
  checkOptions,
  listOf,
  optionsOf,
  type Rule,
  type Rules,
  required,
  text,
  whole,
} from '../../../actors/support/options.ts';
import { GROUP_RULES, type NodeGroupOptions } from '../node-group.ts';
import { programWarningEmitter } from '../node-warnings.ts';
import type { StartNodes } from '../start-on-threads.ts';
import { checkDataDir, startOnThreads, THREAD_RULES, type ThreadOptions } from '../start-on-threads.ts';
import { ProgramCluster } from './program-cluster.ts';

/** Identifies a user's program. */
export interface ProgramOptions {
  /** The name in reports and in the inspector. A data folder opens only under the name that created it. */
  readonly name: string;
  /** The URL or path of a module that exports a `program` function, which returns the roles of a node. */
  readonly program: URL | string;
  /** Plain data that the `program` function receives as its second argument. */
  readonly options?: unknown;
  /** The message types that `crashBefore` and `crashAfter` accept. By default, they accept any type. */
  readonly messages?: readonly string[] | undefined;
}

/** Options for {@link startProgram}. */
export interface StartProgramOptions extends ProgramOptions, NodeGroupOptions, ThreadOptions {
  /** The number of nodes. They are named `'0'`, `'1'` and so on. */
  readonly nodes: number;
}

export const MODULE: Rule = required({
  expected: 'the URL or path of a module',
  accepts: (value) => value instanceof URL || text.accepts(value),
});

export const PROGRAM_RULES: Rules<ProgramOptions> = {
  // The name becomes part of file names.
  name: required({
    expected: 'a name of letters, digits, hyphens and underscores',
    accepts: (value) => typeof value === 'string' && /^[\w-]+$/.test(value),
  }),
  program: MODULE,
  options: anything,
  messages: listOf('message types', text.accepts),
};

const START_OPTIONS = required(
  optionsOf<StartProgramOptions>({
    ...PROGRAM_RULES,
    nodes: required(whole(1)),
    ...GROUP_RULES,
    ...THREAD_RULES,
  }),
);

/** The data folders and traces of Synod's own programs have these names. */
const BUILT_IN_NAMES: readonly string[] = ['paxos', 'raft', '2pc', 'paxos-commit', 'eventual', 'actors'];

export function referenceTo({ program, options = {} }: ProgramOptions): ProgramReference {
  return { module: moduleUrlOf(program), options };
}

/**
 * Runs your own roles on worker threads, with one thread and one journal for each node. Resolves when the
 * actors of all nodes are running. If a node cannot start, all threads are stopped before the promise rejects.
 *
 * @throws BadOptionError if an option is invalid.
 * @throws ModuleFailedError if the program cannot be loaded.
 * @example
 * await using cluster = await startProgram({ name: 'chain', program: './chain.ts', nodes: 3 });
 * await cluster.request('0/replica', { type: 'write', value: 7 });
 */
export async function startProgram(options: StartProgramOptions): Promise<ProgramCluster> {
  checkOptions(START_OPTIONS, options);
  checkDataDir(options);
  const { name, dataDir } = options;
  // An older folder has the bare name of its program, even if that is a built-in one.
  const hasBareName =
    dataDir !== undefined && BUILT_IN_NAMES.includes(name) && readClusterFile(dataDir)?.protocol === name;
  return startProgramWith(startOnThreads, options, hasBareName ? name : storedNameOf(name));
}

/** Returns the protocol in the data folder of a program whose nodes share a process. */
export function storedNameOf(name: string): string {
  return BUILT_IN_NAMES.includes(name) ? protocolOfProgram(name) : name;
}

/** @param protocol The name for data folders and handshakes. */
export function startProgramWith(
  startNodes: StartNodes,
  options: StartProgramOptions,
  protocol: string,
): Promise<ProgramCluster> {
  const nodes = Array.from({ length: options.nodes }, (_, node) => String(node));
  const { onNodeEnded, onNodeRestarted, restartsMax, onWarning = programWarningEmitter() } = options;
  const events = { onNodeEnded, onNodeRestarted, restartsMax, onWarning };
  return startNodes(
    // An arbitrary protocol cannot be assumed to recover a node that has lost its files.
    { protocol, nodes, program: referenceTo(options), damaged: 'refuse', events, threads: options },
    (host, group, afterwards) =>
      new ProgramCluster(host, { ...group, protocol: options.name, messages: options.messages }, afterwards),
    (cluster) => cluster.start(),
  );
}
