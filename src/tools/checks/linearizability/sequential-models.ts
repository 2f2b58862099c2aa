import {
  anything,
  checkOption,
  oneOf,
  optionsOf,
  type Rule,
  required,
} from '../../../../actors/support/options.ts';
import type { History, Operation } from '../history.ts';
import { isList, sameValue, textOf, toValue, type Value } from '../values.ts';
import { CUSTOM_MODEL, type CustomModel, isCustomModel } from './custom-model.ts';

/**
 * Describes what an operation reveals about the value of a register or key, and how it changes that value.
 * Null means no value.
 *
 * - `read`: the register had `value`.
 * - `write`: the register now has `value`.
 * - `cas`: the register had `from` and now has `to`.
 * - `miss`: the register did not have `value`.
 * - `take`: the register had some value and now has none.
 * - `append`: `value` is appended to the register.
 */
export type Action =
  | { readonly kind: 'read' | 'write' | 'miss' | 'append'; readonly value: Value }
  | { readonly kind: 'cas'; readonly from: Value; readonly to: Value }
  | { readonly kind: 'take' };

/**
 * The sequential specification to check against. `register` supports read, write and cas. `kv` supports get,
 * put, append, cas and delete per key. Both start without a value, unless you pass an {@link InitializedModel}.
 * A {@link CustomModel} describes any other object.
 */
export type SequentialModel = BuiltInModel | InitializedModel | CustomModel;

type BuiltInModel = 'register' | 'kv';

/**
 * A built-in model whose register, or each of whose keys, starts with a value.
 * @example
 * checkLinearizability(history, { name: 'register', initial: 0 });
 */
export interface InitializedModel {
  readonly name: BuiltInModel;
  /**
   * The value before the first operation, for every key. Null means no value. A `delete` still leaves null, so if your
   * store returns the initial value for a deleted key, record each delete as a `put` of that value.
   */
  readonly initial: Value | object;
}

const INITIALIZED_MODEL = optionsOf<InitializedModel>({
  name: required(oneOf(['register', 'kv'])),
  initial: required(anything),
});

/** Returns the name and the initial value of a built-in model. */
export function partsOfModel(model: BuiltInModel | InitializedModel): {
  readonly name: BuiltInModel;
  readonly initial: Value;
} {
  return typeof model === 'string'
    ? { name: model, initial: null }
    : { ...model, initial: toValue(model.initial) };
}

export const MODEL: Rule = {
  expected: 'one of register, kv, or an object with `initial` and `step`',
  accepts: (value) => value === 'register' || value === 'kv' || (typeof value === 'object' && value !== null),
  checkInside(value, option) {
    if (typeof value !== 'object') return;
    const isBuiltIn = !isCustomModel(value) && 'name' in value!;
    checkOption(isBuiltIn ? INITIALIZED_MODEL : CUSTOM_MODEL, value, option);
    if (isBuiltIn) partsOfModel(value as InitializedModel);
  },
  isRequired: true,
};

/**
 * Returns the action of an operation, or undefined if the operation failed or is a read without a result.
 * @throws BadHistoryError if the model does not support the operation.
 */
export function actionOf(model: BuiltInModel, history: History, operation: Operation): Action | undefined {
  const { f, outcome } = operation;
  const known = ACTIONS[model];
  const action = Object.hasOwn(known, f) ? known[f] : undefined;
  if (action === undefined) {
    const names = Object.keys(known).map((name) => `:${name}`);
    throw history.wrong(
      operation.invoked,
      `the ${model} model does not support :${f}. Use one of ${names.join(', ')}`,
    );
  }
  if (model === 'kv' && operation.key === null)
    throw history.wrong(operation.invoked, `:${f} requires a :key in the kv model`);
  const done = action(history, operation);
  return outcome === 'fail' ? undefined : done;
}

type ToAction = (history: History, operation: Operation) => Action | undefined;

const read: ToAction = (_history, { outcome, result }) =>
  outcome === 'ok' ? { kind: 'read', value: result } : undefined;

const write: ToAction = (history, operation) => {
  checkSameValue(history, operation);
  return { kind: 'write', value: operation.argument };
};

const append: ToAction = (history, operation) => {
  checkSameValue(history, operation);
  return { kind: 'append', value: operation.argument };
};

const compareAndSet: ToAction = (history, operation) => {
  const { argument, applied } = operation;
  if (!isList(argument) || argument.length !== 2)
    throw history.wrong(operation.invoked, `the value of :cas must be [old new], not ${textOf(argument)}`);
  checkSameValue(history, operation);
  const [from, to] = argument as readonly [Value, Value];
  return applied === false ? { kind: 'miss', value: from } : { kind: 'cas', from, to };
};

const remove: ToAction = (_history, { applied }) => {
  if (applied === undefined) return { kind: 'write', value: null };
  return applied ? { kind: 'take' } : { kind: 'read', value: null };
};

const ACTIONS: Readonly<Record<BuiltInModel, Readonly<Record<string, ToAction>>>> = {
  register: { read, write, cas: compareAndSet },
  kv: { get: read, put: write, append, cas: compareAndSet, delete: remove },
};

/** Checks that the completion of a write has the same value as its invocation. */
function checkSameValue(history: History, operation: Operation): void {
  const { f, outcome, argument, result, completed } = operation;
  // The completion may omit the value.
  if (outcome !== 'ok' || result === null || sameValue(argument, result)) return;
  throw history.wrong(
    completed,
    `:${f} completed with ${textOf(result)}, but was invoked with ${textOf(argument)} on line ${history.lineOf(operation.invoked)}`,
  );
}
