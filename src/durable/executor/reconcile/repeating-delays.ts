import type { AnyStateNode, AnyTransitionDefinition } from 'xstate';
import type { SavedTimer } from '../../data/saved-machine.ts';
import { OCCURS_AFTER } from '../../logic/schedule.ts';
import { durationOf } from '../definitions/declarations.ts';
import { asOf, evaluate } from './evaluate.ts';
import type { Comparison, Plan } from './plan.ts';

/** The events that a machine receives without a caller while nothing goes wrong. */
const AUTOMATIC_EVENT = /^xstate\.(after|done)\./;

type ActiveMachine = Pick<Comparison, 'path' | 'saved' | 'states'>;

interface Delay {
  /** A number or a function. */
  readonly duration: unknown;
  readonly repeats: boolean;
}

/** The properties that XState gives to the action that `raise` returns. */
interface RaiseAction {
  readonly type?: string;
  readonly event?: { readonly type?: string };
  readonly delay?: unknown;
}

/**
 * Starts the next timer of a repeating delay whose current timer a retry skips. The skipped macrostep would have led to
 * that timer, so the repetition would otherwise end.
 */
export function continueAfterSkip(skipped: number, { path, saved, states }: ActiveMachine, plan: Plan): void {
  const timer = plan.timersOf(path).find(({ number }) => number === skipped);
  if (timer === undefined) return;
  const delay = states.map((state) => delayOf(state, timer)).findLast((each) => each !== undefined);
  if (delay === undefined) return;
  const { nowMs } = plan;
  // A function may wrap `cron`, so a schedule shows only by reading this property.
  let isSchedule = false;
  const self = {
    get [OCCURS_AFTER](): number {
      isSchedule = true;
      return Math.max(nowMs, timer.dueMs);
    },
  };
  const result = asOf(nowMs, () => evaluate(delay.duration, saved.context, self));
  const ms = 'value' in result ? result.value : undefined;
  if (!isSchedule && !delay.repeats) return;
  // A delay that has already elapsed would only repeat the skipped macrostep.
  const isAhead = typeof ms === 'number' && ms > 0;
  if (isAhead) plan.replaceTimers([], [{ ...timer, dueMs: nowMs + ms, number: ++plan.lastTimer }]);
  else plan.endedDelays.push(timer.event.type);
}

/** Returns the delay of a timer, if the state declares it in `after`, or raises the event again when it receives it. */
function delayOf(state: AnyStateNode, { event }: SavedTimer): Delay | undefined {
  const transitions = state.transitions.get(event.type) ?? [];
  const after = state.after.find(({ eventType }) => eventType === event.type);
  if (after !== undefined)
    return { duration: durationOf(state, String(after.delay)), repeats: leadsBackTo(state, transitions) };
  const { actions, delays } = state.machine.implementations;
  const delay = transitions
    .flatMap((transition) => [...transition.actions, ...enteredBy(transition).flatMap(({ entry }) => entry)])
    .map(
      (action) =>
        (actions[typeof action === 'string' ? action : (action as RaiseAction).type!] ??
          action) as RaiseAction,
    )
    .find((action) => action.type === 'xstate.raise' && action.event?.type === event.type)?.delay;
  if (delay === undefined) return undefined;
  return { duration: typeof delay === 'string' ? delays[delay] : delay, repeats: true };
}

/** Returns whether transitions can enter a state again through delays, `always` and `onDone` alone. */
function leadsBackTo(state: AnyStateNode, transitions: readonly AnyTransitionDefinition[]): boolean {
  const entered = new Set(transitions.flatMap(enteredBy));
  for (const { always = [], transitions: own, type, parent } of entered) {
    const automatic = [...own].flatMap(([event, handlers]) => (AUTOMATIC_EVENT.test(event) ? handlers : []));
    const completing = type === 'final' ? [parent, parent?.parent].flatMap(onDoneOf) : [];
    for (const next of [...always, ...automatic, ...completing].flatMap(enteredBy)) entered.add(next);
  }
  return entered.has(state);
}

function onDoneOf(state: AnyStateNode | undefined): AnyTransitionDefinition[] {
  return state?.transitions.get(`xstate.done.state.${state.id}`) ?? [];
}

/** Returns the targets of a transition, their initial descendants, and the ancestors that it enters on the way. */
function enteredBy({ source, target = [], reenter }: AnyTransitionDefinition): AnyStateNode[] {
  const kept = ancestryOf(source).slice(reenter ? 1 : 0);
  return target.flatMap((state) => [
    ...ancestryOf(state).filter((each) => !kept.includes(each) || (each === state && state !== source)),
    ...initialStatesOf(state),
  ]);
}

function ancestryOf(state: AnyStateNode | undefined): AnyStateNode[] {
  return state === undefined ? [] : [state, ...ancestryOf(state.parent)];
}

function initialStatesOf(state: AnyStateNode): AnyStateNode[] {
  const children = state.type === 'compound' ? state.initial.target : Object.values(state.states);
  return children.flatMap((child) => [child, ...initialStatesOf(child)]);
}
