import { createInterface } from 'node:readline';
import { inert } from '../../../actors/support/inert.ts';
import { jsonLine } from '../../tools/inspector/http.ts';

/** The parts of `process` that `synod actors` uses. */
export interface Terminal {
  readonly stdin: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly stdout: NodeJS.WritableStream & { readonly isTTY?: boolean };
  readonly stderr: NodeJS.WritableStream;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Prints inert lines. Resolves with false if the output is closed. */
export function print(terminal: Terminal, lines: readonly string[]): Promise<boolean> {
  return write(terminal, lines.map((line) => `${inert(line)}\n`).join(''));
}

export function printJson(terminal: Terminal, value: unknown): Promise<boolean> {
  return write(terminal, jsonLine(value));
}

/** Waits for a slow reader, so that the output does not accumulate in memory. */
function write({ stdout }: Terminal, text: string): Promise<boolean> {
  return new Promise((resolve) => stdout.write(text, (error) => resolve(!error)));
}

/** Writes an inert line to standard error. */
export function note({ stderr }: Terminal, line: string): void {
  stderr.write(`${inert(line)}\n`);
}

/** Asks a question. Resolves with false unless the user agrees before the input ends or `signal` is aborted. */
export async function confirm(
  { stdin, stderr }: Terminal,
  question: string,
  signal: AbortSignal,
): Promise<boolean> {
  signal.throwIfAborted();
  stderr.write(`${inert(question)} [y/N] `);
  // The terminal stays in line mode, in which Ctrl-C raises SIGINT.
  const lines = createInterface({ input: stdin, terminal: false, signal });
  try {
    for await (const line of lines) return /^y(es)?$/i.test(line.trim());
    stderr.write('\n');
    return false;
  } finally {
    lines.close();
  }
}
