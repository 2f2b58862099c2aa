/* The query of this module's URL names the release and the node. */
import { assign, createMachine, fromPromise } from 'xstate';
import { fromSteps, type StepContext, type Steps } from '../../../../src/durable/logic/index.ts';
import { Fleet, type Work } from './fleet.ts';

const query = new URL(import.meta.url).searchParams;
const [RELEASE, NODE] = [Number(query.get('release') ?? 1), query.get('node')!];

/** Each of the three shards coordinates one of them. */
export const queues = Object.fromEntries(
  [...'abcd'].map((name) => [name, { perProcess: { concurrencyMax: RELEASE === 4 ? 2 : 1 } }]),
);

async function run({ input, self, step, actorOf, signal }: Steps<Work>): Promise<number> {
  const code = (name: string, work: Work) => (context: StepContext) =>
    Fleet.current.attempt(`${self.id} ${name}`, NODE, work, context, (event) =>
      actorOf('inbox', 'inbox').send(event),
    );
  try {
    if (RELEASE === 2) await step('added', code('added', { ms: 500 }), { added: true });
    const result = await step(RELEASE === 3 ? 'renamed' : 'work', code('work', input), input.options);
    await step('next', code('next', { ms: 0 }));
    return result;
  } finally {
    if (signal.aborted) await step('undo', code('undo', { ms: 0 }));
  }
}

export const worker = fromSteps(Object.assign(run, { toString: () => `release ${RELEASE}` }));

export const manager = createMachine({
  context: ({ input }) => ({ work: input as Work, result: 0 }),
  initial: 'working',
  states: {
    working: {
      invoke: {
        src: worker,
        input: ({ context }) => context.work,
        onDone: { target: 'ended', actions: assign({ result: ({ event }) => event.output }) },
      },
      on: { leave: 'left', fail: { actions: () => JSON.parse('') } },
    },
    left: {},
    ended: { type: 'final' },
  },
  output: ({ context }) => context.result,
});

export const waiter = createMachine({ invoke: { src: fromPromise(() => new Promise(() => {})) } });

export const inbox = createMachine({
  context: { ticks: [] as object[] },
  on: { tick: { actions: assign({ ticks: ({ context, event }) => [...context.ticks, event] }) } },
});
