import { inert, print, type Terminal } from './terminal.ts';

/** The number of rows that are held back to determine the widths of the columns. */
const BATCH_ROWS = 1000;
/** A longer cell shifts the rest of its row. It is not cut, so that ids can be copied. */
const WIDTH_MAX = 80;
/** The common East Asian wide and fullwidth characters, and emoji. */
const WIDE =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff01-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}\p{Emoji_Presentation}]/gu;

type Row = readonly string[];

/** Aligns rows into columns. */
export function aligned(rows: readonly Row[], widths: readonly number[] = widthsOf(rows)): string[] {
  return rows.map((row) =>
    row
      .map(inert)
      .map((cell, column) => cell + ' '.repeat(Math.max(0, (widths[column] ?? 0) - widthOf(cell))))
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

/** Returns the number of terminal columns that inert text occupies. */
function widthOf(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length;
  return [...text.replace(/[\p{Mn}\p{Me}]/gu, '').replace(WIDE, '  ')].length;
}

function widthsOf(rows: readonly Row[]): number[] {
  return (rows[0] ?? []).map((_, column) =>
    Math.min(WIDTH_MAX, Math.max(...rows.map((row) => widthOf(inert(row[column] ?? ''))))),
  );
}
