/* The commands print their plain text through these functions, because it may quote names, values and errors of users. */
import { inertLines } from '../../../actors/support/inert.ts';

export function writeOut(text: string): void {
  process.stdout.write(inertLines(text));
}

export function writeError(text: string): void {
  process.stderr.write(inertLines(text));
}
