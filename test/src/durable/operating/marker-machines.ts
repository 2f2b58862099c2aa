// Machines that put markers wherever user data can go. Each derives its markers from a secret, so that a marker in a
// record cannot have come from the event that has caused it.
import { actorOf, fromSteps, reply, replyWithError, type Steps } from 'synod/actor';
import { assign, emit, fromPromise, raise, sendTo, setup } from 'xstate';

/** A patch omits the ends of a marker if they equal earlier bytes. The repetitions keep its middle whole. */
export const markerOf = (secret: string, place: string): string =>
  [place, secret, place, secret, place].join(':');

interface Context {
  readonly secret: string;
  readonly notes: readonly string[];
}

// biome-ignore lint/suspicious/noExplicitAny: The events have no common type.
type Arguments = { readonly context: Context; readonly event: any; readonly self: any };

const mark =
  (place: string) =>
  ({ context }: Pick<Arguments, 'context'>) =>
    markerOf(context.secret, place);
const marked = (type: string, place: string) => (args: Arguments) => ({ type, text: mark(place)(args) });
const note = (textOf: (args: Arguments) => string) =>
  assign((args: Arguments) => ({ notes: [...args.context.notes, textOf(args)] }));

export const holder = setup({
  actors: {
    hang: fromPromise(() => new Promise(() => {})),
    compute: fromPromise(async ({ input }) => markerOf(input as string, 'promiseResult')),
  },
}).createMachine({
  context: ({ input }: { input: { secret: string } }) => ({ ...input, notes: [] }),
  initial: 'open',
  states: {
    open: {
      type: 'parallel',
      on: {
        note: {},
        keep: { actions: note(({ event }) => event.text) },
        remember: { actions: note(mark('context')) },
        grow: { actions: note((args) => `${'x'.repeat(20_000)}${mark('largeContext')(args)}`) },
        patch: { actions: note(mark('patch')) },
        // Characters beyond Latin-1 change how a string is stored.
        widen: { actions: note((args) => `日本${mark('wideContext')(args)}`) },
        delay: { actions: raise(marked('note', 'delayedEvent') as never, { delay: 3_600_000 }) },
        sendToSelf: { actions: sendTo(({ self }) => self, marked('keep', 'selfSentEvent') as never) },
        emit: { actions: emit(marked('news', 'emittedEvent') as never) },
        reply: { actions: (args: Arguments) => reply(args.event, mark(args.event.place)(args)) },
        refuse: {
          actions: (args: Arguments) => replyWithError(args.event, new Error(mark('errorReply')(args))),
        },
        defer: { actions() {} },
        misaddress: {
          actions: sendTo(({ event, self }) => actorOf(self, 'holder', event.to) as never, {
            type: 'xstate.stop',
          }),
        },
        throw: {
          actions(args: Arguments) {
            throw new Error(mark('thrownError')(args));
          },
        },
        end: 'ended',
      },
      states: {
        hanging: {
          initial: 'idle',
          states: {
            idle: { on: { hang: 'busy' } },
            busy: { invoke: { src: 'hang', input: mark('promiseInput') } },
          },
        },
        computing: {
          initial: 'idle',
          states: {
            idle: { on: { compute: 'busy' } },
            busy: {
              invoke: { src: 'compute', input: ({ context }: Arguments) => context.secret, onDone: 'done' },
            },
            done: {},
          },
        },
      },
    },
    ended: { type: 'final' },
  },
  output: mark('output'),
} as never);

export const procedure = fromSteps(
  async ({ input, step, receive }: Steps<string, { type: 'go' | 'note' }>) => {
    await step('compute', () => markerOf(input, 'stepResult'));
    await step('fail', () => Promise.reject(new Error(markerOf(input, 'stepError'))), {
      attemptsMax: 1,
    }).catch(() => {});
    await receive(markerOf(input, 'stepName'), { type: 'go' });
  },
);

export const attributes = {
  holder: ({ context }: Pick<Arguments, 'context'>) => ({ owner: markerOf(context.secret, 'attribute') }),
};
