import { types } from 'node:util';
import { type DataLoss, formatPath, type Path } from '../../data/codec/data-loss.ts';

/** Returns whether a loss ends a call. Any other loss causes a warning. It must see all losses of one value in order. */
export type LossRule = (loss: DataLoss) => boolean;

/** A service must not run with arguments that mean something else, such as a filter without its operator. */
export function ruleForArguments(strictData: boolean): LossRule {
  const isInInstance = instanceTracker();
  return (loss) => {
    if (strictData || typeof loss.part === 'symbol') return true;
    if (loss.becomes === 'a plain object' && hasOnlyHiddenState(loss.part as object)) return true;
    return !isInInstance(loss) && typeof loss.part === 'function';
  };
}

/** The call has run, so `strictData` could protect nothing. */
export function ruleForResult(): LossRule {
  const isInInstance = instanceTracker();
  return (loss) => !isInInstance(loss) && (typeof loss.part === 'function' || !loss.wasAccepted);
}

/** The instances of libraries often have helper functions beside their data. */
function instanceTracker(): (loss: DataLoss) => boolean {
  const instances = new Set<string>();
  const isInside = (path: Path): boolean =>
    path.some((_, length) => instances.has(formatPath(path.slice(0, length))));
  return ({ path, part }) => {
    if (typeof part === 'object') instances.add(formatPath(path));
    return isInside(path);
  };
}

/** Returns whether the copy of an instance would be empty, although its methods show that it stands for something. */
function hasOnlyHiddenState(instance: object): boolean {
  if (Object.keys(instance).length > 0) return false;
  for (let owner = instance; Object.getPrototypeOf(owner) !== null; owner = Object.getPrototypeOf(owner))
    for (const key of Reflect.ownKeys(owner)) {
      const { get, value } = Object.getOwnPropertyDescriptor(owner, key)!;
      if (key !== 'constructor' && typeof (get ?? value) === 'function') return true;
    }
  return false;
}

/** Stored data would keep only the fields of these objects, without what they stand for. */
export function isLive(value: object): boolean {
  return (
    Symbol.asyncIterator in value ||
    ['then', 'pipe', 'getWriter', 'arrayBuffer', 'addEventListener', 'abort'].some(
      (method) => typeof Reflect.get(value, method) === 'function',
    ) ||
    types.isGeneratorObject(value)
  );
}
