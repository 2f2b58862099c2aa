import { roleOf } from '../../../actors/core/address.ts';
import type { Trace } from '../../traces/trace.ts';
import type { ProtocolView } from './protocol-views.ts';

/** These violations say that something has not happened, so the last step has nothing to do with them. */
const OF_THE_WHOLE_RUN = /^(?:liveness|deadlock|error|sometimes|nothing is lost)\b|\(eventually\)/;

/** Returns the node whose step has ended a run with a violation, and the role that is most likely at fault. */
export function offenderIn(
  { records, outcome }: Trace,
  { invariantRoles, roles }: ProtocolView,
): { readonly node?: string; readonly role?: string } {
  if (!outcome.violated || outcome.occurredMs !== undefined) return {};
  const { invariant, message } = outcome;
  const isOfStep =
    invariantRoles === undefined ? !OF_THE_WHOLE_RUN.test(message) : Object.hasOwn(invariantRoles, invariant);
  const last = records.slice(records.findLastIndex(({ atMs }) => atMs < records.at(-1)!.atMs) + 1);
  const step = last.findLast(({ event }) => ['turn', 'flush', 'state', 'crash'].includes(event));
  const node = outcome.node ?? (isOfStep && step !== undefined && 'node' in step ? step.node : undefined);
  if (node === undefined) return {};
  const change = last.findLast((record) => record.event === 'state' && record.node === node);
  const role = invariantRoles?.[invariant] ?? (change?.event === 'state' ? roleOf(change.actor) : roles[0]);
  return { node, ...(role !== undefined && { role }) };
}
