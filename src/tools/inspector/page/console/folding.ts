/* Groups the lines that would crowd out the interesting ones. */
import type { Json, JsonObject } from '../../api/json-values.ts';
import type { JsonHistoryEntry } from '../../api/operator.ts';
import { previewOf, shapeOf } from './value-shapes.ts';

/** A frame in a package, in Node.js, or in a built-in function. */
const LIBRARY_FRAME =
  /^at (?:.*[/\\]node_modules[/\\]|(?:.*\(|async )?node:|.*\((?:<anonymous>|native|index \d+)\)$)/;

/** The indexes of consecutive items, including `last`. */
export interface Run {
  readonly first: number;
  readonly last: number;
}

export interface FrameGroup {
  readonly isLibrary: boolean;
  readonly lines: readonly string[];
}

/** Splits a stack into alternating groups of library frames and other lines. */
export function foldFrames(stack: string): FrameGroup[] {
  const lines = stack.split('\n').flatMap((line) => line.trim() || []);
  const kinds = lines.map((line) => LIBRARY_FRAME.test(line));
  return runsOf(kinds).map(({ first, last }) => ({
    isLibrary: kinds[first]!,
    lines: lines.slice(first, last + 1),
  }));
}

/** Groups consecutive entries whose rows differ only in their time. A transition that changes the state stays apart. */
export function foldHistory(entries: readonly JsonHistoryEntry[]): Run[] {
  return runsOf(
    entries.map(({ event, child, value, error, handledError }, index) => {
      const before = entries[Math.max(0, index - 1)]!.value;
      return JSON.stringify([
        event.type,
        child,
        before,
        value,
        error === undefined ? handledError?.message : messageOf(error),
      ]);
    }),
  );
}

export function messageOf(error: Json): string {
  const { message } = ((error as JsonObject | null)?.$error ?? {}) as JsonObject;
  return typeof message === 'string' ? message : previewOf(shapeOf(message ?? error));
}

function runsOf(keys: readonly unknown[]): Run[] {
  const starts = [...keys.keys()].filter((index) => index === 0 || keys[index] !== keys[index - 1]);
  return starts.map((first, index) => ({ first, last: (starts[index + 1] ?? keys.length) - 1 }));
}
