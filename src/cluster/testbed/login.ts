import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { basename } from 'node:path';
import { threadFile } from '../../../actors/platform/worker-threads.ts';
import { isTypeScript } from '../../../actors/support/module-files.ts';
import { posixQuoted } from '../../support/text.ts';

/** The line that a host's shell prints first. It distinguishes a failed login from a missing installation. */
export const LOGGED_IN = 'synod has logged in';

/** The options that would make a node run the master's code, or compete for the port of its debugger. */
const OWN_OPTION = /^(?:-e|-p|-pe|--eval|--print|--input-type|--inspect[\w-]*)(?:=|$)/;

/** Returns the options of Node.js that the nodes inherit from the master. */
export function inheritedOptions(execArgv: readonly string[] = process.execArgv): string[] {
  const isOwn = (word: string, index: number): boolean =>
    OWN_OPTION.test(word.startsWith('-') ? word : execArgv[index - 1]!);
  return execArgv.filter((word, index) => !isOwn(word, index));
}

/** Returns the path of the `synod` executable. */
export function executable(): string {
  return threadFile('../../cli/main', import.meta.url);
}

/**
 * Returns whether the process of a login command may carry the user's other logins, as an SSH client with `ControlMaster`
 * does. {@link spawnWatchdog} can rule that out only if it runs `ssh` itself, and `-M` does not override its option.
 */
export function mayBeShared([program, ...options]: readonly string[]): boolean {
  return basename(program!, '.exe') !== 'ssh' || options.some((option) => /^-\w*M/.test(option));
}

/**
 * Starts `synod watchdog`.
 * @param login The command that runs a program on another machine, or undefined for this one.
 */
export function spawnWatchdog(login: readonly string[] | undefined): ChildProcessWithoutNullStreams {
  const main = executable();
  const synod = [...(isTypeScript(main) ? inheritedOptions() : []), main];
  if (login === undefined) return spawn(process.execPath, [...synod, 'watchdog']);
  // SSH still uses a shared connection that the user has opened.
  const unshared = mayBeShared(login) ? [] : ['-o', 'ControlMaster=no'];
  // Without the terminal, SSH fails instead of prompting, and Ctrl-C leaves it to the master to close in order.
  const child = spawn(login[0]!, [...unshared, ...login.slice(1), 'sh'], {
    detached: process.platform !== 'win32',
  });
  child.stdin.write(scriptFor(synod));
  return child;
}

/**
 * Returns the line that a host's shell runs. As arguments, its paths would need quotes for SSH, but none for a command such
 * as `docker exec`. The master sends nothing more until the watchdog greets it, because the shell would consume that.
 */
function scriptFor(synod: readonly string[]): string {
  const main = synod.at(-1)!;
  const run = `"$node" ${synod.map(posixQuoted).join(' ')}`;
  const commands = [
    `echo; echo ${posixQuoted(LOGGED_IN)}`,
    `cd ${posixQuoted(process.cwd())} 2> /dev/null`,
    `test -f ${posixQuoted(main)} || { echo ${posixQuoted(`synod: ${main} does not exist`)}; exit 1; }`,
    // A version manager often adds Node.js only to the PATH of interactive shells.
    `node=${posixQuoted(process.execPath)}; test -x "$node" || node=node`,
    `exec ${run} watchdog`,
  ];
  return `${commands.join('; ')}\n`;
}
