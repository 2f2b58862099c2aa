import { type BigIntStats, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { realClock } from '../real-time.ts';
import { tableFilesIn, tablePath } from './tables/manifest.ts';

/*
 * To look through the files of a large store takes seconds. Who closes them notes how the system knows them: its clock of
 * changes goes on with whatever is done to a file, and nobody can set it back. As long as that is the same, they are as
 * they were when they were in use.
 */

/** Some systems note changes by ticks of 10 ms. */
const TICK_MS = 10;
const TICKS_MAX = 3;

/** Notes how the environment of a folder was left. Without the note it is only looked through again. */
export async function noteClosed(folder: string): Promise<void> {
  try {
    for (let tick = 0; tick < TICKS_MAX && !isAsClosed(folder); tick++) {
      if (tick > 0) await new Promise<void>((resolve) => realClock.after(TICK_MS, resolve));
      writeFileSync(noteOf(folder), stampOf(filesOf(folder)));
    }
  } catch {
    // A full disk, for example.
  }
}

/** Has the next start look through the files: a disk may damage them without the system knowing. */
export function forgetClosed(folder: string): void {
  rmSync(noteOf(folder), { force: true });
}

/** Whether nothing has changed the environment since it was closed. */
export function isAsClosed(folder: string): boolean {
  try {
    const files = filesOf(folder);
    const notedNs = statOf(noteOf(folder)).mtimeNs;
    // A change within the tick of the note would not show.
    const isCertain = files.every(({ ctimeNs }) => ctimeNs < notedNs);
    return isCertain && readFileSync(noteOf(folder), 'latin1') === stampOf(files);
  } catch {
    return false;
  }
}

function stampOf(files: readonly BigIntStats[]): string {
  return files.flatMap(({ ino, size, mtimeNs, ctimeNs }) => [ino, size, mtimeNs, ctimeNs]).join(' ');
}

function statOf(path: string): BigIntStats {
  return statSync(path, { bigint: true });
}

function filesOf(folder: string): BigIntStats[] {
  return [join(folder, 'data.mdb'), ...tableFilesIn(folder).map((number) => tablePath(folder, number))].map(
    statOf,
  );
}

function noteOf(folder: string): string {
  return join(folder, 'closed');
}
