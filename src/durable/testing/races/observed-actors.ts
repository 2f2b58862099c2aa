import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, AnyTransitionDefinition } from 'xstate';
import { inspectAsHost } from '../../../../actors/xstate/host.ts';
import { transitionsOf } from '../../../../actors/xstate/inspection.ts';
import type { UserData } from '../../data/user-data.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { Report } from '../../messages/executor-messages.ts';
import { nameOf } from '../activity.ts';
import type { Coverage } from './coverage.ts';
import { blockersOf, waitOf } from './waits.ts';

/** One macrostep of an actor. */
export interface Change {
  readonly machine: string;
  readonly id: string;
  /** Undefined if the actor has just started. */
  readonly before: AnyMachineSnapshot | undefined;
  readonly snapshot: AnyMachineSnapshot;
  /** The transitions that the root machine and its children have taken. */
  readonly transitions: readonly AnyTransitionDefinition[];
}

/** The latest root of an actor, and the transitions of the macrostep that it is taking. */
interface OpenStep {
  readonly root: AnyActorRef;
  readonly transitions: AnyTransitionDefinition[];
}

interface Observed {
  readonly machine: string;
  readonly id: string;
  readonly snapshot: AnyMachineSnapshot;
  /** The actors whose replies or outputs it awaits. Empty if a promise or a delay may end its wait. */
  readonly blockers: readonly string[];
  /** Completes a sentence about what the actor waits for. Undefined once it has finished. */
  readonly wait: string | undefined;
}

interface ObservedActorsOptions {
  readonly coverage: Coverage;
  onChange(change: Change): void;
  onFailure(actor: string, error: unknown): void;
  /** Called with the error of a child, even if its parent handles it. */
  onThrown(place: string, error: unknown): void;
}

/** Keeps the latest state of each actor of a run, also while the actor is not in memory. */
export class ObservedActors {
  machines: ReadonlyMap<string, AnyStateMachine> = new Map();
  readonly #options: ObservedActorsOptions;
  readonly #actors = new Map<string, Observed>();
  readonly #roots = new Map<string, OpenStep>();

  constructor(options: ObservedActorsOptions) {
    this.#options = options;
  }

  /** The argument of an invariant. */
  get snapshots(): Record<string, Record<string, AnyMachineSnapshot>> {
    const actors = [...this.#actors.values()];
    const snapshotsOf = (name: string) =>
      Object.fromEntries(
        actors.flatMap(({ machine, id, snapshot }) => (machine === name ? [[id, snapshot]] : [])),
      );
    return Object.fromEntries([...this.machines.keys()].map((name) => [name, snapshotsOf(name)]));
  }

  /** A sentence for each actor that has not finished. */
  get waits(): string[] {
    return [...this.#actors].flatMap(([actor, { wait }]) => (wait === undefined ? [] : `${actor} ${wait}`));
  }

  noteMachines(machines: ReadonlyMap<string, AnyStateMachine>): void {
    this.machines = machines;
    for (const [name, machine] of machines) this.#options.coverage.add(name, machine);
  }

  observe([machine, id]: ActorKey, root: AnyActorRef): void {
    const current: OpenStep = { root, transitions: [] };
    this.#roots.set(`${machine}/${id}`, current);
    inspectAsHost(root, (inspected) => {
      if (inspected.type === '@xstate.event' && inspected.event.type.startsWith('xstate.error.actor.'))
        this.#options.onThrown(`${inspected.event.actorId} of ${machine}/${id}`, inspected.event.error);
      if (inspected.type !== '@xstate.microstep') return;
      for (const transition of transitionsOf(inspected)) {
        const subject = inspected.actorRef as AnyActorRef;
        const name =
          subject === root ? machine : this.#nameOfChild(machine, subject, transition.source.machine);
        this.#options.coverage.take(name, transition);
        current.transitions.push(transition);
      }
    });
  }

  noteReport([machine, id]: ActorKey, report: Report, data: UserData): void {
    const actor = `${machine}/${id}`;
    const current = this.#roots.get(actor);
    const { kind } = report;
    if (kind === 'threw' || kind === 'failed' || kind === 'unreadable') {
      const failed = this.#actors.get(actor);
      if (failed !== undefined) this.#actors.set(actor, { ...failed, blockers: [], wait: 'has failed' });
      this.#options.onFailure(actor, data.unpack(report.error, true));
    } else if (kind === 'stepped' || kind === 'fired' || kind === 'loaded') {
      if (current === undefined) return;
      const { root } = current;
      const transitions = current.transitions.splice(0);
      const before = this.#actors.get(actor)?.snapshot;
      const state = { machine, id, snapshot: root.getSnapshot() };
      this.#actors.set(actor, { ...state, blockers: blockersOf(root), wait: waitOf(root) });
      if (kind !== 'loaded') this.#options.onChange({ ...state, before, transitions });
    }
  }

  remove(actor: string): void {
    this.#actors.delete(actor);
    this.#roots.delete(actor);
  }

  /**
   * Returns a cycle of actors that wait for each other, unless any of them also waits for an actor that can still
   * respond.
   * @param busy The actors that have an input on its way, or have sent one.
   */
  findCycle(busy: ReadonlySet<string | undefined>): string[] | undefined {
    const blocked = new Map(
      [...this.#actors].filter(([actor, { blockers }]) => blockers.length > 0 && !busy.has(actor)),
    );
    for (let size = -1; size !== blocked.size;) {
      size = blocked.size;
      for (const [actor, { blockers }] of blocked)
        if (blockers.some((blocker) => !blocked.has(blocker))) blocked.delete(actor);
    }
    const path: string[] = [];
    let [next] = blocked.keys();
    if (next === undefined) return undefined;
    for (; !path.includes(next); next = blocked.get(next)!.blockers[0]!) path.push(next);
    return path.slice(path.indexOf(next));
  }

  #nameOfChild(parent: string, child: AnyActorRef, { config, id }: AnyStateMachine): string {
    // `provide` copies a machine, but not its config.
    const [name] = [...this.machines].find(([, machine]) => machine.config === config) ?? [];
    return name ?? `${parent}/${config.id === undefined ? nameOf(child) : id}`;
  }
}
