import { PassThrough, Writable } from 'node:stream';
import { CommanderError } from 'commander';
import { type ActorSystem, createActorSystem } from 'synod';
import { actorsCommand } from '../../../../src/cli/commands/actors-command.ts';
import { moduleBeside } from '../../../files.ts';
import type { Ended } from '../synod-process.ts';
import type { Config } from './shop-machines.ts';

export type Machines = typeof import('./shop-machines.ts');
export type Shop = ActorSystem<Machines>;

export const MACHINES: URL = moduleBeside('./shop-machines', import.meta.url);

/** Has an escape sequence, a C1 control, a bidirectional override and a line break. */
export const HOSTILE = '\x1b[2J\x9b\u202e\nforged';

export function openShop(
  options: { dataDir?: string; threads?: number; config?: Config; listenMetrics?: number } = {},
): Promise<Shop> {
  return createActorSystem<Machines>({
    machines: MACHINES,
    threads: 1,
    onActorFailed() {},
    onWarning() {},
    ...options,
  });
}

export interface User {
  readonly command?: typeof actorsCommand;
  /** Answers the request for confirmation. Without it, standard input is not a terminal. */
  readonly answer?: () => Promise<string>;
  readonly onOutput?: () => void;
  /** Whether standard output is a pipe whose reader has exited. */
  readonly isPipeClosed?: boolean;
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs `synod actors` in this process. */
export async function runActors(
  args: readonly string[],
  { answer, onOutput, isPipeClosed, env = {}, command = actorsCommand }: User = {},
): Promise<Ended> {
  const ended = { status: 0, stdout: '', stderr: '' };
  const stdin = Object.assign(new PassThrough(), { isTTY: answer !== undefined });
  const output = (name: 'stdout' | 'stderr') =>
    new Writable({
      write(chunk, _, done) {
        if (name === 'stdout' && isPipeClosed) return done(new Error('write EPIPE'));
        ended[name] += chunk;
        if (name === 'stdout') onOutput?.();
        if (String(chunk).endsWith('[y/N] ')) void answer!().then((line) => stdin.write(line));
        done();
      },
    });
  const setStatus = (status: number) => {
    ended.status = status;
  };
  await command(setStatus, { stdin, stdout: output('stdout'), stderr: output('stderr'), env })
    .parseAsync(args, { from: 'user' })
    .catch((error: unknown) => {
      if (!(error instanceof CommanderError)) throw error;
      setStatus(2);
    });
  return ended;
}

// biome-ignore lint/suspicious/noExplicitAny: the tests check the shape of parsed JSON.
export function jsonLines(text: string): any[] {
  return text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));
}
