import { BadOptionError, UnknownOptionError } from './errors.ts';

/*
 * Every public function describes its options with rules, and validates them before it does anything else. An
 * option that is omitted or undefined takes its default and is always valid, unless it is required.
 */

/** A validation rule for the value of an option. */
export interface Rule {
  /** Describes the valid values in error messages. */
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
  readonly isRequired?: boolean;
  /**
   * Validates the properties of an accepted value. `name` is its path in error messages, and is empty for
   * top-level options.
   */
  readonly checkInside?: (value: object, name: string) => void;
  /** The numbers that the rule accepts. The simulator draws settings from this and the following properties. */
  readonly range?: Range;
  /** All accepted values, if they are few. */
  readonly values?: readonly unknown[];
  /** The rules for the properties of an object. */
  readonly fields?: Readonly<Record<string, Rule>>;
  readonly relations?: Relations<Record<string, unknown>> | undefined;
}

/** A range of numbers, including both ends. */
export interface Range {
  readonly min: number;
  readonly max: number;
  readonly isDuration?: boolean;
}

/** A rule for each option of an object. */
export type Rules<Options> = { readonly [Name in keyof Options]-?: Rule };

/**
 * An ordering constraint between two numeric options: `less` must be below `than`, or equal to it if
 * `mayBeEqual` is set.
 */
export interface OrderConstraint<Options> {
  readonly less: keyof Options & string;
  readonly than: keyof Options & string;
  readonly mayBeEqual?: boolean;
  /** Whether the constraint applies only if the user set both options. */
  readonly isOfGiven?: boolean;
  /** Restricts the constraint to options that satisfy this predicate. By default it always applies. */
  readonly when?: (options: Options) => boolean;
}

/** Constraints that span several options of an object. */
export interface Relations<Options> {
  /** The values to compare for omitted options. */
  readonly defaults: Options;
  readonly orders: readonly OrderConstraint<Options>[];
}

/**
 * Validates one option. `name` identifies the option in error messages.
 * @throws BadOptionError if the value violates the rule.
 */
export function checkOption(rule: Rule, value: unknown, name: string): void {
  if (value === undefined && rule.isRequired !== true) return;
  if (!rule.accepts(value)) throw new BadOptionError(name, value, rule.expected);
  rule.checkInside?.(value as object, name);
}

/**
 * Validates the options object of a call.
 * @throws BadOptionError if an option violates its rule.
 */
export function checkOptions(rule: Rule, options: unknown): void {
  if (options === undefined && rule.isRequired !== true) return;
  if (!rule.accepts(options)) throw new BadOptionError('options', options, rule.expected);
  rule.checkInside?.(options as object, '');
}

/** Returns the defaults, overridden by every given option that is not undefined. */
export function withDefaults<Options extends object>(
  defaults: Options,
  given: Partial<Options> | undefined,
): Options {
  const whole = { ...defaults };
  for (const name in given) if (given[name] !== undefined) whole[name] = given[name];
  return whole;
}

/** Returns a copy of the rule that rejects an omitted option. */
export function required(rule: Rule): Rule {
  return { ...rule, isRequired: true };
}

/** Accepts a number in a range, including fractions and `Infinity`. */
export function number(min: number, max: number = Number.POSITIVE_INFINITY): Rule {
  return {
    expected: `a number ${rangeOf(min, max)}`,
    accepts: (value) => typeof value === 'number' && value >= min && value <= max,
    range: { min, max },
  };
}

/** Accepts a duration in milliseconds. The duration must be finite unless `max` is `Infinity`. */
export function milliseconds(min: number, max: number = Number.MAX_SAFE_INTEGER): Rule {
  return {
    ...number(min, max),
    expected: `a number of milliseconds ${rangeOf(min, max)}`,
    range: { min, max, isDuration: true },
  };
}

export function whole(min: number, max: number = Number.MAX_SAFE_INTEGER): Rule {
  return {
    expected: `an integer ${rangeOf(min, max)}`,
    accepts: (value) => Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max,
    range: { min, max },
  };
}

/** Accepts an upper limit on a count: an integer or `Infinity`. */
export function countMax(min: number): Rule {
  const rule = whole(min);
  return { ...rule, accepts: (value) => value === Number.POSITIVE_INFINITY || rule.accepts(value) };
}

export function oneOf(values: readonly string[]): Rule {
  return {
    expected: `one of ${values.map((value) => `'${value}'`).join(', ')}`,
    accepts: (value) => values.includes(value as string),
    values,
  };
}

export const text: Rule = {
  expected: 'a non-empty string',
  accepts: (value) => typeof value === 'string' && value !== '',
};

export const anyText: Rule = { expected: 'a string', accepts: (value) => typeof value === 'string' };

export const flag: Rule = {
  expected: 'true or false',
  accepts: (value) => typeof value === 'boolean',
  values: [true, false],
};

export const callback: Rule = { expected: 'a function', accepts: (value) => typeof value === 'function' };

/** Accepts an object with arbitrary properties, which the consumer must validate. */
export const object: Rule = { expected: 'an object', accepts: isObject };

/** Accepts an object that maps any of these names to a number of at least `min`. */
export function numbersBy(names: readonly string[], min: number): Rule {
  const rule = number(min);
  return optionsOf(Object.fromEntries(names.map((name) => [name, rule])));
}

export function listOf(what: string, accepts: (value: unknown) => boolean): Rule {
  return {
    expected: `an array of ${what}`,
    accepts: (value) => Array.isArray(value) && value.every(accepts),
  };
}

/** Accepts any object that has these methods (duck typing). */
export function having(what: string, ...methods: readonly string[]): Rule {
  return {
    expected: what,
    accepts: (value) =>
      typeof value === 'object' &&
      value !== null &&
      methods.every((name) => typeof (value as Readonly<Record<string, unknown>>)[name] === 'function'),
  };
}

export const abortSignal: Rule = {
  expected: 'an AbortSignal',
  accepts: (value) => value instanceof AbortSignal,
};

/** Accepts any defined value. The consumer must validate it. */
export const anything: Rule = { expected: 'a value', accepts: (value) => value !== undefined };

/** Accepts an object whose properties satisfy `rules`, and rejects unknown properties. */
export function optionsOf<Options extends object>(
  rules: Rules<Options>,
  relations?: Relations<Options>,
): Rule {
  const names = Object.keys(rules) as (keyof Options & string)[];
  return {
    expected: `an object with options (${names.join(', ')})`,
    accepts: isObject,
    fields: rules,
    relations: relations as Rule['relations'],
    checkInside(value, path) {
      const given = value as Readonly<Record<string, unknown>>;
      for (const name in given) {
        if (Object.hasOwn(rules, name) || given[name] === undefined) continue;
        throw new UnknownOptionError(nameIn(path, name), given[name], names);
      }
      for (const name of names) {
        // Fast path: this runs on every call, and most options are omitted.
        if (given[name] === undefined && rules[name].isRequired !== true) continue;
        checkOption(rules[name], given[name], nameIn(path, name));
      }
      if (relations !== undefined) checkOrders(relations, value as Partial<Options>, path);
    },
  };
}

/** Returns the rule for an object with any names, all of whose values follow one rule. */
export function recordOf(rule: Rule): Rule {
  return {
    ...object,
    checkInside(value, path) {
      for (const [name, part] of Object.entries(value as object)) checkOption(rule, part, nameIn(path, name));
    },
  };
}

function checkOrders<Options extends object>(
  { defaults, orders }: Relations<Options>,
  given: Partial<Options>,
  path: string,
): void {
  type Name = keyof Options & string;
  const all: Options = withDefaults(defaults, given);
  for (const { less, than, mayBeEqual = false, isOfGiven = false, when } of orders) {
    if (isOfGiven && (given[less] === undefined || given[than] === undefined)) continue;
    if (all[less] < all[than] || (mayBeEqual && all[less] === all[than]) || when?.(all) === false) continue;
    // Blame an option that the user set, rather than a default.
    const [wrong, other]: readonly [Name, Name] = given[less] === undefined ? [than, less] : [less, than];
    const strictly = wrong === less ? 'less than' : 'more than';
    const loosely = wrong === less ? 'at most' : 'at least';
    const source = given[other] === undefined ? 'by default ' : '';
    throw new BadOptionError(
      nameIn(path, wrong),
      all[wrong],
      `${mayBeEqual ? loosely : strictly} ${nameIn(path, other)} (${source}${all[other]})`,
    );
  }
}

function isObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function nameIn(path: string, name: string): string {
  return path === '' ? name : `${path}.${name}`;
}

function rangeOf(min: number, max: number): string {
  return max >= Number.MAX_SAFE_INTEGER ? `>= ${min}` : `from ${min} to ${max}`;
}
