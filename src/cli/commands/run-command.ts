import { stat } from 'node:fs/promises';
import { Command } from 'commander';
import type { JournalKind } from '../../../actors/storage/memory.ts';
import { inert } from '../../../actors/support/inert.ts';
import type { Hosting } from '../../cluster/create-on-hosts.ts';
import type { TestbedOptions } from '../../cluster/testbed/testbed.ts';
import { EXIT_FAILED, EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import { CLUSTER_PROTOCOL_NAMES } from '../../tools/built-in-protocols.ts';
import { scriptSession } from '../../tools/inspector/sessions/script-session.ts';
import { drawMismatch, isUpdateRequested, runExpecting } from '../../tools/scenario/output/expectation.ts';
import type { Progress } from '../../tools/scenario/run-script.ts';
import { loadScenario } from '../../tools/scenario/scenario.ts';
import { loadUserCode } from '../../tools/scenario/user-code.ts';
import { Master } from '../../tools/shell/master.ts';
import { isTerminal, runShell } from '../../tools/shell/shell.ts';
import { colorsFor } from '../../tools/shell/terminal.ts';
import { applicationOption, CALLS_HELP } from '../application-option.ts';
import { journalOption, nameOfInput, readInput, reading, STANDARD_INPUT } from '../input.ts';
import { type InspectArguments, showPage, withInspect } from '../inspect-option.ts';
import { withTlsOptions } from '../network-arguments.ts';
import { writeError, writeOut } from '../output/streams.ts';
import { protocolOption } from '../protocol-option.ts';
import { runFolder } from '../run-folder.ts';
import { testbedIn, withTestbedOptions } from '../testbed-arguments.ts';

interface RunArguments extends InspectArguments, TestbedOptions {
  readonly protocol?: string;
  readonly application?: string;
  readonly journal: JournalKind;
  readonly hosts: boolean;
  readonly expect?: string;
  readonly trace?: string;
  readonly verbose: boolean;
  readonly json: boolean;
}

/** The arguments, with `--on` and its companions resolved. */
type RunPlan = Omit<RunArguments, 'hosts'> & Pick<Hosting, 'hosts'> & { readonly isPathImplied: boolean };

/** `synod run`: runs a script, or every script of a folder against its expected output. */
export function runCommand(setExitStatus: (status: number) => void): Command {
  const command = withInspect(
    new Command('run'),
    'play the script in the simulator, and watch it in a browser',
  )
    .description('Run a scenario script on a new cluster and print its output.')
    .argument(
      '[path]',
      'a script, or a folder in which each NAME.test is checked against NAME.sol (default: standard input; at a terminal, type the commands)',
    )
    .addOption(protocolOption(CLUSTER_PROTOCOL_NAMES, 'override the protocol that the script names'))
    .addOption(applicationOption(CALLS_HELP))
    .addOption(journalOption())
    .option('--hosts', 'run each node in its own process instead of a thread; crashes use kill -9', false)
    .option('--expect <file>', 'compare the output with this file; exit with status 1 if it differs')
    .option('--trace <file>', 'write a trace of node events and messages to this file (single script only)')
    .option('--verbose', 'log each command and its effect to stderr', false)
    .option('--json', 'print one JSON line per script (folder only)', false)
    .addHelpText(
      'after',
      '\nWith the environment variable SYNOD_UPDATE=1, the output is written to the .sol files.',
    );
  return withTlsOptions(withTestbedOptions(command)).action(
    async (given: string | undefined, options: RunArguments) => {
      const path = given ?? (process.stdin.isTTY ? undefined : STANDARD_INPUT);
      if (options.inspect)
        return setExitStatus(await interruptible((signal) => inspectScript(path, options, signal)));
      if (path === undefined && !isTerminal(process.stdin, process.stdout))
        command.error("error: missing required argument 'path'");
      const plan = {
        ...options,
        hosts: testbedIn(options) ?? options.hosts,
        isPathImplied: given === undefined,
      };
      setExitStatus(
        await interruptible((signal) =>
          path === undefined ? runTyped(plan, signal) : runPath(path, plan, signal),
        ),
      );
    },
  );
}

async function inspectScript(
  path: string | undefined,
  options: RunArguments,
  signal: AbortSignal,
): Promise<number> {
  if (path === undefined || (path !== STANDARD_INPUT && (await isFolder(path))))
    throw new UsageError(
      '--inspect requires the path of one script. For the lessons, run `npx synod simulate --protocol paxos --inspect`',
    );
  const { hosts, on, trace, expect, json, verbose } = options;
  for (const [name, value] of Object.entries({
    hosts,
    on,
    trace,
    expect,
    json,
    verbose,
    journal: options.journal !== 'lmdb',
  }))
    if (value)
      throw new UsageError(
        `--${name} cannot be combined with --inspect, which plays the script in the simulator`,
      );
  await showPage(await scriptSession(nameOfInput(path), await readInput(path), options), options, signal);
  return EXIT_OK;
}

async function runTyped(options: RunPlan, signal: AbortSignal): Promise<number> {
  const { protocol, application, journal, hosts, trace } = options;
  for (const name of ['expect', 'json', 'verbose'] as const)
    if (options[name]) throw new UsageError(`--${name} requires the path of a script or a folder`);
  await using master = new Master(
    { protocol, application, journal, hosts, trace, warn, signal },
    await loadUserCode('synod run', '', options),
  );
  const { greeting, suggestions } = master;
  const { stdin: input, stdout: output, stderr: errors } = process;
  return await runShell(master, {
    input,
    output,
    errors,
    greeting,
    suggestions,
    historyFile: undefined,
    signal,
  });
}

async function runPath(path: string, options: RunPlan, signal: AbortSignal): Promise<number> {
  const watch = options.verbose ? progressPrinter() : undefined;
  const { protocol, application, journal, hosts, trace, expect } = options;
  const running = { journal, hosts, signal, watch, warn };
  const updates = isUpdateRequested();
  if (path !== STANDARD_INPUT && (await isFolder(path))) {
    if (options.expect !== undefined)
      throw new UsageError(
        '--expect requires a single script. Scripts in a folder are compared with their NAME.sol files',
      );
    if (options.trace !== undefined) throw new UsageError('--trace requires a single script, not a folder');
    return runFolder(path, { ...running, protocol, application, updates, json: options.json });
  }
  if (options.json) throw new UsageError('--json requires a folder. A single script prints its own output');

  const content = await readInput(path);
  // Otherwise `synod run $FILE` would pass in CI if the variable were not set.
  if (options.isPathImplied && content.length === 0)
    throw new UsageError("missing required argument 'path', and standard input has no script");
  const scenario = await loadScenario(nameOfInput(path), content, { protocol, application });
  const print = (line: string): void => writeOut(`${inert(line)}\n`);
  if (expect === undefined) {
    await scenario.run({ ...running, trace, print });
    return EXIT_OK;
  }
  const mismatch = await runExpecting(scenario, expect, { ...running, trace, print, updates });
  if (mismatch === 'updated') writeError(`synod: wrote ${expect}\n`);
  if (typeof mismatch !== 'object') return EXIT_OK;
  process.stderr.write(`${drawMismatch(mismatch, colorsFor(process.stderr))}\n`);
  return EXIT_FAILED;
}

async function isFolder(path: string): Promise<boolean> {
  return (await reading(path, stat(path))).isDirectory();
}

function warn(error: Error): void {
  writeError(`synod: ${error.message}\n`);
}

function progressPrinter(): (progress: Progress) => void {
  const colors = colorsFor(process.stderr);
  const startedMs = performance.now();
  return ({ line, source, tookMs, state }) => {
    const at = ((performance.now() - startedMs) / 1000).toFixed(3).padStart(8);
    const took = `${tookMs.toFixed(1)} ms`.padStart(10);
    process.stderr.write(
      `${colors.dim(`${at} s ${took}`)}  ${String(line).padStart(3)}: ${inert(source)}  ${colors.dim(state)}\n`,
    );
  };
}
