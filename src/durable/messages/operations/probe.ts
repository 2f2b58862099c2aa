import { PLAIN } from '../format.ts';
import { type Addressed, BARE, type Definition } from './definition.ts';

/** Asks whether a run is active. Unlike a watch, it bypasses the mailbox, which a pause blocks, and it notices a retry. */
export interface ProbeOperation extends Addressed {
  readonly kind: 'probe';
  readonly occurrence: readonly [schedule: string, dueAt: number];
}

export const PROBE: Definition<ProbeOperation, 'none'> = {
  layout: { ...BARE, occurrence: PLAIN },
  writes: true,
  role: 'none',
};
