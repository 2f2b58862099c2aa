import type { Violation } from '../../simulation/violation.ts';
import type { NodeStates } from '../nodes/node-states.ts';
import type { OwnProtocol, SmallProtocol } from '../small-protocol.ts';
import type { StateChecks } from '../state-checks.ts';
import type { LivenessChecks, World, WorldListener } from '../world.ts';
import type { CheckEvent } from '../world-events.ts';
import type { WorldState } from '../world-state.ts';
import type { Goal } from './goals.ts';
import { allAnswered, allSettled, Deadlock, mayDeadlock } from './goals.ts';
import type { FairEvents } from './liveness-check.ts';
import { LivenessCheck } from './liveness-check.ts';

/** The liveness checks of a protocol, which the events `rest` and `eventually` run. */
export class Liveness implements LivenessChecks {
  readonly #world: World;
  readonly #own: OwnProtocol | undefined;
  readonly #checks: Readonly<Record<CheckEvent['kind'], LivenessCheck | undefined>>;
  #beyondBounds: Violation | undefined;

  /** @param world A world for fair runs, which has no checks of its own. */
  constructor(
    world: World,
    nodes: NodeStates,
    { own, settle }: SmallProtocol,
    checks: StateChecks | undefined,
  ) {
    this.#world = world;
    this.#own = own;
    const checkOf = (goal: Goal | undefined) => goal && new LivenessCheck(goal, { world, nodes, own });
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
    const seeksDeadlock = kind === 'rest' && this.#own !== undefined;
    // A shortened run may lack the operation that a client waits for.
    if (seeksDeadlock && !mayDeadlock(state, this.#world.clients)) return undefined;
    const run = await this.#checks[kind]?.check(state);
    if (run === undefined) return undefined;
    if (seeksDeadlock && !this.#own.deadlockFree && !(run.violation instanceof Deadlock)) {
      // The protocol has asked for no run beyond the bounds, within which it may be correct.
      this.#beyondBounds ??= run.violation;
      return undefined;
    }
    if (listener !== undefined) await this.#narrate(state, run, listener);
    return run.violation;
  }

  /** What the checks could not decide. */
  get notes(): string[] {
    const notes = Object.values(this.#checks).flatMap((check) => check?.notes ?? []);
    if (this.#beyondBounds === undefined) return notes;
    return [
      ...notes,
      `beyond the bounds, a run without faults violates "${this.#beyondBounds.invariant}". To see that run, set deadlockFree`,
    ];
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
