import type { ChildPath } from '../addresses.ts';
import { formatOf, PLAIN } from '../format.ts';
import { type Addressed, type Definition, FOR_PATH, TRACE_AFTER_6 } from './definition.ts';

/** The numbers of the children between which an input passes. At most one is needed to identify both. */
export interface Parties {
  readonly sender?: number | undefined;
  readonly receiver?: number | undefined;
}

/** The outcome of a promise, or an event from a callback. */
export interface ChildOperation extends Addressed {
  readonly kind: 'outcome' | 'input';
  /** The event. */
  readonly data: Uint8Array | undefined;
  readonly path: ChildPath;
  readonly parties: Parties;
}

export interface TimerOperation extends Addressed {
  readonly kind: 'timer';
  /** The event. */
  readonly data: Uint8Array | undefined;
  readonly path: ChildPath;
  /** The number of the timer. */
  readonly timer: number;
}

/** An input that originates inside an actor between two macrosteps. */
export type InputOperation = ChildOperation | TimerOperation;

/** One number stores either party: the sender if it is positive, and the receiver if it is negative. */
const PARTIES = formatOf<Parties, number>(
  ({ sender, receiver }) => sender ?? (receiver === undefined ? 0 : -receiver),
  (source) => (source > 0 ? { sender: source } : source < 0 ? { receiver: -source } : {}),
);

export const FROM_CHILD: Definition<ChildOperation, 'machine'> = {
  layout: { ...FOR_PATH, parties: PARTIES, ...TRACE_AFTER_6 },
  writes: true,
  role: 'machine',
};

export const TIMER: Definition<TimerOperation, 'machine'> = {
  layout: { ...FOR_PATH, timer: PLAIN, ...TRACE_AFTER_6 },
  writes: true,
  role: 'machine',
};

export function partiesOf(operation: InputOperation): Parties {
  return operation.kind === 'timer' ? {} : operation.parties;
}
