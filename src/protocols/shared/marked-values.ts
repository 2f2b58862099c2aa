import { nodeOf } from '../../../actors/core/address.ts';
import { pack, unpackFrame } from '../../../actors/encoding/codec.ts';
import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';

/** Begins a value whose copies are counted, in whichever kind of message they travel. */
export const MARK = '<marked value>';
/** How often one link may carry a value, on average. */
export const COPIES_MAX = 1.3;

export interface LinkCount {
  readonly from: string;
  readonly to: string;
  marks: number;
}

/** Counts the marked values that cross each link, until it is disposed. */
export class MarkedValues implements Disposable {
  readonly #stopWatching: () => void;
  readonly #host: SimulatedHost;
  readonly #arrived = new Map<string, LinkCount>();

  constructor(host: SimulatedHost) {
    this.#host = host;
    this.#stopWatching = host.watchFrames((frame, from) => {
      const marks = marksIn(frame);
      if (marks > 0) add(this.#arrived, { from, to: nodeOf(unpackFrame(frame)[0]!.to), marks });
    });
  }

  get arrived(): readonly LinkCount[] {
    return [...this.#arrived.values()];
  }

  /** Includes the values that are still in flight. */
  get sent(): readonly LinkCount[] {
    const counts = structuredClone(this.#arrived);
    for (const { from, to, message } of this.#host.pendingMessages)
      add(counts, { from: nodeOf(from), to: nodeOf(to), marks: marksIn(pack(message)) });
    return [...counts.values()].filter(({ from, to }) => from !== to);
  }

  [Symbol.dispose](): void {
    this.#stopWatching();
  }
}

function add(counts: Map<string, LinkCount>, { from, to, marks }: LinkCount): void {
  counts.getOrInsert(`${from} ${to}`, { from, to, marks: 0 }).marks += marks;
}

function marksIn({ buffer, byteOffset, byteLength }: Uint8Array): number {
  const bytes = Buffer.from(buffer, byteOffset, byteLength);
  let marks = 0;
  for (let at = bytes.indexOf(MARK); at >= 0; at = bytes.indexOf(MARK, at + 1)) marks += 1;
  return marks;
}
