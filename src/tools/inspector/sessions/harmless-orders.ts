import type { Action } from '../../scenario/actions.ts';
import type { History } from '../history.ts';
import type { Answer, HistoryRecord, PageOrder } from '../messages.ts';
import type { Run } from './simulated-run.ts';

/** Longer than the time limit of a client. */
const READ_MS_MAX = 15_000;

/** The whole effect of these commands is in the history, unlike that of a scheduled crash or an open transaction. */
const RECORDED = ['crash', 'restart', 'join', 'connect', 'disconnect'];

const MS = new Intl.NumberFormat('en-US', { maximumFractionDigits: 1 });

/**
 * Executes an order on a copy of a run, which has recorded `history`. Returns the outcome if the order only reads, is rejected,
 * or finds nothing to do.
 */
export async function answerIfHarmless(
  copy: Run,
  history: History,
  order: PageOrder,
  action: Action | undefined,
): Promise<Answer | undefined> {
  const from = (number: number) => history.from(number, Number.POSITIVE_INFINITY);
  const [earlier, { end }, { nowMs }] = [from(history.first), history, copy];
  await copy.order(order, nowMs);
  const [begun, ...later] = from(end + from(end).findIndex(({ event }) => event === 'order'));
  const isOutcome = (record: HistoryRecord): record is HistoryRecord & Answer =>
    record.event === 'outcome' && begun?.event === 'order' && record.order === begun.order;
  let outcome = later.find(isOutcome);
  if (!action?.isReading) {
    const hasEffect = later.some((record) => record !== outcome && !repeatsLink(record, earlier));
    const isVisible = outcome?.failed || RECORDED.includes(action?.name ?? '');
    return isVisible && !hasEffect && outcome ? { text: outcome.text, failed: outcome.failed } : undefined;
  }
  const { world } = copy.simulation;
  while (outcome === undefined && (world.nextMs ?? Number.POSITIVE_INFINITY) <= nowMs + READ_MS_MAX) {
    const seen = history.end;
    await copy.step();
    outcome = from(seen).find(isOutcome);
  }
  const { text = 'the nodes do not respond', failed = true, atMs = nowMs + READ_MS_MAX } = outcome ?? {};
  const delay = atMs > nowMs ? `After another ${MS.format(atMs - nowMs)} ms, in a copy of this run:\n` : '';
  return { text: `${delay}${text}`, failed };
}

function repeatsLink(record: HistoryRecord, earlier: readonly HistoryRecord[]): boolean {
  if (record.event !== 'link') return false;
  const last = earlier.findLast(
    (other): other is typeof record =>
      other.event === 'link' && other.from === record.from && other.to === record.to,
  );
  return (last?.connected ?? true) === record.connected;
}
