import { getHeapStatistics } from 'node:v8';
import { nextTurn, realClock } from '../../../actors/platform/real-time.ts';

const MS_BETWEEN_BREAKS = 50;
/** The states of nodes vary too much in size for a limit on their number to protect the heap. */
const HEAP_SHARE_MAX = 0.85;

/** Ends an exploration from wherever it is. The results so far stay valid. */
class Interrupted extends Error {}

/** Lets timers and signals run during a long computation, and ends that computation on request. */
export class Breaks {
  readonly #isOver: () => boolean;
  #lastMs = realClock.now();

  constructor(isOver: () => boolean) {
    this.#isOver = isOver;
  }

  get isDue(): boolean {
    return realClock.now() - this.#lastMs >= MS_BETWEEN_BREAKS;
  }

  /** @throws Interrupted if the computation is over. */
  async take(): Promise<void> {
    await nextTurn();
    this.#lastMs = realClock.now();
    if (this.#isOver()) throw new Interrupted();
  }
}

/** Runs a computation until it ends, `isOver` returns true, or the heap is nearly full. */
export async function withBreaks(
  isOver: () => boolean,
  compute: (breaks: Breaks) => Promise<void>,
): Promise<void> {
  try {
    await compute(new Breaks(() => isOver() || isHeapFull()));
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error;
  }
}

function isHeapFull(): boolean {
  const { used_heap_size: usedBytes, heap_size_limit: bytesMax } = getHeapStatistics();
  return usedBytes > HEAP_SHARE_MAX * bytesMax;
}
