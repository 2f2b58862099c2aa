import { SynodError } from '../../../actors/support/errors.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import { withinTime } from '../../support/time-limit.ts';
import type { Commands } from '../scenario/command.ts';
import { command } from '../scenario/command.ts';
import { Language } from '../scenario/language.ts';
import { NO_APPLICATIONS, type UserApplications } from '../simulation/user-applications.ts';
import { type ClusterCommands, commandsOf, readCommand } from './cluster-commands.ts';
import { CommandRecording } from './command-recording.ts';
import { type ControlSession, controlCommands } from './control-commands.ts';
import { isCausedByFault, isLocal, withRemedy } from './remedies.ts';
import { SCHEDULING } from './script-writer.ts';
import { type Interpreter, type LineContext, type Suggestions, untilAborted } from './shell.ts';
import type { ShellOutput, ShellScope } from './shell-language.ts';

/** A scheduled crash may follow the response to a command. The prompt waits for it at most this long. */
const CRASH_WAIT_MS = 1000;

export interface ClusterShellOptions {
  /** Starts the inspector unless it is running, and returns its URL. */
  readonly inspect: () => Promise<string>;
  /** The URL of a user's protocol or variant, which a saved scenario names. */
  readonly module?: string | undefined;
  readonly user?: UserApplications | undefined;
}

/** Runs the commands of `synod start` and `synod connect`. */
export class ClusterShell implements Interpreter {
  readonly language: Language<ShellScope, ControlSession>;
  readonly #cluster: AnyCluster;
  readonly #recording: CommandRecording | undefined;
  readonly #controls: Commands<ShellScope, ControlSession>;
  readonly #hasApplication: boolean;
  #scheduledCrashes = 0;

  static async open(cluster: AnyCluster, options: ClusterShellOptions): Promise<ClusterShell> {
    const commands = commandsOf(cluster, options.user?.applications);
    await commands.open();
    return new ClusterShell(cluster, commands, options);
  }

  private constructor(
    cluster: AnyCluster,
    { protocol, commands }: ClusterCommands,
    { inspect, module, user = NO_APPLICATIONS }: ClusterShellOptions,
  ) {
    const place = isLocal(cluster) ? 'local' : 'remote';
    this.#cluster = cluster;
    this.#hasApplication = user.applications.length > 0;
    this.#recording =
      place === 'local'
        ? new CommandRecording({ protocol, module, application: user.module, nodes: cluster.nodes })
        : undefined;
    this.#controls = controlCommands(this.#recording);
    const inspectCommand = command<ShellScope, ShellOutput, []>({
      arguments: [],
      async act({ print, note }) {
        print(await inspect());
        note('open this URL in a browser');
      },
    });
    this.language = new Language<ShellScope, ControlSession>(protocol, place, {
      ...commands,
      ...this.#controls,
      inspect: inspectCommand,
    });
  }

  get suggestions(): Suggestions {
    const { protocol, place } = this.language;
    const [first] = this.#cluster.nodes;
    const isOwn = protocol === 'module' || this.#hasApplication;
    let use: Suggestions[number] = ['set colour blue', 'store a value, which `get colour` reads'];
    if (protocol === 'module') use = ['help request', 'see how to send a message to an actor'];
    if (this.#hasApplication) use = ['help execute', 'see how to call your application'];
    const watch = ['inspect', 'watch the nodes in a browser'] as const;
    if (place === 'remote')
      return [['status', 'see which nodes are up'], isOwn ? use : ['scan', 'list the keys'], watch];
    if (protocol === '2pc')
      return [use, ['crashBefore 0 COMMIT', 'then set the key again, and `get colour` is blocked'], watch];
    const effect = protocol === 'eventual' || protocol === 'module' ? 'the effect' : 'who leads';
    return [use, [`crash ${first}`, `crash a node; \`status\` shows ${effect}`], watch];
  }

  async run(line: string, context: LineContext): Promise<void> {
    const cluster = this.#cluster;
    const typed = readCommand(this.language, line, cluster);
    if (typed === undefined) return;
    const { act, ...recorded } = typed;
    const { name } = typed.action;
    const session = { ...context, language: this.language };
    if (name in this.#controls) return act(session);
    const up = cluster.nodes.filter((node) => cluster.isUp(node));
    try {
      await untilAborted(act(session), context.signal);
      this.#recording?.record(recorded);
      if (SCHEDULING.includes(name)) this.#scheduledCrashes += 1;
    } catch (error) {
      this.#recording?.record({
        ...recorded,
        omission: isResult(name, error) ? undefined : 'it has not succeeded',
      });
      const isExplained = this.language.obstacleTo(typed.action) !== undefined;
      throw error instanceof SynodError && !isExplained
        ? withRemedy(error, cluster, context.isInteractive)
        : error;
    } finally {
      if (context.isInteractive && this.#scheduledCrashes > 0 && name !== 'crash')
        await this.#reportCrashes(up, context);
    }
  }

  async #reportCrashes(wereUp: readonly number[], { note }: LineContext): Promise<void> {
    const cluster = this.#cluster;
    if ('settled' in cluster) await withinTime(CRASH_WAIT_MS, cluster.settled());
    for (const node of cluster.nodes.filter((id) => wereUp.includes(id) && !cluster.isUp(id))) {
      this.#scheduledCrashes -= 1;
      note(`node ${node} has crashed; \`status\` shows the effect, and \`restart ${node}\` repairs it`);
    }
  }
}

/** Returns whether a script has the same effect as a failed command, and prints the failure as its result. */
function isResult(name: string, error: unknown): boolean {
  if (!isCausedByFault(error) || SCHEDULING.includes(name) || name === 'allClear') return false;
  // Without a leader, a prompt keeps its transaction open, whereas a script ends it.
  return !(name === 'commit' && error.code === 'SYNOD_NO_LEADER');
}
