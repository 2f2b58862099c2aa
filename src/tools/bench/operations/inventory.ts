import { defineApplication } from '../../../applications/define-application.ts';

interface Item {
  readonly stock: number;
  readonly note: string;
}

interface Delivery {
  readonly sku: string;
  readonly amount: number;
  readonly note: string;
}

/**
 * The sample application of `execute` and `query`. It stands for a user's code, so it uses only the public interface, and has
 * objects as operations, results and values.
 */
export const inventory = defineApplication<Record<string, Item>>()({
  name: 'inventory',
  module: import.meta.url,
  version: '1',
  operations: {
    receive({ sku, amount, note }: Delivery, state) {
      const before = state.get(sku)?.stock ?? 0;
      state.put(sku, { stock: before + amount, note });
      return { stock: before + amount };
    },
  },
  queries: {
    item: ({ sku }: Pick<Delivery, 'sku'>, state) => state.get(sku),
  },
});
