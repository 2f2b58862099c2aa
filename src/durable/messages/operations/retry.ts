import { PLAIN } from '../format.ts';
import { ADDRESSED, type Addressed, type Definition, TRACE_AFTER_4 } from './definition.ts';

export interface RetryOperation extends Addressed {
  readonly kind: 'retry';
  readonly isSkipping: boolean;
  /** Makes a failed caller respond with the keys of its callees instead. Only the client can check whether they still exist. */
  readonly listsCallees?: true | undefined;
  /** The unique names of those that do not, and of those that are not failed. */
  readonly goneCallees?: readonly string[] | undefined;
  readonly repairedCallees?: readonly string[] | undefined;
}

export const RETRY: Definition<RetryOperation, 'barrier'> = {
  layout: {
    ...ADDRESSED,
    isSkipping: PLAIN,
    ...TRACE_AFTER_4,
    listsCallees: PLAIN,
    goneCallees: PLAIN,
    repairedCallees: PLAIN,
  },
  writes: true,
  role: 'barrier',
};
