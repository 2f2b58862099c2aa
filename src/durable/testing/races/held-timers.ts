import { logicOf, parentOf } from '../../../../actors/xstate/actors.ts';
import { isMachine, statesOf } from '../../../../actors/xstate/machines.ts';
import type { DueTimer } from '../../executor/instance/interception.ts';
import { AFTER } from '../../executor/reconcile/delays.ts';
import { DUE, type DueEvent, describeCall, isWait } from '../../logic/steps/definition.ts';
import type { StepsContext } from '../../logic/steps/types.ts';
import { nameOf } from '../activity.ts';
import { describeMs } from '../repeated-test.ts';
import type { Scheduler } from './scheduler.ts';

/** A timer is never late, but it competes with the other inputs that are due at the same instant. */
export class HeldTimers {
  readonly #scheduler: Scheduler;
  /** By actor and number. An actor stores only when its timers are due. */
  readonly #startsMs = new Map<string, number>();

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  noteStart(actor: string, number: number): void {
    this.#startsMs.set(`${actor} ${number}`, this.#scheduler.world.now());
  }

  holds(actor: string, timer: DueTimer, release: () => void): boolean {
    const purpose = purposeOf(timer);
    if (purpose === undefined) return false;
    const durationMs = this.#durationOf(actor, timer);
    const data = durationMs === undefined ? undefined : describeMs(durationMs);
    return this.#scheduler.hold({
      kind: 'timer',
      actor,
      from: actor,
      label: 'a delay',
      data,
      purpose,
      maxMs: 0,
      release,
    });
  }

  /** Returns undefined for a timer that a deploy has added to a stored actor. */
  #durationOf(actor: string, timer: DueTimer): number | undefined {
    if (timer.kind === 'timeout') return timer.delayMs;
    const startMs = this.#startsMs.get(`${actor} ${timer.number}`);
    return startMs === undefined ? undefined : timer.dueMs - startMs;
  }
}

/** Returns undefined for the timer with which a function continues after a message, or fails. That is no input. */
function purposeOf(timer: DueTimer): string | undefined {
  const { owner } = timer;
  if (timer.kind === 'timeout') return `the timeout of ${nameOf(owner)}`;
  const { event } = timer;
  const snapshot = owner.getSnapshot();
  if (event.type === DUE) {
    const { steps } = snapshot.context as StepsContext;
    const step = steps.findLast(
      ({ child, status }) => status === 'running' && child === (event as DueEvent).child,
    );
    if (step === undefined || !isWait(step.kind)) return undefined;
    return `${step.kind === 'receive' ? 'the timeout of ' : ''}${describeCall(step)}`;
  }
  if (!isMachine(logicOf(owner)) && 'retry' in snapshot) return `the back-off of ${nameOf(owner)}`;
  const state = event.type.startsWith(AFTER)
    ? statesOf(snapshot.machine.root).find(
        ({ id, transitions }) => event.type.endsWith(`.${id}`) && transitions.has(event.type),
      )
    : undefined;
  const child = parentOf(owner) === undefined ? '' : ` of ${nameOf(owner)}`;
  if (state === undefined) return `the event ${event.type}${child}`;
  const delay = event.type.slice(AFTER.length, -state.id.length - 1);
  return `after ${delay}${state.path.length === 0 ? '' : ` in ${state.path.join('.')}`}${child}`;
}
