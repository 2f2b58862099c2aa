/*
 * Scenarios are scripts that exercise a cluster, inject faults and print results. parse.ts parses a script
 * with the command table of its grammar (such as chat-grammar.ts or eventual-grammar.ts). run-script.ts then
 * executes it line by line against the state of a run (such as chat-run.ts or eventual-run.ts). expectation.ts
 * compares the output of a script with its expected output.
 */

import { looksLikePath, moduleExists, moduleUrlOf } from '../../../actors/support/module-files.ts';
import { chatroom } from '../../applications/chatroom/application.ts';
import { COORDINATOR_KINDS, type CoordinatorKind } from '../../cluster/transactions/transaction-cluster.ts';
import { linesOf } from '../../support/text.ts';
import { CLUSTER_PROTOCOL_NAMES, type ClusterProtocolName, nameOfChoice } from '../built-in-protocols.ts';
import { NoApplicationsError } from '../simulation/load-protocol.ts';
import type { UserApplications } from '../simulation/user-applications.ts';
import type { ProtocolKind } from './actions.ts';
import { openChatCluster } from './chat/chat-cluster.ts';
import { chatGrammar } from './chat/chat-grammar.ts';
import { BadScenarioError, type Mistake } from './errors.ts';
import { EVENTUAL_COMMANDS, eventualGrammar } from './eventual/eventual-grammar.ts';
import { openStore } from './eventual/eventual-run.ts';
import type { AnyGrammar } from './grammar.ts';
import { type Headings, headingsIn } from './headings.ts';
import { creatorIn } from './open-cluster.ts';
import { commandLines, parseScript, type Script } from './parse.ts';
import { programGrammar } from './programs/program-grammar.ts';
import { type RunOptions, runScript } from './run-script.ts';
import { transactionGrammar } from './transactions/transaction-grammar.ts';
import type { OpenTransactionCluster } from './transactions/transaction-run.ts';
import { loadUserCode, moduleOf, NO_USER_CODE, type Overrides } from './user-code.ts';

/** A fully validated script that is ready to run. */
export interface Scenario {
  readonly file: string;
  readonly protocol: string;
  readonly kind: ProtocolKind;
  readonly script: Script;
  /** Set by the directive `# simulator: seed N`. The script then always runs in the simulator. */
  readonly seed: number | undefined;
  /**
   * Runs the script on its own cluster, which is closed before the promise settles. @throws
   * ScenarioFailedError if a command fails.
   */
  run(options: RunOptions): Promise<void>;
}

/** The grammar for each protocol. */
const grammars: Readonly<
  Record<ClusterProtocolName, (file: string, headings: Headings, user: UserApplications) => AnyGrammar>
> = {
  paxos: (_file, _headings, { applications }) =>
    chatGrammar(openChatCluster('paxos', applications), 'paxos', applications),
  raft: (_file, _headings, { applications }) =>
    chatGrammar(openChatCluster('raft', applications), 'raft', applications),
  '2pc': (file, headings) => commitGrammar(coordinatorOf(file, headings)),
  'paxos-commit': () => commitGrammar('replicated'),
  eventual: () => eventualGrammar({ open: openStore }),
};

function commitGrammar(coordinator: CoordinatorKind): AnyGrammar {
  const choice = { protocol: '2pc', coordinator } as const;
  const open: OpenTransactionCluster = ({ nodes, ...placement }) =>
    creatorIn(placement)({ ...choice, nodes });
  return transactionGrammar(open, nameOfChoice(choice));
}

/**
 * Returns the coordinator kind set by a directive such as `# coordinator: replicated`. The default is
 * `single` (node 0).
 */
function coordinatorOf(file: string, { named }: Headings): CoordinatorKind {
  const heading = named.get('coordinator');
  if (heading === undefined) return 'single';
  const kind = COORDINATOR_KINDS.find((known) => known === heading.name);
  if (kind !== undefined) return kind;
  const what = `unknown coordinator "${heading.name}". Use one of ${COORDINATOR_KINDS.join(', ')}`;
  throw new BadScenarioError(file, [{ line: heading.line, what }]);
}

const DEFAULT_PROTOCOL = 'paxos';

/**
 * Loads the modules that a script needs, and then parses it.
 * @throws BadScenarioError if the script is invalid, or a module cannot be used.
 */
export async function loadScenario(
  file: string,
  content: string,
  overrides: Overrides = {},
): Promise<Scenario> {
  return parseScenario(file, content, overrides.protocol, await loadUserCode(file, content, overrides));
}

/**
 * Parses and validates a script. The protocol is taken from the `protocol` argument, then from a `# protocol:
 * NAME` directive before the first command, and otherwise inferred from the first command.
 * @throws BadScenarioError listing every invalid line, or if the script has no commands.
 */
export function parseScenario(
  file: string,
  content: string,
  protocol?: string,
  code = NO_USER_CODE,
): Scenario {
  const { protocol: chosen, grammar, doubts } = dialectOf(file, content, protocol, code);
  const script = parseScript(grammar, file, content, doubts);
  const seed = seedOf(file, content);
  if (commandLines(content).length === 0) {
    const what =
      'the script is empty: it contains no commands. Check that this is the right file, and that it was saved';
    throw new BadScenarioError(file, [{ line: undefined, what }]);
  }
  return {
    file,
    protocol: chosen,
    kind: grammar.protocol,
    script,
    seed,
    async run(options) {
      if (seed !== undefined && (options.hosts || options.trace !== undefined)) {
        const what =
          'it runs in the simulator, which rules out --hosts, --on and --trace. Omit that option, or the line "# simulator"';
        throw new BadScenarioError(file, [{ line: undefined, what }]);
      }
      return runScript(script, file, { seed, ...options });
    },
  };
}

function seedOf(file: string, content: string): number | undefined {
  const lines = linesOf(content);
  const line = lines.findIndex((source) => /^\s*#+\s*simulator\s*:\s*(?:seed|\d)/i.test(source)) + 1;
  if (line === 0) return undefined;
  const [, seed] = /seed\s+(\d{1,15})\s*(?:#.*)?$/i.exec(lines[line - 1]!) ?? [];
  if (seed !== undefined && commandLines(content).every((command) => command.line > line))
    return Number(seed);
  throw new BadScenarioError(file, [
    { line, what: 'write "# simulator: seed 1", with any whole number, before the first command' },
  ]);
}

/** The protocol that a script has selected. */
export interface Dialect {
  /** A built-in name, or the path or URL of a module. */
  readonly protocol: string;
  readonly grammar: AnyGrammar;
  /** Comments that look like directives but have no effect. */
  readonly doubts: readonly Mistake[];
}

/** Selects the protocol as {@link parseScenario} does. @throws BadScenarioError if it does not exist. */
export function dialectOf(file: string, content: string, override?: string, code = NO_USER_CODE): Dialect {
  const headings = headingsIn(content);
  const { variant, user } = code;
  const protocol = override ?? protocolOf(file, content, headings);
  const base = grammarOf(file, variant?.of ?? protocol, headings, user);
  const problem = user.applications.length > 0 ? obstacleToApplications(base, user) : undefined;
  if (problem !== undefined)
    throw new BadScenarioError(file, [{ line: headings.named.get('application')?.line, what: problem }]);
  const grammar: AnyGrammar = {
    ...base,
    open: (environment) => base.open({ ...environment, variant: variant?.url }),
  };
  return {
    protocol,
    grammar,
    doubts: doubtsOf(headings, variant === undefined ? protocol : `a variant of ${variant.of}`),
  };
}

function obstacleToApplications(
  { protocol, commands }: AnyGrammar,
  { applications }: UserApplications,
): string | undefined {
  if (commands.execute === undefined)
    return new NoApplicationsError(protocol === 'module' ? 'a protocol of your own' : protocol).message;
  if (applications.some(({ name, module }) => name === chatroom.name && module !== chatroom.module))
    return `scripts need the built-in application "${chatroom.name}". Give them a copy of yours that has another name`;
  return undefined;
}

function grammarOf(file: string, protocol: string, headings: Headings, user: UserApplications): AnyGrammar {
  if (Object.hasOwn(grammars, protocol))
    return grammars[protocol as ClusterProtocolName](file, headings, user);
  if (!moduleExists(protocol))
    throw new BadScenarioError(file, [{ line: undefined, what: unknownProtocol(protocol) }]);
  return programGrammar(moduleUrlOf(protocol));
}

function doubtsOf({ named, doubts }: Headings, protocol: string): readonly Mistake[] {
  const coordinator = named.get('coordinator');
  if (coordinator === undefined || protocol === '2pc') return doubts;
  if (protocol === 'paxos-commit' && coordinator.name === 'replicated') return doubts;
  return [
    ...doubts,
    { line: coordinator.line, what: `the coordinator directive applies only to 2pc, not to ${protocol}` },
  ];
}

function protocolOf(file: string, content: string, { named }: Headings): string {
  const heading = named.get('protocol');
  if (heading !== undefined) {
    if (Object.hasOwn(grammars, heading.name)) return heading.name;
    if (looksLikePath(heading.name)) return moduleOf(file, 'protocol', heading);
    throw new BadScenarioError(file, [{ line: heading.line, what: unknownProtocol(heading.name) }]);
  }
  const command = commandLines(content)[0]?.source.split(/\s/, 1)[0] ?? '';
  return EVENTUAL_COMMANDS.some((name) => name.toLowerCase() === command.toLowerCase())
    ? 'eventual'
    : DEFAULT_PROTOCOL;
}

function unknownProtocol(name: string): string {
  return `unknown protocol "${name}". Use one of ${CLUSTER_PROTOCOL_NAMES.join(', ')}, or the path of a module`;
}
