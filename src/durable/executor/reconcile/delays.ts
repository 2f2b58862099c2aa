import type { AnyStateNode } from 'xstate';
import type { SavedTimer } from '../../data/saved-machine.ts';
import { UnsafeEditError } from '../../logic/errors.ts';
import { OCCURS_AFTER } from '../../logic/schedule.ts';
import { durationOf } from '../definitions/declarations.ts';
import { type NewDelay, type OldDelay, pairDelays } from './delay-pairs.ts';
import { asOf, evaluate, type Failure, notComputable, withoutProperties } from './evaluate.ts';
import { enteredMsOf } from './past-states.ts';
import type { Comparison, Plan } from './plan.ts';
import { identityOfDelay, type RemovedWorks } from './removed-work.ts';
import { describeState } from './state-value.ts';

export const AFTER = 'xstate.after.';

/** Returns the type of a delay's event, which is also the id of its timer. */
export function delayEventOf(key: string, stateId: string): string {
  return `${AFTER}${key}.${stateId}`;
}

/**
 * Starts, reschedules and cancels the timers of `after`. Other timers are left alone.
 * @throws Error if a delay cannot be identified, has no implementation, or is new and cannot be computed.
 */
export function reconcileDelays(comparison: Comparison, plan: Plan, removed: RemovedWorks): void {
  // The timers are looked up first, because a renamed timer may take the previous id of another.
  const timers = plan.timersOf(comparison.path);
  const olds = comparison.olds.flatMap((state) =>
    state.declaration.delays.map((delay) => {
      const type = delayEventOf(delay.key, state.declaration.id);
      return { ...delay, state, timers: timers.filter(({ id }) => id === type) };
    }),
  );
  const pairs = pairDelays(olds, comparison);
  const delays = new MachineDelays(comparison, plan);
  for (const old of pairs.olds) delays.cancel(old);
  for (const [delay, old] of pairs.all) delays.update(old, delay);
  for (const delay of pairs.currents) {
    const hasFired = removed.take(delay.state, identityOfDelay(delay)) !== undefined;
    if (!hasFired || delay.exits) delays.start(delay);
  }
  for (const old of pairs.olds)
    if (old.timers.length === 0) removed.add(old.state, { identity: identityOfDelay(old) });
}

class MachineDelays {
  readonly #comparison: Comparison;
  readonly #plan: Plan;

  constructor(comparison: Comparison, plan: Plan) {
    this.#comparison = comparison;
    this.#plan = plan;
  }

  cancel({ key, state, timers }: OldDelay): void {
    const { states, path } = this.#comparison;
    const type = delayEventOf(key, state.declaration.id);
    if (timers.length === 0 || states.some(({ config }) => Object.hasOwn(config.on ?? {}, type))) return;
    this.#plan.replaceTimers(timers, []);
    this.#plan.note(path, `cancels the delay ${key} of ${describeState(state)}`);
  }

  start(delay: NewDelay): void {
    const { key, state } = delay;
    const { added, saved, path } = this.#comparison;
    checkIsImplemented(delay);
    // The entry actions of an added state start its timers.
    if (added.includes(state)) return;
    const ms = this.#msOf(delay, saved.context);
    if (typeof ms !== 'number') throw notComputable(`the new delay '${key}' of ${describeState(state)}`, ms);
    this.#schedule(delay, ms);
    this.#plan.note(path, `starts the delay ${key} of ${describeState(state)}`);
  }

  update(old: OldDelay, delay: NewDelay): void {
    if (old.timers.length === 0) {
      // The delay has fired. If it now ends the state, nothing else might.
      if (delay.exits && !(old.exits && old.state.current === delay.state)) this.start(delay);
    } else if (old.state.current === delay.state) {
      this.#continue(old, delay);
    } else {
      this.cancel(old);
      this.start(delay);
    }
  }

  #continue(old: OldDelay, delay: NewDelay): void {
    const { path } = this.#comparison;
    const { key, state } = delay;
    const [timer] = old.timers as [SavedTimer];
    checkIsImplemented(delay);
    const ms = this.#changedMsOf(old, delay, timer);
    const type = delayEventOf(key, state.id);
    if (ms !== undefined) {
      this.#plan.replaceTimers(old.timers, []);
      this.#schedule(delay, ms);
      this.#plan.note(path, `reschedules the delay ${key} of ${describeState(state)}`);
    } else if (type !== timer.id) {
      this.#plan.replaceTimers(
        old.timers,
        old.timers.map((other) => ({ ...other, id: type, event: { type } })),
      );
      this.#plan.note(path, `keeps the due time of the delay ${key} of ${describeState(state)}`);
    }
  }

  /** Returns the current duration of a running delay, or undefined if the delay keeps its due time. */
  #changedMsOf(old: OldDelay, delay: NewDelay, { dueMs }: SavedTimer): number | undefined {
    if (old.duration === delay.duration) return undefined;
    const { saved, past } = this.#comparison;
    const wasComputed = old.duration.startsWith('f') && delay.duration.startsWith('f');
    // The function may only have been rebuilt. So its result counts only if it would have been the same on entry.
    const context = wasComputed ? withoutProperties(saved.context, past.changedContext ?? []) : saved.context;
    const ms = this.#msOf(delay, context);
    if (typeof ms !== 'number' || (wasComputed && ms !== this.#msOf(delay, context))) return undefined;
    const enteredMs = this.#enteredMsOf(delay.state);
    // An occurrence that both schedules have still fires if it became due before the deploy.
    const earlier = [enteredMs, Math.min(dueMs - 1, this.#plan.deployedMs)];
    const durations = [ms, ...earlier.map((afterMs) => this.#msOf(delay, context, afterMs))];
    const isKept = durations.some(
      (each) => typeof each === 'number' && Math.abs(enteredMs + each - dueMs) < 1,
    );
    return isKept ? undefined : ms;
  }

  /**
   * Returns the duration of a delay, or the reason why it is unknown.
   * @param afterMs Schedules skip the occurrences up to this time. Those of a new schedule were not due before its deploy.
   */
  #msOf({ state, key }: NewDelay, context: unknown, afterMs = this.#plan.deployedMs): number | Failure {
    const enteredMs = this.#enteredMsOf(state);
    const self = { [OCCURS_AFTER]: Math.max(enteredMs, afterMs) };
    const result = asOf(enteredMs, () => evaluate(durationOf(state, key), context, self));
    if ('problem' in result) return result;
    const { value } = result;
    if (typeof value === 'number' && !Number.isNaN(value)) return Math.max(0, value);
    return { problem: 'it is not a number', isInconclusive: false, needsEvent: false };
  }

  /** The timer gets a new number, so that a firing of its predecessor that is still in the mailbox is skipped. */
  #schedule({ state, key }: NewDelay, ms: number): void {
    const type = delayEventOf(key, state.id);
    const dueMs = this.#enteredMsOf(state) + ms;
    const number = ++this.#plan.lastTimer;
    const source = this.#comparison.path;
    this.#plan.replaceTimers([], [{ source, id: type, event: { type }, dueMs, number, isForgotten: false }]);
  }

  #enteredMsOf(state: AnyStateNode): number {
    return enteredMsOf(state, this.#comparison.olds, this.#plan.nowMs);
  }
}

/** XState would fire such a delay immediately. */
function checkIsImplemented({ state, key }: NewDelay): void {
  if (durationOf(state, key) === undefined)
    throw new UnsafeEditError(
      `the delay '${key}' of ${describeState(state)} has no implementation: add it to \`delays\` in \`setup\` or \`provide\``,
    );
}
