import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { moduleBeside, nodeArguments, ROOT } from '../../files.ts';

const MAIN = nodeArguments(moduleBeside('../../../src/cli/main', import.meta.url));

/** The exit status and output of a CLI process. */
export interface Ended {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * A per-test folder that holds the test's files and the temporary folder of the CLI processes that it starts.
 */
export class Workplace implements Disposable {
  readonly path = mkdtempSync(join(tmpdir(), 'synod-test-'));
  readonly #temporary = mkdtempSync(join(this.path, 'temporary-'));

  file(name: string, content: string): string {
    const path = join(this.path, name);
    writeFileSync(path, content);
    return path;
  }

  /** The temporary files that the processes left behind, excluding the cache of the tsx loader. */
  get leftBehind(): string[] {
    return readdirSync(this.#temporary).filter((name) => !name.startsWith('tsx-'));
  }

  /** Runs the CLI and waits for it to exit. */
  run(args: readonly string[], input = '', env?: NodeJS.ProcessEnv): Promise<Ended> {
    return ended(this.start(args, input, env));
  }

  /** Starts the CLI. If `input` is omitted, its standard input stays open. */
  start(args: readonly string[], input?: string, env?: NodeJS.ProcessEnv): ChildProcess {
    const child = spawn(process.execPath, [...MAIN, ...args], {
      cwd: ROOT,
      env: { ...process.env, TMPDIR: this.#temporary, NO_COLOR: '1', ...env },
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    if (input !== undefined) child.stdin?.end(input);
    return child;
  }

  [Symbol.dispose](): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

/** Collects the output of a process until it exits. */
export function ended(child: ChildProcess): Promise<Ended> {
  let stdout = '';
  let stderr = '';
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
  });
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (status) => resolve({ status, stdout, stderr }));
  });
}
