import { pause } from '../../../../actors/core/world.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { until } from '../../../tools/simulation/experiment-defaults.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { callError } from '../recorder/history.ts';
import type { ActorClient } from '../recorder/sender.ts';
import { PostgresWorld } from '../worlds/postgres-world.ts';
import {
  ANSWER_MS_MAX,
  LOAD_INVARIANTS,
  type LoadCall,
  type LoadEvidence,
  SHEDDING_INVARIANTS,
} from './invariants.ts';
import type { tally } from './overload-machines.ts';

type TallyClient = Pick<Actors<{ readonly tally: typeof tally }>, 'start' | 'get'>;

const TROUBLES = ['burst', 'flood', 'outage'] as const;
/** An `ask` is about three units of work, so a node completes about 300 per second. */
const WORK_MS = 1;
const ACTORS = 100;
const BURST = 3000;
/** The stream of calls lasts longer than their timeout. */
const STREAM = { ms: 18_000, intervalMs: 20, callsPerInterval: 60 };
const NEIGHBOUR = 'neighbour';
const PAUSE_MS = 200;
/** Covers the probation that the random faults may have caused. */
const SETTLE_MS = 4000;

/** After the random faults, makes processing take time, and makes far more calls than the nodes can process. */
export class OverloadWorkload extends OptionalWorkload<TallyClient> {
  readonly counts: Record<string, number> = {};
  readonly #calls: LoadCall[] = [];

  /** @param clients The owner, which makes the calls, and other processes, which must not notice much of them. */
  async run(clients: readonly ActorClient[]): Promise<void> {
    const { client, clock, world } = this;
    await until(clock, () => this.isStopped);
    await world.recovered();
    await pause(clock, SETTLE_MS);
    const ids = Array.from({ length: ACTORS }, (_, index) => String(index));
    await Promise.all([...ids, NEIGHBOUR].map((id) => client.start('tally', { id, ...NO_TIMEOUT })));
    const trouble = pick(this.random, TROUBLES);
    this.counts[trouble] = 1;
    for (const node of world.nodes) world.host.changePace(node, { workMs: WORK_MS });
    assertInvariants(LOAD_INVARIANTS, await this.#load(trouble, clients[1] as unknown as TallyClient));
    for (const node of world.nodes) world.host.changePace(node, { workMs: 0 });
    const numbers = new Map<string, readonly number[]>();
    for (const id of ids)
      numbers.set(id, (await client.get('tally', id).getSnapshot(NO_TIMEOUT)).context.numbers);
    await Promise.all([...ids, NEIGHBOUR].map((id) => client.get('tally', id).delete(NO_TIMEOUT)));
    assertInvariants(SHEDDING_INVARIANTS, { calls: this.#calls, numbers });
    this.counts.rejected = this.#calls.filter(({ code }) => code === 'SYNOD_OVERLOADED').length;
  }

  async #load(trouble: (typeof TROUBLES)[number], other: TallyClient): Promise<LoadEvidence> {
    const { clock, world } = this;
    const startMs = clock.now();
    const postgres = world instanceof PostgresWorld ? world : undefined;
    postgres?.server.useRealLimits();
    const countLosses = (): number => postgres?.counts.lostLeases ?? world.failovers;
    let losses = countLosses();
    let [endMs, neighbourMs] = [Number.POSITIVE_INFINITY, 0];
    const callNeighbour = async (): Promise<void> => {
      for (let sinceMs = startMs; sinceMs < endMs; await pause(clock, PAUSE_MS), sinceMs = clock.now()) {
        await other
          .get('tally', NEIGHBOUR)
          .ask({ type: 'add', number: 0 })
          .catch(() => {});
        neighbourMs = Math.max(neighbourMs, clock.now() - sinceMs);
      }
    };
    const neighbour = trouble === 'outage' ? undefined : callNeighbour();
    if (trouble === 'outage') postgres?.server.failOver(STREAM.ms, 1);
    for (const node of trouble === 'outage' && !postgres ? world.nodes : [])
      world.host.pause(node, STREAM.ms);
    if (trouble === 'burst') {
      const timeoutMs = STREAM.ms + ANSWER_MS_MAX;
      await Promise.all(Array.from({ length: BURST }, () => this.#call(timeoutMs)));
    }
    for (; trouble !== 'burst' && clock.now() < startMs + STREAM.ms; await pause(clock, STREAM.intervalMs))
      for (let left = STREAM.callsPerInterval; left > 0; left--) void this.#call();
    endMs = clock.now();
    if (trouble === 'outage') losses = countLosses() + Number(!postgres);
    while (clock.now() < endMs + ANSWER_MS_MAX && (await this.#call()).code !== undefined)
      await pause(clock, PAUSE_MS);
    const answerMs = clock.now() - endMs;
    await neighbour;
    return {
      trouble,
      calls: this.#calls,
      startMs,
      endMs,
      answerMs,
      neighbourMs,
      losses: countLosses() - losses,
    };
  }

  /** Without a timeout, a few calls are patient, and keep those before them from being dropped. */
  async #call(timeoutMs?: number): Promise<LoadCall> {
    const { clock, random } = this;
    const call: LoadCall = { actor: String(random.integer(0, ACTORS - 1)), startMs: clock.now() };
    const number = this.#calls.push(call) - 1;
    const limits = timeoutMs ? { timeoutMs } : random.next() < 1 / 20_000 ? NO_TIMEOUT : undefined;
    try {
      await this.client.get('tally', call.actor).ask({ type: 'add', number }, limits);
    } catch (error) {
      call.code = String(callError(error).code);
    }
    call.endMs = clock.now();
    return call;
  }
}
