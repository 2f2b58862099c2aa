import { CLIENTS } from '../../../../actors/core/host.ts';
import { Violation } from '../violation.ts';
import type { ClientHistories } from './client-histories.ts';
import { otherDraws } from './nodes/draws.ts';
import type { NodeEvent } from './nodes/node-events.ts';
import type { NodeState, NodeStates } from './nodes/node-states.ts';
import { hasFaults, requestsOf, type WorldState } from './world-state.ts';

const CENTURY_MS = 36_525 * 86_400_000;

/** A client waits in a run without faults, nothing is left to happen, and repeating the request changes nothing. */
export class Deadlock extends Violation {}

/**
 * Returns the deadlock that a state is, if any. No bound affects the result.
 * @param laterMs For roles that read the clock, the time after which the requests are repeated once more.
 */
export async function deadlockIn(
  state: WorldState,
  nodes: NodeStates,
  clients: ClientHistories,
  laterMs: number,
): Promise<Deadlock | undefined> {
  const waiting = requestsOf(state);
  if (waiting.length === 0 || hasFaults(state) || clients.next(state.clients) !== undefined) return undefined;
  if (state.held.length > 0 || state.links.some((frames) => frames.length > 0)) return undefined;
  if (state.nodes.some(({ phase, nextTimerMs }) => phase !== 'idle' || Number.isFinite(nextTimerMs)))
    return undefined;
  for (const ms of new Set([0, laterMs, laterMs && CENTURY_MS])) {
    const later: NodeState[] = [];
    for (const node of state.nodes) later.push((await nodes.step(node, { kind: 'pass', ms }))!.next);
    if (await repeatingHasEffect({ ...state, nodes: later }, nodes, clients)) return undefined;
  }
  const names = waiting.map(({ operation, to }) => `${clients.operationAt(operation).name} at node ${to}`);
  return new Deadlock('deadlock', `without any fault, no response will ever come to ${names.join(' and ')}`);
}

/** Follows every frame that the requests cause. Their order is irrelevant as long as no node changes. */
async function repeatingHasEffect(
  state: WorldState,
  nodes: NodeStates,
  clients: ClientHistories,
): Promise<boolean> {
  const deliveries = new Map<string, readonly [NodeState, NodeEvent]>();
  const add = (node: NodeState, event: NodeEvent) =>
    deliveries.set(JSON.stringify([node.index, event]), [node, event]);
  for (const { to, frame } of requestsOf(state))
    add(state.nodes[to]!, { kind: 'frame', frame, from: CLIENTS });
  // The map grows during the iteration.
  for (const [node, event] of deliveries.values()) {
    const { next, sent, answers, draws, hasFixedDraws, failure } = (await nodes.step(node, event))!;
    // Another random number might have an effect.
    if (next !== node || failure !== undefined || hasFixedDraws) return true;
    if (clients.receive(state.clients, answers) !== state.clients) return true;
    for (const other of otherDraws(draws, event.draws)) add(node, { ...event, draws: other });
    // The exploration reports an unknown node as a mistake.
    if (sent.some(({ to }) => state.nodes[Number(to)] === undefined)) return true;
    for (const { to, frame } of sent)
      add(state.nodes[Number(to)]!, { kind: 'frame', frame, from: node.node });
  }
  return false;
}
