import { pause } from '../../../actors/core/world.ts';
import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import { until } from '../../tools/simulation/experiment-defaults.ts';
import type { SlowWorld } from '../../tools/simulation/system.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import { COPIES_MAX, MARK, MarkedValues } from './marked-values.ts';

/** The load writes this many keys, and never has two writes of one key in flight. */
export const LOAD_KEYS = 16;
/** The share of a link that the load uses. A node can catch up only with the rest. */
const LOAD_SHARE = 1 / 4;
const STEADY_KEYS = Array.from({ length: LOAD_KEYS }, (_, key) => `steady-${key}`);
const BURST_KEYS = Array.from({ length: LOAD_KEYS }, (_, key) => `burst-${key}`);
/** This many writes show that a cluster works. */
const WRITES = 4;

/** Writes a value, and returns whether it was committed. */
export type WriteValue = (key: string, value: string) => Promise<boolean>;

/** Writes large values at a steady rate in a slow world. */
export class SteadyLoad {
  /** All keys that the load may write. */
  readonly keys: readonly string[] = [...STEADY_KEYS, ...BURST_KEYS];
  readonly #host: SimulatedHost;
  readonly #world: SlowWorld;
  readonly #write: WriteValue;
  /** The start times of the committed writes. */
  readonly #committedMs: number[] = [];
  #isStopped = false;

  constructor(host: SimulatedHost, world: SlowWorld, write: WriteValue) {
    this.#host = host;
    this.#world = world;
    this.#write = write;
  }

  /** Resolves when the last write after {@link stop} has ended. */
  async run(): Promise<void> {
    const { clock } = this.#host;
    const { valueBytes, bytesPerMs } = this.#world;
    const gapMs = valueBytes / bytesPerMs / LOAD_SHARE;
    const value = ''.padEnd(valueBytes);
    const busy = new Map<string, Promise<void>>();
    for (let count = 0; !this.#isStopped; count++) {
      const key = STEADY_KEYS[count % LOAD_KEYS]!;
      await busy.get(key);
      const startMs = clock.now();
      const written = this.#write(key, value).then((isCommitted) => {
        if (isCommitted) this.#committedMs.push(startMs);
      });
      busy.set(key, written);
      // A rejection ends the load immediately.
      await Promise.race([pause(clock, gapMs), written.then(() => pause(clock, gapMs))]);
    }
    await Promise.all(busy.values());
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves when some writes that begin from now on are committed. */
  progress(writes = WRITES): Promise<void> {
    const { clock } = this.#host;
    const sinceMs = clock.now();
    return until(clock, () => this.#committedMs.filter((startMs) => startMs >= sinceMs).length >= writes);
  }

  /**
   * Saturates the links with a burst of writes, which must all commit.
   * @param isExcused Returns whether the burst has met an event that justifies copies, such as an election.
   * @throws Violation if a link has carried many more bytes than were written.
   */
  async saturate(isExcused: () => boolean): Promise<void> {
    using values = new MarkedValues(this.#host);
    const value = MARK.padEnd(this.#world.valueBytes);
    let attempts = 0;
    const commit = async (key: string): Promise<void> => {
      do attempts += 1;
      while (!(await this.#write(key, value)));
    };
    await Promise.all(BURST_KEYS.map(commit));
    const excessive = values.sent.find(({ marks }) => marks > COPIES_MAX * attempts);
    if (excessive === undefined || isExcused()) return;
    const { from, to, marks } = excessive;
    throw new Violation(
      'data is sent once',
      `${from} has sent ${(marks / attempts).toFixed(1)} bytes to ${to} for each byte that was written`,
    );
  }
}
