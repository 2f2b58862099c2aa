import type { AnyStateNode } from 'xstate';
import type { SavedTimer } from '../../data/saved-machine.ts';
import { UnsafeEditError } from '../../logic/errors.ts';
import { type DeclaredDelay, declarationOf } from '../definitions/declarations.ts';
import { hasSameOutline, hasSameText } from '../definitions/signatures.ts';
import { Pairs, type Rule } from './pairs.ts';
import type { PastState } from './past-states.ts';
import type { Comparison } from './plan.ts';
import { describeState } from './state-value.ts';

export interface OldDelay extends DeclaredDelay {
  readonly state: PastState;
  /** Empty if the delay has fired. */
  readonly timers: readonly SavedTimer[];
}

export interface NewDelay extends DeclaredDelay {
  readonly state: AnyStateNode;
}

type DelayRule = Rule<OldDelay, NewDelay>;

const hasSameState: DelayRule = (old, current) => old.state.current === current.state;
const hasSameKey: DelayRule = (old, current) => hasSameState(old, current) && old.key === current.key;

/**
 * Finds each stored delay among those that the active states now declare, by its transitions or else by its key.
 * @throws Error if a delay that has fired might fire again.
 */
export function pairDelays(
  olds: readonly OldDelay[],
  { states, added }: Comparison,
): Pairs<OldDelay, NewDelay> {
  const currents = states.flatMap((state) =>
    declarationOf(state).delays.map((delay) => ({ ...delay, state })),
  );
  const pairs = new Pairs(olds, currents);
  for (const isSame of [hasSameText, hasSameOutline]) {
    pairs.matchUnique((old, current) => hasSameKey(old, current) && isSame(old.handlers, current.handlers));
    pairs.matchInOrder(
      (old, current) =>
        hasSameState(old, current) &&
        isSame(old.handlers, current.handlers) &&
        !isLaterInSeries(old, current, pairs),
    );
  }
  // The entry actions of an added state start its timers in any case.
  const mayHaveMoved: DelayRule = (old, current) =>
    !added.includes(current.state) && hasSameOutline(old.handlers, current.handlers);
  pairs.matchUnique(
    (old, current) => hasSameKey(old, current) && Number.isNaN(Number(old.key)),
    (old, current) => mayHaveMoved(old, current) && old.key === current.key,
    (old, current) => mayHaveMoved(old, current) && !isLaterInSeries(old, current, pairs),
  );
  const unsureOlds = [...pairs.olds];
  const unsureCurrents = [...pairs.currents];
  pairs.matchUnique(hasSameKey);
  // A number identifies a delay only if no delay has come or gone, since another may have taken that number.
  if (pairs.olds.size + pairs.currents.size === 0) return pairs;
  const nexts = unsureCurrents.filter((delay) => !delay.exits && pairs.all.get(delay)?.timers.length !== 0);
  for (const fired of unsureOlds.filter(({ timers }) => timers.length === 0)) {
    const candidates = nexts.filter((next) => !isLaterInSeries(fired, next, pairs));
    if (candidates.length > 0) throw ambiguity(fired, candidates);
  }
  return pairs;
}

/**
 * Returns whether an unchanged delay with the same transitions lies between two delays. If reminders on days 3
 * and 7 become reminders on days 7 and 14, the one on day 14 is new.
 */
function isLaterInSeries(old: OldDelay, current: NewDelay, pairs: Pairs<OldDelay, NewDelay>): boolean {
  return [...pairs.all].some(([kept, before]) => {
    if (before.state !== old.state || kept.state !== current.state) return false;
    if (kept.duration !== before.duration) return false;
    const hasSameTransitions =
      hasSameText(before.handlers, old.handlers) && hasSameText(kept.handlers, current.handlers);
    const liesBetween =
      Number(old.duration) < Number(kept.duration) && Number(kept.duration) < Number(current.duration);
    return hasSameTransitions && liesBetween;
  });
}

function ambiguity(fired: OldDelay, candidates: readonly NewDelay[]): Error {
  const alike = candidates.find(({ handlers }) => hasSameOutline(fired.handlers, handlers));
  const next = alike ?? candidates[0]!;
  const remedy =
    alike === undefined
      ? 'remove delays or change their actions, guards and targets in one deploy, and add, move or reschedule delays in the next'
      : hasSameState(fired, alike)
        ? 'change the durations in one deploy, and add or remove delays in the next'
        : 'move the delays unchanged in one deploy, and edit them in the next';
  return new UnsafeEditError(
    `the delay ${fired.key} of ${describeState(fired.state)} has fired, and might fire again as the delay ` +
      `${next.key} of ${describeState(next.state)}: ${remedy}`,
  );
}
