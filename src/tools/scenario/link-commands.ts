import { type Argument, command, labelled, wholeNumber } from './command.ts';

/** Maximum duration of a script's `sleep`. */
export const SLEEP_MS_MAX = 600_000;

/** The context that the link and sleep commands run in. */
export interface LinkRun {
  sleep(ms: number): Promise<void>;
  disconnect(serverA: number, serverB: number): Promise<void>;
  connect(serverA: number, serverB: number): Promise<void>;
}

/** Returns the `disconnect`, `connect` and `sleep` commands, which several grammars share. */
export function linkCommands<Scope>(server: Argument<Scope, number>) {
  const defineLink = command<Scope, LinkRun, [number, number]>;
  return {
    disconnect: defineLink({
      arguments: [labelled(server, 'a'), labelled(server, 'b')],
      example: '0 1',
      act: (run, a, b) => run.disconnect(a, b),
    }),
    connect: defineLink({
      arguments: [labelled(server, 'a'), labelled(server, 'b')],
      example: '0 1',
      act: (run, a, b) => run.connect(a, b),
    }),
    sleep: command<Scope, LinkRun, [number]>({
      arguments: [wholeNumber('ms', 0, SLEEP_MS_MAX)],
      example: '100',
      act: (run, ms) => run.sleep(ms),
    }),
  };
}
