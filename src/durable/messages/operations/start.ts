import type { ActorKey } from '../addresses.ts';
import { PLAIN } from '../format.ts';
import { ADDRESSED, type Checkable, type Definition, TRACE_AFTER_4 } from './definition.ts';

export interface StartOperation extends Checkable {
  readonly kind: 'start';
  /** The input. */
  readonly data: Uint8Array;
  /** Set for a `call`. See `ownerOf`. */
  readonly owner?: string | undefined;
  readonly caller?: ActorKey | undefined;
  /** Keeps the order of a batch or a fan-out that is spread over several shards. See `Arrivals`. */
  readonly acceptedMs?: number | undefined;
  /** Set if the machine is a function. See `inputDigestOf`. */
  readonly inputDigest?: string | undefined;
  /** Set if an actor with another input is no conflict. */
  readonly keepsExisting?: true | undefined;
}

export const START: Definition<StartOperation, 'machine'> = {
  layout: {
    ...ADDRESSED,
    data: PLAIN,
    ...TRACE_AFTER_4,
    owner: PLAIN,
    caller: PLAIN,
    acceptedMs: PLAIN,
    isUnchecked: PLAIN,
    inputDigest: PLAIN,
    keepsExisting: PLAIN,
  },
  writes: true,
  role: 'machine',
};
