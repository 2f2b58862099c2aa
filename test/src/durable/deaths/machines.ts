import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { assign, fromPromise, setup } from 'xstate';

/** Ends the process as the OOM killer would, until the test repairs the fault by releasing the file. */
function kill(file: string): void {
  if (!existsSync(`${file}.released`)) process.kill(process.pid, 'SIGKILL');
}

/** Kills the process that loads it from a snapshot. */
class Mine {
  readonly file: string;

  constructor(file: string) {
    this.file = file;
  }
}

export const codecs = {
  mine: {
    test: (value: unknown) => value instanceof Mine,
    encode: ({ file }: Mine) => file,
    decode(file: string) {
      kill(file);
      return new Mine(file);
    },
  },
};

export const patient = setup({
  types: {
    context: {} as { count: number; mine?: Mine },
    events: {} as { type: 'add' | 'wait' } | { type: 'kill' | 'killLater' | 'layMine'; file: string },
  },
  actors: {
    wait: fromPromise(() => new Promise(() => {})),
    killLater: fromPromise<void, string>(({ input }) => sleep(100).then(() => kill(input))),
  },
}).createMachine({
  context: { count: 0 },
  initial: 'idle',
  states: {
    idle: { on: { wait: 'waiting', killLater: 'killing' } },
    waiting: { invoke: { src: 'wait' } },
    killing: {
      invoke: {
        src: 'killLater',
        input: ({ event }) => ('file' in event ? event.file : ''),
        onDone: { target: 'idle', actions: assign({ count: ({ context }) => context.count + 1 }) },
      },
    },
  },
  on: {
    add: { actions: assign({ count: ({ context }) => context.count + 1 }) },
    kill: {
      actions: [({ event }) => kill(event.file), assign({ count: ({ context }) => context.count + 1 })],
    },
    layMine: { actions: assign({ mine: ({ event }) => new Mine(event.file) }) },
  },
});
