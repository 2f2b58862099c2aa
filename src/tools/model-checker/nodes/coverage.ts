import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode, EventObject, StateValue } from 'xstate';
import type { Program } from '../../../../actors/core/program.ts';
import type { CoverageListener } from '../../../../actors/core/world.ts';
import { statesOf } from '../../../../actors/xstate/machines.ts';
import type { ClientHistory } from '../client-histories.ts';

/** A state or a delay of a role. */
export interface RolePart {
  readonly role: string;
  readonly kind: 'state' | 'delay';
  readonly name: string;
  isReached: boolean;
  /** Whether a timer for the delay was started. */
  isAwaited: boolean;
}

/** Names by role. A role without any has no entry. */
export type NamesByRole = Readonly<Record<string, readonly string[]>>;

/** Knows which states, delays and responses a search has reached. */
export class Coverage {
  /** The indexes of the operations that have had a response. */
  readonly answered = new Set<number>();
  /** Whether any operation has succeeded. */
  hasSuccess = false;
  readonly #parts = new Map<string, RolePart>();
  readonly #declared = new Map<string, AnyStateMachine>();

  /** Declares the roles of a node. */
  declare(roles: Program['roles'] | undefined): void {
    for (const [role, machine] of Object.entries(roles ?? {})) {
      // The node reports an invalid role when it loads the program.
      if (machine?.root === undefined || this.#declared.get(role) === machine) continue;
      this.#declared.set(role, machine);
      for (const { path, type, after } of statesOf(machine.root)) {
        const name = path.join('.');
        if (name !== '' && type !== 'history') this.#part(role, 'state', name);
        for (const { eventType, delay } of after)
          this.#part(role, 'delay', eventType, name === '' ? `after ${delay}` : `after ${delay} in ${name}`);
      }
    }
  }

  /** Returns a listener that collects the parts that one step reaches, unless they are known to be reached. */
  listenerFor(reached: RolePart[]): CoverageListener {
    const reach = (part: RolePart): void => {
      if (!part.isReached) reached.push(part);
    };
    const enter = (role: string, names: readonly string[]): void => {
      for (const name of names) reach(this.#part(role, 'state', name));
    };
    return {
      // XState reports no microstep for the initial states, which may be transient.
      started: (role, { machine, value }: AnyMachineSnapshot) =>
        enter(role, [...initialStatesOf(machine.root), ...statesIn(value)]),
      moved: (role, { value }) => enter(role, statesIn(value)),
      timerStarted: (role, event) => {
        this.#delay(role, event).isAwaited = true;
      },
      timerFired: (role, event) => reach(this.#delay(role, event)),
    };
  }

  /** Records a step of the search. Steps that only fair runs take do not count, because no fault follows them. */
  add(reached: readonly RolePart[]): void {
    for (const part of reached) part.isReached = true;
  }

  noteResponses({ operations }: ClientHistory): void {
    for (const [index, { kind }] of operations.entries())
      if (kind !== 'ahead' && kind !== 'asked') this.answered.add(index);
    this.hasSuccess ||= operations.some(({ kind }) => kind === 'answered');
  }

  /** Whether some delay has started, but has never fired. */
  get hasPendingDelay(): boolean {
    return [...this.#parts.values()].some(({ isAwaited, isReached }) => isAwaited && !isReached);
  }

  unreached(kind: RolePart['kind']): NamesByRole {
    const names = new Map<string, string[]>();
    for (const part of this.#parts.values())
      if (part.kind === kind && !part.isReached)
        names.set(part.role, [...(names.get(part.role) ?? []), part.name]);
    return Object.fromEntries(names);
  }

  #delay(role: string, { type }: EventObject): RolePart {
    return this.#part(role, 'delay', type, `the delayed event ${type}`);
  }

  #part(role: string, kind: RolePart['kind'], id: string, name = id): RolePart {
    const key = `${role}/${kind}/${id}`;
    const part = this.#parts.get(key) ?? { role, kind, name, isReached: false, isAwaited: false };
    this.#parts.set(key, part);
    return part;
  }
}

function statesIn(value: StateValue | undefined = {}, prefix = ''): string[] {
  if (typeof value === 'string') return [prefix + value];
  return Object.entries(value).flatMap(([key, inner]) => [
    prefix + key,
    ...statesIn(inner, `${prefix}${key}.`),
  ]);
}

function initialStatesOf(state: AnyStateNode): string[] {
  const children: readonly AnyStateNode[] =
    state.type === 'compound' ? state.initial.target : Object.values(state.states);
  return children.flatMap((child) => [child.path.join('.'), ...initialStatesOf(child)]);
}
