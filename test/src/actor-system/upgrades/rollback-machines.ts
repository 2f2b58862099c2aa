// Runs under this release and the previous one, so it imports only packages.
import { fromSteps, type Steps } from 'synod/actor';
import { assign, createMachine } from 'xstate';

const HOUR_MS = 3_600_000;

export const ledger = createMachine({
  context: { numbers: [] as number[] },
  initial: 'open',
  states: {
    open: {
      on: {
        add: { actions: assign({ numbers: ({ context, event }) => [...context.numbers, event.number] }) },
        end: 'closed',
      },
    },
    closed: { type: 'final' },
  },
  output: ({ context }) => context.numbers,
});

export const collector = fromSteps(async ({ receive, step }: Steps) => {
  const numbers: number[] = [];
  for (;;) {
    const event = await receive('next', { type: ['add', 'end'] });
    if (event.type === 'end') return numbers;
    numbers.push(await step('keep', () => event.number));
  }
});

export const order = createMachine({
  initial: 'pending',
  states: {
    pending: { on: { end: 'cooling' }, after: { [HOUR_MS]: 'expired' } },
    cooling: { after: { 10: 'approved' } },
    approved: { type: 'final' },
    expired: {},
  },
  output: () => 'approved',
});

export const approval = fromSteps(async ({ receive, sleep, step }: Steps) => {
  const result = await step('prepare', () => 'approved');
  await receive('decision', { type: 'end', timeoutMs: HOUR_MS });
  await sleep('cooling', 10);
  return result;
});

export const patching = fromSteps(async (steps: Steps) => {
  const result = steps.patched?.('audit') ? await steps.step('audit', () => 'patched') : 'unpatched';
  await steps.receive('end', { type: 'end' });
  return result;
});

/** `SCREENING` stands for a deploy that inserts a step into the branch that has won, without declaring it. */
export const race = fromSteps(async ({ receive, step }: Steps) => {
  const { SCREENING } = process.env;
  const pay = async (): Promise<string> => {
    if (SCREENING) await step('screen', () => (SCREENING === 'hangs' ? new Promise(() => {}) : null));
    return step('pay', () => 'paid');
  };
  const winner = await Promise.race([pay(), receive('cancel', { type: 'cancel' }).then(() => 'cancelled')]);
  await receive('end', { type: 'end' });
  return winner;
});

export const calling = fromSteps(({ call }: Steps) => call('approval', 'queued'));

export const queued = fromSteps(({ step }: Steps) =>
  step('work', () => 'served', { total: { concurrencyMax: 1 } }),
);
