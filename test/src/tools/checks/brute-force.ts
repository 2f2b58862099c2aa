import type { History, HistoryVerdict, Operation } from '../../../../src/tools/checks/index.ts';

/** Returns the verdict that a checker must have, given the result of a brute-force search. */
export function expectedVerdict({ operations }: History, isValid: boolean): HistoryVerdict {
  if (!isValid) return 'violated';
  return operations.some(({ outcome }) => outcome === 'ok') ? 'ok' : 'unknown';
}

/** Yields every permutation of every subset of `items` that contains all items for which `isSure` is true. */
export function* ordersOf<Item>(
  items: readonly Item[],
  isSure: (item: Item) => boolean,
): Generator<readonly Item[], void, undefined> {
  if (!items.some(isSure)) yield [];
  for (const item of items) {
    const others = items.filter((other) => other !== item);
    for (const order of ordersOf(others, isSure)) yield [item, ...order];
  }
}

/** Returns whether no operation is ordered after one that was invoked after it completed. */
export function respectsRealTime(order: readonly Operation[]): boolean {
  return order.every((operation, index) =>
    order.slice(index + 1).every((later) => later.completed > operation.invoked),
  );
}

/** Returns the operations that took effect or may have taken effect. */
export function mayHaveHappened({ operations }: History): readonly Operation[] {
  return operations.filter(({ outcome }) => outcome !== 'fail');
}
