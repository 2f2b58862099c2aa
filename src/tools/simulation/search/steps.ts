import { CLIENTS } from '../../../../actors/core/host.ts';
import type { StateChange, TracedFrame } from '../../../../actors/core/inspection/trace.ts';
import type { ExperimentRecord } from '../../../traces/experiment-record.ts';

/** A turn of a node, or the arrival of a frame at the clients. Positions are indexes into the records of a trace. */
export interface Step {
  readonly atMs: number;
  readonly index: number;
  readonly node: string;
  /** The position of the node's previous turn. */
  readonly previous: number | undefined;
  readonly isRestart: boolean;
  /** Whether a timer has become due since the previous turn. */
  readonly hasTimer: boolean;
  readonly deliveries: readonly Delivery[];
  readonly states: StateChange[];
}

export interface Delivery extends TracedFrame {
  readonly index: number;
  readonly sentIndex: number;
  readonly sentMs: number;
  /** Whether the frame is a repetition, or was overtaken on its link. */
  readonly isStale: boolean;
}

/** What has happened to a node since its last turn. */
interface Inbox {
  hasTimer: boolean;
  readonly deliveries: Delivery[];
}

/** Groups the records of a trace into steps. */
export function stepsIn(records: readonly ExperimentRecord[]): Step[] {
  const deliveries = deliveriesIn(records);
  const steps: Step[] = [];
  const lastTurns = new Map<string, Step>();
  const inboxes = new Map<string, Inbox>();
  const inboxOf = (node: string): Inbox => inboxes.getOrInsert(node, { hasTimer: false, deliveries: [] });
  const add = (node: string, atMs: number, index: number, isRestart: boolean): void => {
    const previous = node === CLIENTS ? undefined : lastTurns.get(node)?.index;
    const step = { atMs, index, node, previous, isRestart, ...inboxOf(node), states: [] };
    steps.push(step);
    lastTurns.set(node, step);
    inboxes.delete(node);
  };
  for (const [index, record] of records.entries()) {
    switch (record.event) {
      case 'deliver':
        inboxOf(record.to).deliveries.push(deliveries.get(index)!);
        if (record.to === CLIENTS) add(CLIENTS, record.atMs, index, false);
        break;
      case 'timer':
        inboxOf(record.node).hasTimer = true;
        break;
      case 'crash':
        inboxes.delete(record.node);
        break;
      case 'start':
      case 'turn':
        add(record.node, record.atMs, index, record.event === 'start' && record.life > 1);
        break;
      case 'state':
        if (record.before !== null && record.after !== null) lastTurns.get(record.node)?.states.push(record);
    }
  }
  return steps;
}

/** Returns the deliveries by their positions. */
function deliveriesIn(records: readonly ExperimentRecord[]): Map<number, Delivery> {
  const sent = new Map<string, Pick<Delivery, 'sentIndex' | 'sentMs' | 'isStale'>>();
  /** For each link, the latest position at which a delivered frame was sent. */
  const newest = new Map<string, number>();
  const deliveries = new Map<number, Delivery>();
  for (const [index, record] of records.entries()) {
    if (record.event === 'send') {
      const cause = records[index - 1];
      const isStale = cause?.event === 'repeat';
      sent.set(record.id, { sentIndex: index, sentMs: isStale ? cause.sentMs : record.atMs, isStale });
    }
    if (record.event !== 'deliver') continue;
    const { sentIndex, sentMs, isStale } = sent.get(record.id)!;
    const link = `${record.from} ${record.to}`;
    const isOvertaken = sentIndex <= (newest.get(link) ?? -1);
    if (!isStale && !isOvertaken) newest.set(link, sentIndex);
    deliveries.set(index, { ...record, index, sentIndex, sentMs, isStale: isStale || isOvertaken });
  }
  return deliveries;
}

/**
 * Returns the steps that happened before the last turn, in the sense of Lamport (1978), and that turn.
 * @param endsAtClient Whether to use the last response to a client instead of that turn.
 */
export function causalPast(steps: readonly Step[], endsAtClient: boolean): Step[] {
  const last = steps.findLast(({ node }) => (node === CLIENTS) === endsAtClient);
  if (last === undefined) return [];
  /** For each node, the last position that can precede the end. */
  const until = new Map([[last.node, last.index]]);
  const found: Step[] = [];
  // Walk backwards. If a delivery is in the causal past, so are all steps of its sender before it was sent.
  for (const step of steps.toReversed()) {
    if (step.index > (until.get(step.node) ?? -1)) continue;
    found.push(step);
    for (const { from, sentIndex } of step.deliveries) {
      // Through the clients, nearly every event would precede every other.
      if (from !== CLIENTS) until.set(from, Math.max(until.get(from) ?? -1, sentIndex));
    }
  }
  return found.reverse();
}
