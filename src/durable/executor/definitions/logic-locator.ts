import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { isObject, isObjectLiteral } from '../../../../actors/support/realms.ts';
import type { SavedMachine } from '../../data/saved-machine.ts';
import { ChildLostError } from '../../logic/errors.ts';
import { machineOf } from './logic-kinds.ts';
import { signatureOf } from './signatures.ts';

const MISSING = Symbol('missing logic');

/** Identifies unnamed actor logic by its location (property path) in the machines module. */
interface LogicLocation {
  /** The property path, or an empty string if the logic was not found. This key is stored on disk. */
  readonly place: string;
  /** The signature of the logic, by which it is found if it moves. Older snapshots lack it. */
  readonly code?: string;
  /** The number of locations that differ from this one only in array indexes. */
  readonly peers?: number;
}

/**
 * Locates logic that machines spawn without a name, as in `spawnChild(machine)`. XState cannot persist such
 * children, so they are saved with the location of their logic in the machines module.
 */
export class LogicLocator {
  readonly #module: Readonly<Record<string, unknown>>;
  readonly #located = new Map<AnyActorLogic, LogicLocation>();
  #locations: ReadonlyMap<string, AnyActorLogic> | undefined;

  constructor(module: Readonly<Record<string, unknown>>) {
    this.#module = module;
  }

  /** Returns the `src` with which a child is saved: the name of its logic, or else the location. */
  toLocation(src: unknown): unknown {
    return isLogic(src) ? this.locationOf(src) : src;
  }

  /**
   * Replaces the locations in a saved machine with their logic. A child whose logic is not found fails when it
   * starts, and its parent receives the error.
   */
  toLogic(saved: SavedMachine): SavedMachine {
    const { children } = saved;
    if (children === undefined) return saved;
    const revived = Object.entries(children).map(([id, child]) => {
      const src = isLocation(child.src) ? (this.#all.get(child.src.place) ?? missingLogic(id)) : child.src;
      return [id, { ...child, src, snapshot: this.toLogic(child.snapshot) }] as const;
    });
    return revived.length === 0 ? saved : { ...saved, children: Object.fromEntries(revived) };
  }

  /** Returns whether a child was saved without a location. Such a child fails when it starts. */
  isUnnamed(src: unknown): boolean {
    return isLocation(src) && src.place === '';
  }

  /** Returns whether logic stands in for that of a stored child, which was not found. */
  isMissing(src: unknown): boolean {
    return isLogic(src) && MISSING in src;
  }

  find(src: unknown): AnyActorLogic | undefined {
    if (isLocation(src)) return this.#all.get(src.place);
    return isLogic(src) ? src : undefined;
  }

  /**
   * Returns the current location of a child's logic, or undefined if the logic is gone. Other logic may have
   * moved into the stored location. A name is returned unchanged.
   */
  relocate(src: unknown): unknown {
    if (!isLocation(src) || src.code === undefined) return src;
    const logic = this.#all.get(src.place);
    const here = logic && this.locationOf(logic);
    if (here?.code === src.code && here.peers === src.peers) return src;
    const same = [...this.#all.values()]
      .map((other) => this.locationOf(other))
      .filter(({ code }) => code === src.code);
    if (same.length === 1) return same[0];
    // The logic was edited in place, unless the array around it has changed as well.
    return here?.peers === src.peers ? here : undefined;
  }

  /** Returns the property path of logic in the module. Its `place` is empty if the logic was not found. */
  locationOf(logic: AnyActorLogic): LogicLocation {
    const known = this.#located.get(logic);
    if (known !== undefined) return known;
    const [place] = [...this.#all].find(([, other]) => other === logic) ?? [];
    if (place === undefined) return { place: '' };
    const peers = [...this.#all.keys()].filter(
      (other) => withoutIndexes(other) === withoutIndexes(place),
    ).length;
    const location = { place, code: signatureOf(logic), peers };
    this.#located.set(logic, location);
    return location;
  }

  get #all(): ReadonlyMap<string, AnyActorLogic> {
    this.#locations ??= locationsOf(this.#module);
    return this.#locations;
  }
}

function withoutIndexes(place: string): string {
  return place.replace(/\/\d+(?=\/|$)/g, '');
}

function missingLogic(id: string): AnyActorLogic & { readonly [MISSING]: true } {
  return {
    [MISSING]: true,
    start: () => {
      throw new ChildLostError(id);
    },
    transition: (snapshot) => snapshot,
    getInitialSnapshot: () => ({ status: 'active', output: undefined, error: undefined }),
    getPersistedSnapshot: (snapshot) => snapshot,
    restoreSnapshot: (snapshot) => snapshot as never,
  };
}

function locationsOf(module: object): Map<string, AnyActorLogic> {
  const locations = new Map<string, AnyActorLogic>();
  const seen = new Set<unknown>();
  const visit = (value: unknown, location: string): void => {
    if (!isObject(value) || seen.has(value)) return;
    seen.add(value);
    if (isLogic(value)) locations.set(location, value);
    if (hasMachineDefinition(value)) {
      visit(value.implementations, location);
      visit(value.config, location);
    } else if (typeof value === 'function' || Array.isArray(value) || isObjectLiteral(value)) {
      for (const [key, part] of Object.entries(value)) visit(part, `${location}/${key}`);
    }
  };
  for (const [name, part] of Object.entries(module)) visit(part, name);
  // Wrapped machines come last, so that they do not change the stored location of logic that is also visible elsewhere.
  for (const [location, logic] of locations) {
    const machine = logic.config === undefined ? machineOf(logic) : undefined;
    visit(machine?.implementations, location);
    visit(machine?.config, location);
  }
  return locations;
}

function isLocation(src: unknown): src is LogicLocation {
  return typeof src === 'object' && src !== null && 'place' in src;
}

function isLogic(value: unknown): value is AnyActorLogic {
  return (
    typeof value === 'object' && value !== null && 'transition' in value && 'getInitialSnapshot' in value
  );
}

/**
 * Also matches plain objects with these two keys. Stored locations depend on this test, so it must not
 * change.
 */
function hasMachineDefinition(value: object): value is AnyStateMachine {
  return 'implementations' in value && 'config' in value;
}
