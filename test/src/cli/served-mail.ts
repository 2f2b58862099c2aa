import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fromMachine } from 'synod';
import { fromPromise, setup } from 'xstate';

const deliver = fromPromise<void, string>(async ({ input: log, signal }) => {
  appendFileSync(log, 'begun\n');
  await sleep(3000);
  appendFileSync(log, signal.aborted ? 'aborted\n' : 'delivered\n');
});

/** Writes the progress of a slow promise to the file that its input names. */
export const mail = fromMachine(
  setup({ types: { input: '', context: {} as { log: string } }, actors: { deliver } }).createMachine({
    context: ({ input }) => ({ log: input }),
    invoke: { src: 'deliver', input: ({ context }) => context.log },
  }),
  { name: 'mail', module: import.meta.url, closeGraceMs: 60_000 },
);
