import type { Action } from '../../scenario/actions.ts';
import { History } from '../history.ts';
import type { Answer, HistoryRecord, PageOrder } from '../messages.ts';
import type { Run } from './simulated-run.ts';

/** Longer than the time limit of a client. */
const READ_MS_MAX = 15_000;

/** The whole effect of these commands is in the history, unlike that of a scheduled crash or an open transaction. */
const RECORDED = ['crash', 'restart', 'connect', 'disconnect'];

/** Executes an order on a copy of a run. Returns its outcome if it only reads, is rejected, or finds nothing to do. */
export async function answerIfHarmless(
  copy: Run,
  order: PageOrder,
  action: Action | undefined,
): Promise<Answer | undefined> {
  const history = new History();
  let outcome: Answer | undefined;
  let hasBegun = false;
  let hasEffect = false;
  history.onChange(() => {
    const [record] = history.from(history.end - 1, 1) as [HistoryRecord];
    if (record.event === 'outcome') outcome = { text: record.text, failed: record.failed };
    else hasEffect ||= hasBegun;
    hasBegun ||= record.event === 'order';
  });
  copy.history = history;
  await copy.order(order, copy.nowMs);
  if (action?.isReading) {
    const { world } = copy.simulation;
    const limitMs = copy.nowMs + READ_MS_MAX;
    while (outcome === undefined && (world.nextMs ?? Number.POSITIVE_INFINITY) <= limitMs) await copy.step();
    return outcome ?? { text: 'the nodes do not respond at this moment', failed: true };
  }
  const isVisible = outcome?.failed || RECORDED.includes(action?.name ?? '');
  return isVisible && !hasEffect ? outcome : undefined;
}
