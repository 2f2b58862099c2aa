import type { StartOperation } from '../closed-loop.ts';

/** The work of one round, for a closed loop. */
export interface OperationLoad {
  readonly start: StartOperation;
  /** The number of operations that the loop keeps in flight. */
  readonly inFlight: number;
  /** Releases the clients and watches of the round, after the loop has stopped. */
  close?(): Promise<void>;
}

/** Prepares a round with this concurrency. The preparation is not measured. */
export type OpenLoad = (inFlight: number) => OperationLoad | Promise<OperationLoad>;
