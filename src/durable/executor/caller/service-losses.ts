import { types } from 'node:util';
import type { DataLoss } from '../../data/codec/data-loss.ts';

/** A service must not run with arguments that mean something else, such as a filter without its operator. */
export function refusesArgument({ lacks }: DataLoss, strictData: boolean): boolean {
  return lacks === 'data' || (strictData && lacks === 'methods');
}

/** No codec can make a function or a symbol pass. */
export function refusesResult({ lacks, part, wasAccepted }: DataLoss): boolean {
  return lacks === 'data' && (typeof part === 'function' || !wasAccepted);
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
