import type { Violation } from '../../simulation/violation.ts';
import type { Breaks } from '../breaks.ts';
import type { ProtocolModel, UserProtocolModel } from '../protocol-model.ts';
import type { LivenessChecks, World, WorldListener } from '../world.ts';
import type { CheckEvent } from '../world-events.ts';
import type { WorldState } from '../world-state.ts';
import type { Goal } from './goals.ts';
import { allAnswered, allSettled, mayDeadlock } from './goals.ts';
import type { FairEvents, LivenessOptions } from './liveness-check.ts';
import { LivenessCheck } from './liveness-check.ts';

/** The liveness checks of a protocol, which the events `rest` and `eventually` run. */
export class Liveness implements LivenessChecks {
  /** Set while a search runs, so that its time limit also interrupts a fair run. */
  breaks: Breaks | undefined;
  /** False if the bounds say that clients never repeat a request. */
  allowsRetries = true;
  readonly #world: World;
  readonly #user: UserProtocolModel | undefined;
  readonly #checks: Readonly<Record<CheckEvent['kind'], LivenessCheck | undefined>>;

  constructor(options: Omit<LivenessOptions, 'user'>, { user, settle }: ProtocolModel) {
    const { world, checks } = options;
    this.#world = world;
    this.#user = user;
    const checkOf = (goal: Goal | undefined) => goal && new LivenessCheck(goal, { ...options, user });
    this.#checks = {
      rest: checkOf(settle === undefined ? allAnswered(world.clients) : allSettled(settle, world.clients)),
      eventually: checkOf(checks && { name: 'eventually', failureIn: (state) => checks.unmetIn(state) }),
    };
  }

  async check(
    state: WorldState,
    { kind }: CheckEvent,
    listener: WorldListener | undefined,
  ): Promise<Violation | undefined> {
    const seeksDeadlock = kind === 'rest' && this.#user !== undefined;
    // A shortened run may lack the operation that a client waits for.
    if (seeksDeadlock && !mayDeadlock(state, this.#world.clients)) return undefined;
    const run = await this.#checks[kind]?.check(state, this);
    if (run === undefined) return undefined;
    if (listener !== undefined) await this.#narrate(state, run, listener);
    return run.violation;
  }

  get suspectsDeadlock(): boolean {
    return this.#checks.rest?.hasSuspects === true;
  }

  /** What the checks could not decide. */
  get notes(): string[] {
    return Object.values(this.#checks).flatMap((check) => check?.notes ?? []);
  }

  async #narrate(start: WorldState, run: FairEvents, listener: WorldListener): Promise<void> {
    this.#world.listener = listener;
    let state = start;
    for (const part of ['path', 'loop'] as const) {
      const events = run[part];
      if (events === undefined) break;
      listener.begins(part, events);
      // Only the last event can cause a violation.
      for (const event of events) state = (await this.#world.after(state, event)) as WorldState;
    }
    this.#world.listener = undefined;
  }
}
