import { pause } from '../../../../actors/core/world.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import type { ActorClient } from '../recorder/sender.ts';
import { type Narrated, STREAM_INVARIANTS } from './invariants.ts';
import type { narrator } from './stream-machines.ts';

type StreamClient = Pick<Actors<{ readonly narrator: typeof narrator }>, 'start' | 'get'>;

/** The pauses between the tokens of each narrator. They lie on both sides of the interval at which events are batched. */
const PAUSES_MS = [1, 15, 60];
const DELETED = { id: 'deleted', afterMsMax: 2000 };
const RECONNECT = { probability: 0.1, pauseMsMax: 300 };

/** Streams answers to readers in every process, which sometimes disconnect and resume. */
export class StreamWorkload extends OptionalWorkload<StreamClient> {
  readonly counts: { reconnects: number } = { reconnects: 0 };
  readonly #readers: { readonly id: string; readonly events: Narrated[]; hasEnded: boolean }[] = [];

  async run(processes: readonly ActorClient[]): Promise<void> {
    const start = (id: string, pauseMs: number) =>
      this.client.start('narrator', { id, input: { run: this.runName, pauseMs }, ...NO_TIMEOUT });
    for (const pauseMs of PAUSES_MS) {
      const { id } = await start(String(pauseMs), pauseMs);
      for (const client of processes)
        void this.world.violations.watch(this.#follow(client as unknown as StreamClient, id));
    }
    // The check of the disks finds any events that this actor leaves behind.
    const deleted = await start(DELETED.id, PAUSES_MS[0]!);
    await pause(this.clock, this.random.integer(0, DELETED.afterMsMax));
    await deleted.delete(NO_TIMEOUT);
  }

  /** @throws Violation if an invariant still does not hold after `patienceMs`. */
  check(patienceMs: number): Promise<void> {
    return this.eventually(patienceMs, async () => {
      for (const id of PAUSES_MS.map(String)) {
        const { context } = await this.client.get('narrator', id).getSnapshot(NO_TIMEOUT);
        const readers = this.#readers.filter((reader) => reader.id === id);
        if (readers.every(({ hasEnded }) => hasEnded)) await this.#follow(this.client, id);
        assertInvariants(STREAM_INVARIANTS, {
          answers: context.answers,
          readers: this.#readers.filter((reader) => reader.id === id),
        });
      }
    });
  }

  async #follow(client: StreamClient, id: string): Promise<void> {
    const reader = { id, events: [] as Narrated[], hasEnded: false };
    const readSome = async (): Promise<void> => {
      for await (const event of client.get('narrator', id).events({ after: reader.events.at(-1)?.offset })) {
        reader.events.push(event as Narrated);
        if (!this.isStopped && this.random.next() < RECONNECT.probability) return;
      }
      reader.hasEnded = true;
    };
    const read = async (): Promise<void> => {
      for (await readSome(); !reader.hasEnded; await readSome()) {
        this.counts.reconnects += 1;
        await pause(this.clock, this.random.integer(0, RECONNECT.pauseMsMax));
      }
    };
    this.#readers.push(reader);
    await read().catch(ignoring('SYNOD_CLOSED'));
  }
}
