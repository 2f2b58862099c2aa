import picocolors from 'picocolors';

/** An output stream that may be a terminal. */
export type Output = NodeJS.WritableStream & { readonly isTTY?: boolean; readonly columns?: number };

/**
 * Returns colour functions for a stream. Colours are disabled if it is not a terminal or if NO_COLOR is set.
 */
export function colorsFor(stream: Output): ReturnType<typeof picocolors.createColors> {
  return picocolors.createColors(stream.isTTY === true && process.env.NO_COLOR === undefined);
}
