import stringWidth from 'string-width';
import { inert } from '../../../actors/support/inert.ts';
import { print, type Terminal } from './terminal.ts';

/** The number of rows that are held back to determine the widths of the columns. */
const BATCH_ROWS = 1000;
/** A longer cell shifts the rest of its row. It is not cut, so that ids can be copied. */
const WIDTH_MAX = 80;

type Row = readonly string[];

/** Aligns rows into columns. */
export function aligned(rows: readonly Row[], widths: readonly number[] = widthsOf(rows)): string[] {
  return rows.map((row) =>
    row
      .map(inert)
      .map((cell, column) => cell + ' '.repeat(Math.max(0, (widths[column] ?? 0) - stringWidth(cell))))
      .join('  ')
      .trimEnd(),
  );
}

/** Prints a table of any length in constant memory, or nothing if it has no rows. Returns the number of rows. */
export async function printTable<Item>(
  terminal: Terminal,
  heading: Row,
  items: AsyncIterable<Item> | Iterable<Item>,
  rowOf: (item: Item) => Row,
): Promise<number> {
  let rows = [heading];
  let widths: readonly number[] | undefined;
  let count = 0;
  const flush = () => {
    widths ??= widthsOf(rows);
    const lines = aligned(rows, widths);
    rows = [];
    return print(terminal, lines);
  };
  for await (const item of items) {
    count += 1;
    if (rows.push(rowOf(item)) >= BATCH_ROWS) await flush();
  }
  if (count > 0) await flush();
  return count;
}

function widthsOf(rows: readonly Row[]): number[] {
  return (rows[0] ?? []).map((_, column) =>
    Math.min(WIDTH_MAX, Math.max(...rows.map((row) => stringWidth(inert(row[column] ?? ''))))),
  );
}
