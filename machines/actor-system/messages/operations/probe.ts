import { PLAIN } from '../format.ts';
import { type Addressed, BARE, type Definition } from './definition.ts';

/**
 * Asks whether a run is active. Unlike a watch, it bypasses the mailbox, which a pause blocks, and it notices a retry.
 * A client of 0.4.0 sends one without an `occurrence` to learn whether all processes support schedules.
 */
export interface ProbeOperation extends Addressed {
  readonly kind: 'probe';
  readonly occurrence?: readonly [schedule: string, dueAt: number] | undefined;
}

export const PROBE: Definition<ProbeOperation, 'none'> = {
  layout: { ...BARE, occurrence: PLAIN },
  writes: true,
  role: 'none',
};
