import type { PreparedOperation } from '../../../machines/eventual/encoding/operations.ts';
import type { Call } from '../call.ts';

/** A value in the eventually consistent store. It must be plain data. */
export type StoreValue =
  | string
  | number
  | boolean
  | null
  | Uint8Array
  | readonly StoreValue[]
  | { readonly [key: string]: StoreValue };

/** A put or a delete. */
export interface WriteStep {
  readonly kind: 'write';
  readonly operation: PreparedOperation;
  readonly call: Call;
}

export interface ReadStep {
  readonly kind: 'read';
  readonly key: string;
  readonly call: Call<StoreValue | undefined>;
}

/** A move to another server, or a disconnect if `server` is undefined. */
export interface MoveStep {
  readonly kind: 'move';
  readonly server: string | undefined;
  readonly call: Call;
}

export type Step = WriteStep | ReadStep | MoveStep;
