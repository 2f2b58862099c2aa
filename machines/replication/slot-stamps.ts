import type { ProgramContext } from '../../actors/core/program.ts';
import type { ReplicatedState } from './replicated-state.ts';
import type { StampBatch } from './sessions/batch.ts';
import { encodeChunk } from './sessions/command.ts';

/** Returns the function with which a node's leader stamps its batches. The model checker has no seeds, and stamps nothing. */
export function batchStamper(
  state: ReplicatedState,
  { timeMs, newSeed }: ProgramContext,
): StampBatch | undefined {
  if (timeMs === undefined || newSeed === undefined) return undefined;
  return (batch) => {
    const { known } = state;
    if (!state.mayAwaitFloor && !batch.some((chunk) => known.hasAny(chunk, known.deployed))) return batch;
    const code = state.codeCheck.own;
    return [encodeChunk({ kind: 'stamp', timeMs: Math.floor(timeMs()), seed: newSeed(), code }), ...batch];
  };
}
