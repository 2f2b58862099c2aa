// The machines module of runs with `growth`.
import { scheduleTimer } from '../../../../actors/xstate/actors.ts';
import { assign, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import type { Codecs } from '../../../durable/data/codec/codecs.ts';
import { actorOf, reply, replyWithError, startActor } from '../../../durable/logic/index.ts';
import type { TellerRequest, teller } from '../addressing/addressing-machines.ts';
import { codecs as usualCodecs } from '../simulated-machines.ts';
import { edit, codecs as editCodecs, type Fields, initialContext } from './random-edits.ts';

export * from '../simulated-machines.ts';

export const GROWTH_MACHINES_URL: string = import.meta.url;

export const codecs: Codecs = { ...usualCodecs, ...editCodecs };

/** The teller to which documents pass requests. */
export const DELEGATE = 'delegate';

export interface DocumentContext {
  /** The seed of the last edit, or of the initial data. */
  readonly revision: number;
  /** The number of edits since the start. An edit may have no other effect. */
  readonly edits: number;
  readonly data: Fields;
}

/** What a document does with a request. It has no transition for `unhandled`. */
export type Handling = 'now' | 'later' | 'delegated' | 'error' | 'throwing' | 'unhandled' | 'never';

type Request = TellerRequest & { readonly handling: Handling };

export type DocumentEvent =
  | { readonly type: 'edit' | 'editAndThrow'; readonly seed: number }
  | Request
  | { readonly type: 'due'; readonly request: Request }
  /** Starts the tellers that do not exist, and sends each teller one event for each entry. */
  | { readonly type: 'fanOut'; readonly tellers: readonly string[]; readonly entries: readonly string[] };

export type Document = Statechart<DocumentContext, DocumentEvent, number>;

export function newDocument(seed: number): DocumentContext {
  return { revision: seed, edits: 0, data: initialContext(seed) };
}

/** Edits the data, possibly in place. Some seeds make it too small to be patched, and others large again. */
export function revise({ edits, data }: DocumentContext, seed: number): DocumentContext {
  const revised = { revision: seed, edits: edits + 1 };
  if (seed % 20 === 0) return { ...revised, data: {} };
  const isRefilled = seed % 3 === 0 && Object.keys(data).length < 3;
  return { ...revised, data: isRefilled ? initialContext(seed) : edit(data, seed) };
}

export const document: Document = setup({
  types: {} as { context: DocumentContext; events: DocumentEvent; input: number },
}).createMachine({
  id: 'document',
  context: ({ input }) => newDocument(input),
  on: {
    edit: { actions: assign(({ context, event }) => revise(context, event.seed)) },
    editAndThrow: {
      actions: assign(({ context, event }) => {
        context.data.abandoned = revise(context, event.seed).revision;
        throw new Error(`planned failure of edit ${event.seed}`);
      }),
    },
    request: {
      guard: ({ event }) => event.handling !== 'unhandled',
      actions: ({ self, event }) => {
        const { handling, id, replyAfterMs } = event;
        if (handling === 'now' || handling === 'throwing') reply(event, id);
        if (handling === 'throwing') throw new Error(`planned failure of ${id}`);
        if (handling === 'error') replyWithError(event, new Error(id));
        if (handling === 'delegated') actorOf(self, 'teller', DELEGATE).send(event);
        const due = { type: 'due', request: event };
        if (handling === 'later') scheduleTimer(self, self, due, replyAfterMs, id);
      },
    },
    due: {
      actions: ({ event: { request } }) => {
        reply(request, request.id);
        reply(request, 'a second reply');
      },
    },
    fanOut: {
      actions: ({ self, event }) => {
        const started = event.tellers.map((id) => startActor<typeof teller>(self, 'teller', { id }));
        for (const id of event.entries)
          for (const actor of started) actor.send({ type: 'request', id, replyAfterMs: 0 });
      },
    },
  },
});
