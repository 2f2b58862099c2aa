/* Sends the viewer's actions to the server, for the moment that is shown. */
import { batch, effect } from '@preact/signals';
import type { PageOrder } from '../messages.ts';
import { sendOrder } from './connection.ts';
import { aside, hint, introduction, isReplaying, moment, past, problem, timeline, version } from './state.ts';

/** An order for a past moment, until the page has the new course of the run. */
let branching: Promise<void> | undefined;

/** Sends an order. For a past moment of a simulation, the run takes a new course from there, unless the order changes nothing. */
export async function order(pageOrder: PageOrder): Promise<void> {
  // Two orders from the same moment would undo each other.
  while (branching !== undefined) await branching;
  const isBranching = past.value !== undefined && introduction.value?.world === 'simulated';
  if (!isBranching && pageOrder.do !== 'rewind') return send(pageOrder);
  isReplaying.value = false;
  branching = send(isBranching ? { ...pageOrder, at: past.value! - 1 } : pageOrder);
  await branching;
  branching = undefined;
}

async function send(pageOrder: PageOrder): Promise<void> {
  batch(() => {
    problem.value = '';
    hint.value = '';
    aside.value = undefined;
  });
  try {
    const reply = await sendOrder(pageOrder);
    if (reply.answer !== undefined) {
      const line = pageOrder.do === 'prompt' ? pageOrder.line : pageOrder.do;
      aside.value = { line, ...reply.answer, moment: moment.value, remarks: timeline.remarks.length };
      return;
    }
    const isElsewhere =
      pageOrder.at !== undefined || pageOrder.do === 'rewind' || introduction.value?.world === 'threads';
    // Until then, the present would be the discarded future.
    await until(() => timeline.cuts >= reply.cuts);
    if (isElsewhere) past.value = undefined;
    hint.value = reply.hint ?? '';
  } catch (error) {
    problem.value = error instanceof Error ? error.message : String(error);
  }
}

async function until(condition: () => boolean): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const stop = effect(() => {
    version.value;
    if (condition()) resolve();
  });
  await promise;
  stop();
}
