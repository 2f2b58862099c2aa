import { pause } from '../../../../actors/core/world.ts';
import { TABLES } from '../../../durable/data/records.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { HANDLINGS, type till } from '../keys/key-machines.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { isReplicated } from '../settings.ts';

type ErasureClient = Pick<Actors<{ readonly till: typeof till }>, 'start' | 'get'>;

const ACTORS = 8;
const PAUSE_MS_MAX = 400;

/** Erases actors whose ids and events contain a marker, often while their calls are in flight. */
export class ErasureWorkload extends OptionalWorkload<ErasureClient> {
  readonly #erased: string[] = [];

  get counts(): Readonly<Record<string, number>> {
    return { erasures: this.#erased.length };
  }

  async run(): Promise<void> {
    await Promise.all(Array.from({ length: ACTORS }, (_, index) => this.#drive(`<marker ${index}>`)));
  }

  /** @throws Violation if a shard or a replica still stores a marker. */
  check(patienceMs: number): Promise<void> {
    return this.eventually(patienceMs, async () => this.#assertErased(this.#erased));
  }

  async #drive(marker: string): Promise<void> {
    const { clock, random } = this;
    const wait = () => pause(clock, random.next() < 0.5 ? 0 : random.next() * PAUSE_MS_MAX);
    await pause(clock, random.next() * ACTORS * PAUSE_MS_MAX);
    const actor = await this.client.start('till', { id: marker, ...NO_TIMEOUT });
    const calls: Promise<unknown>[] = [];
    for (let variant = random.integer(1, 6); variant > 0; variant--) {
      const event = { type: pick(random, HANDLINGS), key: marker, variant };
      const options = { ...NO_TIMEOUT, ...(random.next() < 0.5 && { idempotencyKey: marker + variant }) };
      const call = random.next() < 0.15 ? actor.delete(NO_TIMEOUT) : actor.request(event, options);
      // Only the records that a call leaves matter here. Other workloads check its outcome.
      calls.push(call.catch(() => {}));
      await wait();
    }
    while (!(await actor.erase(NO_TIMEOUT).then(() => true, ignoring('SYNOD_RESULT_FORGOTTEN'))))
      await pause(clock, PAUSE_MS_MAX);
    this.#erased.push(marker);
    // A replica may apply the erasure later.
    if (!isReplicated(this.world.settings.mode)) this.#assertErased([marker]);
    await Promise.all(calls);
  }

  #assertErased(markers: readonly string[]): void {
    for (const { journal } of this.world.storedOn())
      for (const table of Object.values(TABLES))
        for (const [key, value] of journal.range([table])) {
          const text = `${key.join('/')} ${Buffer.from(value).toString('latin1')}`;
          const marker = markers.find((marker) => text.includes(marker));
          if (marker !== undefined)
            throw new Violation('Erased actors leave nothing', `the record ${key.join('/')} holds ${marker}`);
        }
  }
}
