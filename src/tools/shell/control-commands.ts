import { type Commands, command, optional, quotable, word } from '../scenario/command.ts';
import type { Language } from '../scenario/language.ts';
import type { CommandRecording } from './command-recording.ts';
import { helpOf } from './help.ts';
import type { LineContext } from './shell.ts';

export interface ControlSession extends LineContext {
  readonly language: Language<never, never>;
}

/** Returns the commands that concern the shell itself. Without a recording, there is no `save`. */
export function controlCommands(recording: CommandRecording | undefined): Commands<unknown, ControlSession> {
  return {
    help: command<unknown, ControlSession, [string | undefined]>({
      arguments: [optional(word('COMMAND'), undefined)],
      example: 'exit',
      act({ language, print }, topic) {
        for (const line of helpOf(language, topic)) print(line);
      },
    }),
    exit: command<unknown, ControlSession, []>({ arguments: [], act: ({ exit }) => exit() }),
    ...(recording && {
      save: command<unknown, ControlSession, [string]>({
        arguments: [quotable('FILE.test')],
        example: 'experiment.test',
        details: 'It runs the scenario on a new cluster to write FILE.sol, and never overwrites a file.',
        act: (context, file) => recording.save(file, context),
      }),
    }),
  };
}
