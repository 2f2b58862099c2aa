import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { ChildLostError } from '../errors.ts';
import type { SavedMachine } from './saved-machine.ts';

/** The location in the machines module of logic that has no name among the `actors` of its parent. */
interface Place {
  readonly place: string;
}

/**
 * Finds logic that machines spawn without a name, as in `spawnChild(machine)`. XState cannot save such children, so they are saved
 * with the location of their logic in the machines module.
 */
export class LogicPlaces {
  readonly #module: Readonly<Record<string, unknown>>;
  #places: ReadonlyMap<string, AnyActorLogic> | undefined;

  constructor(module: Readonly<Record<string, unknown>>) {
    this.#module = module;
  }

  /** Replaces the logic in a saved machine by its location. Returns the id of an active child whose logic has none. */
  toPlaces({ children = {} }: SavedMachine): string | undefined {
    let unnamed: string | undefined;
    for (const [id, child] of Object.entries(children)) {
      if (isLogic(child.src)) child.src = this.#placeOf(child.src);
      if (isPlace(child.src) && child.src.place === '' && child.snapshot.status === 'active') unnamed = id;
      unnamed = this.toPlaces(child.snapshot) ?? unnamed;
    }
    return unnamed;
  }

  /** The reverse of {@link toPlaces}. A child whose logic is not found fails when it starts, and its parent receives the error. */
  toLogic(saved: SavedMachine): SavedMachine {
    const { children } = saved;
    if (children === undefined) return saved;
    const revived = Object.entries(children).map(([id, child]) => {
      const src = isPlace(child.src) ? (this.#all.get(child.src.place) ?? lost(id)) : child.src;
      return [id, { ...child, src, snapshot: this.toLogic(child.snapshot) }] as const;
    });
    return revived.length === 0 ? saved : { ...saved, children: Object.fromEntries(revived) };
  }

  #placeOf(logic: AnyActorLogic): Place {
    for (const [place, known] of this.#all) if (known === logic) return { place };
    return { place: '' };
  }

  get #all(): ReadonlyMap<string, AnyActorLogic> {
    this.#places ??= placesOf(this.#module);
    return this.#places;
  }
}

function lost(id: string): AnyActorLogic {
  return {
    start: () => {
      throw new ChildLostError(id);
    },
    transition: (snapshot) => snapshot,
    getInitialSnapshot: () => ({ status: 'active', output: undefined, error: undefined }),
    getPersistedSnapshot: (snapshot) => snapshot,
    restoreSnapshot: (snapshot) => snapshot as never,
  };
}

function placesOf(module: object): Map<string, AnyActorLogic> {
  const places = new Map<string, AnyActorLogic>();
  const seen = new Set<unknown>();
  const visit = (value: unknown, place: string): void => {
    if (!(value instanceof Object) || seen.has(value)) return;
    seen.add(value);
    if (isLogic(value)) places.set(place, value);
    if (isMachine(value)) {
      visit(value.implementations, place);
      visit(value.config, place);
    } else if (typeof value === 'function' || Array.isArray(value) || isPlain(value)) {
      for (const [key, part] of Object.entries(value)) visit(part, `${place}/${key}`);
    }
  };
  for (const [name, part] of Object.entries(module)) visit(part, name);
  return places;
}

function isPlain(value: object): boolean {
  return Object.getPrototypeOf(value) === Object.prototype;
}

function isPlace(src: unknown): src is Place {
  return typeof src === 'object' && src !== null && 'place' in src;
}

function isLogic(value: unknown): value is AnyActorLogic {
  return (
    typeof value === 'object' && value !== null && 'transition' in value && 'getInitialSnapshot' in value
  );
}

function isMachine(value: object): value is AnyStateMachine {
  return 'implementations' in value && 'config' in value;
}
