import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { statesOf } from '../../../../actors/xstate/machines.ts';
import { isWithin } from '../definitions/state-tree.ts';
import type { PastState } from './past-states.ts';

/** The ids of the states that each history state remembers. */
type HistoryValue = Readonly<Record<string, readonly { readonly id: string }[]>>;

/**
 * Returns a history value with the current ids of its states.
 * @throws Error if a remembered state no longer exists. XState would silently forget it.
 */
export function fitHistory(
  machine: AnyStateMachine,
  stored: unknown,
  olds: readonly PastState[],
): HistoryValue {
  const states = statesOf(machine.root);
  const find = (id: string) => findState(id, states, olds);
  const entries = Object.entries(stored as HistoryValue).map(([id, items]) => {
    const state = find(id);
    return { id, items, history: state?.type === 'history' ? state : undefined };
  });
  const unused = states.filter(
    (state) => state.type === 'history' && !entries.some(({ history }) => history === state),
  );
  const result: Record<string, HistoryValue[string]> = {};
  for (const { id, items, history } of entries) {
    // The history state was removed, and no other can be its successor.
    if (history === undefined && unused.length === 0) continue;
    const remembered = items.map((item) => {
      const state = find(item.id);
      if (state !== undefined && (history === undefined || isWithin(state.parent, history.parent!)))
        return state;
      throw new Error(
        `its history '${id}' remembers the state '${item.id}', which does not exist there: ${REMEDY}`,
      );
    });
    if (remembered.some((state) => remembered.some((other) => excludes(state, other))))
      throw new Error(
        `its history '${id}' remembers states that can no longer be active together: ${REMEDY}`,
      );
    for (const owner of history === undefined ? successorsOf(remembered, unused) : [history])
      result[owner.id] = remembered.map((state) => ({ id: state.id }));
  }
  return result;
}

const REMEDY = 'change `historyValue` in a migration';

function findState(
  id: string,
  states: readonly AnyStateNode[],
  olds: readonly PastState[],
): AnyStateNode | undefined {
  const exact = states.find((state) => state.id === id);
  if (exact !== undefined || !id.includes('.')) return exact;
  // A generated id consists of the machine's id, which may have changed, and the path of the state.
  const path = id.split('.').slice(1);
  const old = olds.findLast(
    (state) => state.current && state.path.every((key, index) => key === path[index]),
  );
  const rest = path.slice(old?.path.length ?? 0);
  return rest.reduce<AnyStateNode | undefined>((state, key) => state?.states[key], old?.current ?? states[0]);
}

/** Returns the history states that may be a renamed one: the innermost around the remembered states. */
function successorsOf(remembered: readonly AnyStateNode[], unused: readonly AnyStateNode[]): AnyStateNode[] {
  const around = unused.filter(({ parent, history }) =>
    remembered.every((state) =>
      history === 'deep' ? isWithin(state.parent, parent!) : state.parent === parent,
    ),
  );
  return around.filter(({ path }) => around.every((other) => other.path.length <= path.length));
}

function excludes(state: AnyStateNode, other: AnyStateNode): boolean {
  let ancestor = state;
  while (!isWithin(other, ancestor)) ancestor = ancestor.parent!;
  return ancestor !== state && ancestor !== other && ancestor.type !== 'parallel';
}
