import { stat } from 'node:fs/promises';
import { Command } from 'commander';
import type { JournalKind } from '../../../actors/storage/memory.ts';
import { inert } from '../../../actors/support/inert.ts';
import type { Hosting } from '../../cluster/create-on-hosts.ts';
import type { TestbedOptions } from '../../cluster/testbed/testbed.ts';
import { EXIT_FAILED, EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import { CLUSTER_PROTOCOL_NAMES } from '../../tools/built-in-protocols.ts';
import { scriptSession } from '../../tools/inspector/sessions/script-session.ts';
import { compareLines, drawComparison } from '../../tools/scenario/compare.ts';
import { readExpected } from '../../tools/scenario/folder.ts';
import type { Progress } from '../../tools/scenario/run-script.ts';
import { parseScenario } from '../../tools/scenario/scenario.ts';
import { Master } from '../../tools/shell/master.ts';
import { isTerminal, runShell } from '../../tools/shell/shell.ts';
import { colorsFor } from '../../tools/shell/terminal.ts';
import { journalOption, nameOfInput, readInput, reading, STANDARD_INPUT } from '../input.ts';
import { type InspectArguments, showPage, withInspect } from '../inspect-option.ts';
import { withTlsOptions } from '../network-arguments.ts';
import { writeError, writeOut } from '../output/streams.ts';
import { protocolOption } from '../protocol-option.ts';
import { runFolder } from '../run-folder.ts';
import { testbedIn, withTestbedOptions } from '../testbed-arguments.ts';

interface RunArguments extends InspectArguments, TestbedOptions {
  readonly protocol?: string;
  readonly journal: JournalKind;
  readonly hosts: boolean;
  readonly expect?: string;
  readonly trace?: string;
  readonly verbose: boolean;
  readonly json: boolean;
}

/** The arguments, with `--on` and its companions resolved. */
type RunPlan = Omit<RunArguments, 'hosts'> & Pick<Hosting, 'hosts'>;

/** `synod run`: runs a script, or every script of a folder against its expected output. */
export function runCommand(setExitStatus: (status: number) => void): Command {
  const command = withInspect(
    new Command('run'),
    'play the script in the simulator, and watch it in a browser',
  )
    .description('Run a scenario script on a new cluster and print its output.')
    .argument(
      '[path]',
      'a script, - for standard input, or a folder in which each NAME.test is checked against NAME.sol; omit it at a terminal to type the commands',
    )
    .addOption(protocolOption(CLUSTER_PROTOCOL_NAMES, 'override the protocol that the script names'))
    .addOption(journalOption())
    .option('--hosts', 'run each node in its own process instead of a thread; crashes use kill -9', false)
    .option('--expect <file>', 'compare the output with this file; exit with status 1 if it differs')
    .option('--trace <file>', 'write a trace of node events and messages to this file (single script only)')
    .option('--verbose', 'log each command and its effect to stderr', false)
    .option('--json', 'print one JSON line per script (folder only)', false);
  return withTlsOptions(withTestbedOptions(command)).action(
    async (path: string | undefined, options: RunArguments) => {
      if (options.inspect)
        return setExitStatus(await interruptible((signal) => inspectScript(path, options, signal)));
      if (path === undefined && !isTerminal(process.stdin, process.stdout))
        command.error("error: missing required argument 'path'");
      const plan = { ...options, hosts: testbedIn(options) ?? options.hosts };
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
  await showPage(
    await scriptSession(nameOfInput(path), await readInput(path), options.protocol),
    options,
    signal,
  );
  return EXIT_OK;
}

async function runTyped(options: RunPlan, signal: AbortSignal): Promise<number> {
  const { protocol, journal, hosts, trace } = options;
  for (const name of ['expect', 'json', 'verbose'] as const)
    if (options[name]) throw new UsageError(`--${name} requires the path of a script or a folder`);
  await using master = new Master({ protocol, journal, hosts, trace, warn, signal });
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
  if (path !== STANDARD_INPUT && (await isFolder(path))) {
    if (options.expect !== undefined)
      throw new UsageError(
        '--expect requires a single script. Scripts in a folder are compared with their NAME.sol files',
      );
    if (options.trace !== undefined) throw new UsageError('--trace requires a single script, not a folder');
    const { protocol, journal, hosts } = options;
    return runFolder(path, { protocol, journal, hosts, json: options.json, signal, watch, warn });
  }
  if (options.json) throw new UsageError('--json requires a folder. A single script prints its own output');

  const scenario = parseScenario(nameOfInput(path), await readInput(path), options.protocol);
  const expected = options.expect === undefined ? undefined : await readExpected(options.expect);
  const printed: string[] = [];
  await scenario.run({
    journal: options.journal,
    hosts: options.hosts,
    trace: options.trace,
    signal,
    watch,
    warn,
    print: (line) => {
      writeOut(`${inert(line)}\n`);
      if (expected !== undefined) printed.push(line);
    },
  });
  const comparison = expected && compareLines(expected, printed);
  if (comparison === undefined) return EXIT_OK;
  process.stderr.write(`${drawComparison(comparison, colorsFor(process.stderr))}\n`);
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
