import { SynodError } from '../../../../actors/support/errors.ts';
import { defineApplication } from '../../../../src/applications/define-application.ts';

const coded = (code: unknown, data?: unknown) => Object.assign(new Error('not enough'), { code, data });

const nested = (depth: number): unknown => (depth === 0 ? 0 : [nested(depth - 1)]);

/** The ways in which an operation or a query can fail, by name. */
const FAULTS = {
  rejection: () => coded('OUT_OF_STOCK', { left: 2, tag: Uint8Array.of(1) }),
  bare: () => coded('OUT_OF_STOCK'),
  prefixed: () => coded('SYNOD_OUT_OF_STOCK', 2),
  synodError: () => Object.assign(new SynodError('SYNOD_OUT_OF_STOCK', 'not enough'), { data: 2 }),
  deep: () => coded('OUT_OF_STOCK', nested(1000)),
  large: () => coded('OUT_OF_STOCK', 'x'.repeat(60_000)),
  uncoded: () => new Error('not enough'),
  bug: () => (undefined as unknown as string).length,
  nodeError: () => Buffer.from(undefined as never),
  systemError: () => Object.assign(coded('Z_DATA_ERROR'), { errno: -3 }),
  notPlain: () => coded('OUT_OF_STOCK', new Map()),
  tooLarge: () => coded('OUT_OF_STOCK', 'x'.repeat(70_000)),
  getter: () => Object.defineProperty(coded('OUT_OF_STOCK'), 'data', { get: () => JSON.parse('not json') }),
};

export type Fault = keyof typeof FAULTS;

export const stock = defineApplication<{ [key: `item/${string}`]: number }>()({
  name: 'stock',
  module: import.meta.url,
  version: '1',
  operations: {
    /** Stores the operation's position, and returns it. */
    stamp({ item }: { item: string }, state) {
      state.put(`item/${item}`, state.position);
      return state.position;
    },
    fail({ fault }: { fault: Fault }, state) {
      state.put('item/failed', state.position);
      throw FAULTS[fault]();
    },
  },
  queries: {
    all: (_, state) => Object.fromEntries(state.scan('item/')),
    fail({ fault }: { fault: Fault }) {
      throw FAULTS[fault]();
    },
  },
});
