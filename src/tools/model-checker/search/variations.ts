import type { EventSteps } from '../event-steps.ts';
import type { Frames } from '../frames.ts';
import { otherDraws } from '../nodes/draws.ts';
import type { CrashPoint } from '../nodes/node-events.ts';
import type { Step } from '../nodes/node-states.ts';
import type { PossibleFaults } from '../protocol-model.ts';
import { isInterrupted, type Variation, type WorldEvent } from '../world-events.ts';
import { boundOfPause, type WorldState } from '../world-state.ts';
import type { Limits } from './bounds.ts';

/**
 * Finds the other ways in which an event can unfold, from the steps that it has caused. A variation is varied in
 * turn, but only in the later of these respects: its time, its interruption, and its responses.
 */
export class Variations {
  readonly #limits: Limits;
  readonly #faults: PossibleFaults;
  readonly #frames: Frames;

  constructor(limits: Limits, faults: PossibleFaults, frames: Frames) {
    this.#limits = limits;
    this.#faults = faults;
    this.#frames = frames;
  }

  /** @param mayDeviate Whether to include the variations that count as surprises. Other draws do not. */
  of(state: WorldState, event: WorldEvent, steps: EventSteps, mayDeviate: boolean): WorldEvent[] {
    const events = otherDraws(steps.draws, event.draws).map((draws): WorldEvent => ({ ...event, draws }));
    if (!mayDeviate || event.kind === 'crash' || event.losesResponse !== undefined) return events;
    const isAtAllNodes = event.kind === 'pass' || event.kind === 'start';
    for (const [node, step] of steps.active.entries()) {
      if (step === undefined || (event.at ?? node) !== node) continue;
      for (const variation of this.#deviations(state, event, step))
        events.push(Object.assign({}, event, isAtAllNodes ? { at: node } : undefined, variation));
    }
    return events;
  }

  *#deviations(state: WorldState, event: WorldEvent, step: Step): Iterable<Variation> {
    const limits = this.#limits;
    const { hasOwnClocks } = limits.space;
    if (this.#faults.losesResponses && step.answers.length > 0 && limits.allows('retries', state))
      for (const losesResponse of step.answers.keys()) yield { losesResponse };
    else if (this.#faults.racesResponses && !(this.#faults.losesResponses && limits.space.retries > 0))
      for (const losesResponse of step.answers.keys())
        if (limits.allows('overlaps', state)) yield { losesResponse, isSlow: true };
    if (event.crashesAt && !event.crashesAt.kept) yield* this.#crashes(this.#keeping(event.crashesAt, step));
    if (isInterrupted(event)) return;
    if (hasOwnClocks && event.lateMs === undefined && step.slackMs > 0) yield { lateMs: step.slackMs };
    // A node that starts or resumes has just waited. With common clocks, no timer is late, or leases would be unsafe.
    const mayWait = !['start', 'resume', 'pass'].includes(event.kind);
    for (const [pausesAt, kind] of step.tasks.entries())
      if ((pausesAt > 0 || mayWait) && limits.allows(boundOfPause(kind), state)) yield { pausesAt };
    if (limits.allows('crashes', state)) yield* this.#crashes(this.#crashPoints(event, step));
  }

  *#crashes(points: Iterable<CrashPoint>): Iterable<Variation> {
    for (const crashesAt of points) {
      // In any order, a node that stays down may also restart immediately.
      if (this.#limits.space.surprises !== undefined) yield { crashesAt, staysDown: false };
      yield { crashesAt, staysDown: true };
    }
  }

  *#keeping(point: CrashPoint, { unflushed }: Step): Iterable<CrashPoint> {
    if (unflushed === undefined || !this.#faults.keepsUnflushed) return;
    for (let journal = 0; journal <= unflushed[0]; journal++)
      for (let store = journal === 0 ? 1 : 0; store <= unflushed[1]; store++)
        yield { ...point, kept: [journal, store] };
  }

  *#crashPoints({ kind }: WorldEvent, { tasks, sent }: Step): Iterable<CrashPoint> {
    // A crash before the turn of an input is the same as a crash before its arrival.
    for (let task = kind === 'resume' ? 0 : 1; task < tasks.length; task++) yield { task };
    if (!this.#faults.stopsSending) return;
    const counts = new Map<string, number>();
    for (const type of sent.flatMap(({ frame }) =>
      this.#frames.envelopesOf(frame).map(({ message }) => message.type),
    ))
      counts.set(type, (counts.get(type) ?? 0) + 1);
    for (const [type, count] of counts) for (let sends = 0; sends <= count; sends++) yield { type, sends };
  }
}
