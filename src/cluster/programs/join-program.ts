import { protocolOfProgram } from '../../../actors/core/user-programs.ts';
import { assertNotOnNodeThread } from '../../../actors/hosts/threads/nodes/nested-host.ts';
import type { Rule } from '../../../actors/support/options.ts';
import { checkOptions, optionsOf, required, text } from '../../../actors/support/options.ts';
import type { MemberOptions } from '../join-cluster.ts';
import type { NodeGroupOptions } from '../node-group.ts';
import { GROUP_RULES } from '../node-group.ts';
import { memberRules, startMember } from '../start-member.ts';
import type { ThreadOptions } from '../start-on-threads.ts';
import { THREAD_RULES } from '../start-on-threads.ts';
import { ProgramCluster } from './program-cluster.ts';
import type { ProgramOptions } from './start-program.ts';
import { PROGRAM_RULES, referenceTo } from './start-program.ts';

/** Options for {@link joinProgram}. */
export interface JoinProgramOptions
  extends ProgramOptions,
    MemberOptions,
    NodeGroupOptions,
    Pick<ThreadOptions, 'journalBytesMax' | 'memoryMbMax' | 'loadingMsMax'> {}

const NEVER_JOINS: Rule = {
  expected: 'omitted, because the members of a program are fixed',
  accepts: (value) => value === false,
};

/**
 * Runs one node of your own roles in this process, and connects it to the other nodes. Resolves when its actors
 * are running. A new cluster first waits for all members. If the call fails, the node is stopped before the
 * promise rejects.
 *
 * Before the node starts its actors, it waits up to 3 s to finish connecting to the members that have
 * responded.
 *
 * The node stores the program's `name` in its data folder, and sends the name when it connects. The node
 * rejects a folder or a peer with another name. In those errors, `name: 'chain'` appears as `program chain`.
 *
 * @throws NoQuorumError if the node has not started within `timeoutMs`. By default, there is no limit.
 * @throws BadOptionError if an option is invalid.
 * @example
 * const members = { 0: 'host0:7400', 1: 'host1:7400', 2: 'host2:7400' };
 * const options = { name: 'chain', program: './chain.ts', node: 0, members, dataDir: './data', tls: './host0' };
 * await using member = await joinProgram(options);
 * await member.request('0/replica', { type: 'write', value: 7 });
 */
export async function joinProgram(options: JoinProgramOptions): Promise<ProgramCluster> {
  assertNotOnNodeThread();
  const { journalBytesMax, memoryMbMax, loadingMsMax } = THREAD_RULES;
  const rules = {
    ...PROGRAM_RULES,
    ...GROUP_RULES,
    ...memberRules(options),
    joins: NEVER_JOINS,
    dataDir: required(text),
    journalBytesMax,
    memoryMbMax,
    loadingMsMax,
  };
  checkOptions(required(optionsOf<JoinProgramOptions>(rules)), options);
  return startMember(options, () => ({
    protocol: protocolOfProgram(options.name),
    program: referenceTo(options),
    make: (host, group, afterwards) =>
      new ProgramCluster(host, { ...group, protocol: options.name, messages: options.messages }, afterwards),
  }));
}
