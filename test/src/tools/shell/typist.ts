import type { Interpreter } from '../../../../src/tools/shell/shell.ts';

/** Types lines in order, and resolves with what the last one has shown at a terminal. */
export type Typist = (...lines: string[]) => Promise<string>;

export function typistOf(interpreter: Interpreter): Typist {
  return async (...lines) => {
    let shown: string[] = [];
    const print = (line: string): void => void shown.push(line);
    const { signal } = new AbortController();
    for (const line of lines) {
      shown = [];
      await interpreter.run(line, {
        print,
        note: print,
        warn: print,
        exit: () => print('(exits)'),
        isInteractive: true,
        entriesMax: 100,
        signal,
      });
    }
    return shown.join('\n');
  };
}
