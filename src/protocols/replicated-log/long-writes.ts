import type { Random } from '../../../actors/core/world.ts';
import { drawMagnitude } from '../../tools/simulation/pick.ts';
import type { Instrument } from '../../tools/simulation/watch/instrumented-program.ts';
import { forReplicas } from '../shared/instruments.ts';

export interface LongWritesOptions {
  readonly random: Random;
  /** Returns whether the writes of a node are long now. */
  readonly isLong: (node: string) => boolean;
  /** Keeps a node busy for the time that it needs to encode a part. */
  readonly work: (node: string) => void;
}

const PART_BYTES_MAX = 400;
const EXTRA_PARTS_MAX = 12;
/** Later parts have their real size. Otherwise, a write of many small records would outlast the time limit of a repair. */
const SMALL_PARTS_MAX = 100;

/**
 * Makes the store writes of a replica span many turns, as those of many megabytes do. A part has only a few bytes, and
 * some parts stand for records that the small state of an experiment lacks.
 */
export function longWrites({ random, isLong, work }: LongWritesOptions): Instrument {
  const partBytes = drawMagnitude(random, 1, PART_BYTES_MAX);
  return forReplicas(({ node, inputs }) => {
    const { state } = inputs.replica;
    const packTaken = state.packTaken.bind(state);
    let extraParts = EXTRA_PARTS_MAX;
    let parts = 0;
    state.packTaken = (bytesMax) => {
      // Without a limit, the caller needs the whole transaction at once.
      if (bytesMax === undefined || !isLong(node)) return packTaken(bytesMax);
      const writes = extraParts > 0 ? undefined : packTaken(parts < SMALL_PARTS_MAX ? partBytes : bytesMax);
      parts = writes === undefined ? parts + 1 : 0;
      extraParts = writes === undefined ? extraParts - 1 : random.integer(0, EXTRA_PARTS_MAX);
      if (writes === undefined) work(node);
      return writes;
    };
  });
}
