import { PLAIN } from '../format.ts';
import { TRACE_CONTEXT } from '../trace-context.ts';
import { ADDRESSED, type Checkable, type Definition } from './definition.ts';

/** What a call waits for: that its event is stored, that it is processed, or that the machine responds to it. */
export type Milestone = 'acceptance' | 'processing' | 'response';

/** A call with an idempotency key. The shard turns it into an {@link EventOperation}, unless it knows the key. */
export interface KeyedOperation extends Checkable {
  readonly kind: 'keyed';
  /** The event. */
  readonly data: Uint8Array;
  /** A hash of the machine, the id and the key. */
  readonly hash: string;
  /** The result of `digestOf` for the event. */
  readonly digest: string;
  readonly awaits: Milestone;
  /** Marks a call that only fetches a lost reply. It must not queue the event, even if the key has expired. */
  readonly isRepeated?: true | undefined;
}

export const KEYED: Definition<KeyedOperation, 'none'> = {
  layout: {
    ...ADDRESSED,
    data: PLAIN,
    hash: PLAIN,
    digest: PLAIN,
    trace: TRACE_CONTEXT,
    awaits: PLAIN,
    isRepeated: PLAIN,
    isUnchecked: PLAIN,
  },
  writes: true,
  role: 'none',
};
