import { isDeepStrictEqual, types } from 'node:util';
import type { AnyMachineSnapshot, AnyStateMachine, SnapshotFrom } from 'xstate';
import { SynodError } from '../../../../actors/support/errors.ts';
import { isObjectLiteral } from '../../../../actors/support/realms.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { describeThrown } from '../../logic/thrown.ts';
import { type ActorKey, machineOf } from '../../messages/addresses.ts';
import {
  type AttributeValue,
  hashOf,
  type IndexedValues,
  isAttributeValue,
  termOf,
  unindexedTermOf,
  withNames,
} from '../../messages/terms.ts';
import { describeType } from './config.ts';

/** The number of values of one actor, over all its attributes. Each value is a record of the index. */
const VALUES_MAX = 1000;
/** An unrelated export may have any number of keys. */
const NAMED_KEYS_MAX = 3;

type Optional<Value> = Value | null | undefined;

/** The attributes of one actor, by name. `undefined`, `null` and `NaN` stand for no value. */
export type AttributeValues = Readonly<
  Record<string, Optional<AttributeValue | readonly Optional<AttributeValue>[]>>
>;

/**
 * Computes the attributes of an actor. It must be quick and synchronous, and have no side effects.
 *
 * It must not read `children`, which are missing when Synod reindexes stored snapshots. Synod reindexes when a deploy
 * changes the function's text or the machine's `version`, or adds or removes its migration, and runs no actions for that.
 *
 * An invalid value, such as a date, is not indexed, and causes the warning `SYNOD_BAD_ATTRIBUTES`. If the function throws,
 * the actor keeps running without attributes, and Synod tries to index it again whenever the system starts.
 */
export type AttributesOf<Machine extends AnyStateMachine, Values = AttributeValues> = (
  snapshot: SnapshotFrom<Machine>,
) => Optional<Values>;

/**
 * The type of the `attributes` export of a machines module, by whose results `list` and `count` find actors.
 *
 * @example
 * export const attributes = {
 *   account: ({ context }) => ({ customer: context.customerId }),
 * } satisfies Attributes<{ account: typeof account }>;
 */
export type Attributes<Machines extends Readonly<Record<string, AnyStateMachine>>> = {
  readonly [Name in keyof Machines]?: AttributesOf<Machines[Name]>;
};

type AttributeFunction = (snapshot: AnyMachineSnapshot) => unknown;

/** The parts of a machines module that concern attributes. */
interface AttributeCode {
  readonly machines: ReadonlyMap<string, AnyStateMachine>;
  readonly migrations: ReadonlyMap<string, unknown>;
  readonly attributes?: unknown;
}

/** Warns of an `attributes` export that is ignored, or of attributes that cannot be indexed. */
class BadAttributesError extends SynodError {
  constructor(problem: string) {
    super('SYNOD_BAD_ATTRIBUTES', `${problem} (docs/actors/operating.md#search-by-attribute)`);
  }
}

function functionOf({ machines, attributes }: AttributeCode, name: string): AttributeFunction | undefined {
  if (!machines.has(name) || !isTable(attributes) || !Object.hasOwn(attributes, name)) return undefined;
  return typeof attributes[name] === 'function' ? (attributes[name] as AttributeFunction) : undefined;
}

/** Accepts the namespace of a module too, as from `export * as attributes`. */
function isTable(value: unknown): value is Readonly<Record<string, unknown>> {
  return (
    typeof value === 'object' &&
    value !== null &&
    (isObjectLiteral(value) || types.isModuleNamespaceObject(value))
  );
}

/**
 * Identifies the code that determines the attributes of a machine's actors, or returns undefined if it has no function.
 * The version stands for migrations, and for what the text of the function does not show.
 */
export function attributesSignatureOf(code: AttributeCode, name: string): string | undefined {
  const compute = functionOf(code, name);
  return compute && hashOf([String(compute), code.machines.get(name)!.version, code.migrations.has(name)]);
}

/** Returns a warning if a part of the `attributes` export is ignored. It is no error, because the export may be unrelated. */
function checkAttributes(code: AttributeCode): BadAttributesError[] {
  const { attributes, machines } = code;
  if (attributes === undefined || isMachine(attributes)) return [];
  const ignored = isTable(attributes) && Object.keys(attributes).filter((name) => !functionOf(code, name));
  if (ignored && ignored.length === 0) return [];
  const what = ignored
    ? `the keys '${ignored.slice(0, NAMED_KEYS_MAX).join("', '")}'${ignored.length > NAMED_KEYS_MAX ? ' and more' : ''} of the export attributes are`
    : `the export attributes, which is ${describeType(attributes)}, is`;
  return [
    new BadAttributesError(
      `${what} ignored. To search by attribute, export an object with a function under the name of a machine: ` +
        `'${[...machines.keys()].join("', '")}'. If the export has another purpose, rename it`,
    ),
  ];
}

/** Returns the attributes of an actor's snapshot, or undefined if they are those of the previous call. Never throws. */
export type TermTracker = (snapshot: AnyMachineSnapshot) => IndexedValues | undefined;

type NamesListener = (machine: string, names: readonly string[]) => void;

/** Calls the functions of the `attributes` export, and warns once of each kind of problem with a machine. */
export class AttributeFunctions {
  readonly #code: AttributeCode;
  readonly #warn: (warning: SynodError) => void;
  readonly #onNames: NamesListener | undefined;
  readonly #names = new Map<string, readonly string[]>();
  readonly #warned = new Set<string>();
  #isChecked = false;

  /** @param onNames Called with all names that the function of a machine has returned, whenever there is a new one. */
  constructor(code: AttributeCode, warn: (warning: SynodError) => void, onNames?: NamesListener) {
    this.#onNames = onNames;
    this.#code = code;
    this.#warn = warn;
  }

  /** Warns of an export that is ignored, unless an earlier call has. */
  check(): void {
    if (!this.#isChecked) for (const warning of checkAttributes(this.#code)) this.#warn(warning);
    this.#isChecked = true;
  }

  /** Repeats all warnings and names, because another run of the shard receives them from now on. */
  restart(): void {
    this.#names.clear();
    this.#warned.clear();
    this.#isChecked = false;
    this.check();
  }

  has(machine: string): boolean {
    return functionOf(this.#code, machine) !== undefined;
  }

  /** Returns undefined if the actor's machine has no function. */
  trackerOf(key: ActorKey): TermTracker | undefined {
    this.check();
    const machine = machineOf(key);
    const compute = functionOf(this.#code, machine);
    if (compute === undefined) return undefined;
    let last: Computed | undefined;
    return (snapshot) => {
      const computed = this.#compute(key, compute, snapshot);
      if (isDeepStrictEqual(computed, last)) return undefined;
      last = computed;
      const terms = computed.values.flatMap(([name, values]) =>
        Array.isArray(values)
          ? values.map((value) => termOf(machine, name, value))
          : termOf(machine, name, values),
      );
      if (!computed.isComplete) terms.push(unindexedTermOf(machine));
      return { terms: [...new Set(terms)].sort(), json: JSON.stringify(Object.fromEntries(computed.values)) };
    };
  }

  /** Warns that the stored snapshot of an actor does not fit the code. */
  noteUnreadable(key: ActorKey, error: unknown): void {
    const problem = `cannot read the snapshot: ${describeThrown(error)}`;
    this.#warnOnce(
      key,
      'unreadable',
      `${problem}. Searches by attribute reject until code that fits is deployed`,
    );
  }

  noteMissingChildren(key: ActorKey): void {
    this.#warnOnce(
      key,
      'children',
      'reads `children`, which an actor lacks while Synod indexes it after a deploy. Compute the attributes from `value` and `context`',
    );
  }

  #compute(key: ActorKey, compute: AttributeFunction, snapshot: AnyMachineSnapshot): Computed {
    const values: Computed['values'] = [];
    let isComplete = true;
    let count = 0;
    try {
      const result = resultOf(compute, snapshot);
      this.#noteNames(machineOf(key), Object.keys(result));
      for (const [name, given] of Object.entries(result)) {
        const elements: readonly unknown[] = Array.isArray(given) ? given : [given];
        if (count + elements.length > VALUES_MAX) {
          isComplete = false;
          const problem = `returned more than ${VALUES_MAX} values, so '${name}' is not indexed. Return fewer`;
          this.#warnOnce(key, 'count', problem);
          continue;
        }
        const valid: AttributeValue[] = [];
        for (const value of elements) {
          if (value === undefined || value === null || Number.isNaN(value)) continue;
          if (isAttributeValue(value)) valid.push(value);
          else {
            const problem = `returned ${describeType(value)} for '${name}', which is not indexed`;
            this.#warnOnce(key, 'type', `${problem}. Convert it to a string, a number or a boolean`);
          }
        }
        count += valid.length;
        if (valid.length > 0) values.push([name, Array.isArray(given) ? valid : valid[0]!]);
      }
      return { values, isComplete };
    } catch (error) {
      this.#warnOnce(
        key,
        'threw',
        `failed: ${describeThrown(error)}. The actor continues without attributes. Correct the function`,
      );
      return { values: [], isComplete: false };
    }
  }

  #noteNames(machine: string, returned: readonly string[]): void {
    const known = this.#names.get(machine) ?? [];
    const names = withNames(known, returned);
    if (names === known) return;
    this.#names.set(machine, names);
    this.#onNames?.(machine, names);
  }

  #warnOnce(key: ActorKey, topic: string, problem: string): void {
    const name = `${topic} ${machineOf(key)}`;
    if (this.#warned.has(name)) return;
    this.#warned.add(name);
    this.#warn(new BadAttributesError(`${key.join('/')}: attributes.${machineOf(key)} ${problem}`));
  }
}

interface Computed {
  readonly values: (readonly [name: string, values: AttributeValue | AttributeValue[]])[];
  /** False if a filter could match a value that is missing. */
  readonly isComplete: boolean;
}

/** @throws Error if the function throws, or returns something other than attributes or nothing. */
function resultOf(compute: AttributeFunction, snapshot: AnyMachineSnapshot): object {
  const result = compute(snapshot) ?? {};
  // An unhandled rejection would fail the actor.
  if (types.isPromise(result)) result.catch(() => {});
  if (Object.prototype.toString.call(result) === '[object Object]') return result;
  const what = types.isPromise(result) ? 'a promise' : describeType(result);
  throw new Error(`it returned ${what} instead of an object with a value for each attribute`);
}
