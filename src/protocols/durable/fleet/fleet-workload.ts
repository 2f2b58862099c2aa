import { pause } from '../../../../actors/core/world.ts';
import { placeAmong } from '../../../durable/messages/placement.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { until } from '../../../tools/simulation/experiment-defaults.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { FLEET_INVARIANTS, type FleetEvidence, KILLS_MAX } from '../invariants/postgres/fleet.ts';
import { NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { callError } from '../recorder/history.ts';
import type { FleetEnvironment } from '../simulated-machines.ts';
import type { PostgresWorld } from '../worlds/postgres-world.ts';
import type { PatientEvent, patient, pulse } from './fleet-machines.ts';

type FleetClient = Pick<
  Actors<{ readonly patient: typeof patient; readonly pulse: typeof pulse }>,
  'start' | 'get'
>;

const TROUBLES = [
  'oneCannotCommit',
  'noneCanCommit',
  'stuckShard',
  'crashLoop',
  'poison',
  'wrongClock',
] as const;
const POISONS: readonly PatientEvent[] = [
  { type: 'killInAction' },
  { type: 'killInAssign' },
  ...[0, 50, 1200].map((killsAfterMs) => ({ type: 'work', killsAfterMs }) as const),
];
const CALLED = ['a', 'b', 'c', 'd'];
/** These actors have promises that never end. */
const WORKING = ['w', 'x'];
const VICTIM = 'victim';
const CALL_PAUSE_MS_MAX = 500;
const RESTART_MS_MAX = 300;
/** Covers a takeover, and the first two seconds of a probation that the random faults have caused. */
const SETTLE_MS = 1000;
const DENIED_LEASES = 12;
const LOOP = { deathsMax: 12, toleratedDeaths: 6 };
const SKEWS_MS = [-3_600_000, -20_000, 20_000, 3_600_000];

/** After the random faults, makes one process or event misbehave, and keeps calling the healthy actors. */
export class FleetWorkload extends OptionalWorkload<FleetClient> implements FleetEnvironment {
  readonly counts: Record<string, number> = {};
  readonly #evidence: FleetEvidence = {
    leaseMs: this.world.settings.leaseMs,
    calls: [],
    beatsMs: [],
    failed: [],
    kills: 0,
  };
  readonly #restarts: Promise<void>[] = [];
  #isOver = false;

  get #world(): PostgresWorld {
    return this.world as PostgresWorld;
  }

  async run(): Promise<void> {
    const { client, clock, random } = this;
    const options = { input: { run: this.runName }, ...NO_TIMEOUT };
    for (const id of [...CALLED, ...WORKING, VICTIM]) await client.start('patient', { id, ...options });
    for (const id of WORKING) await client.get('patient', id).send({ type: 'work' }, NO_TIMEOUT);
    await until(clock, () => this.isStopped);
    await this.#world.recovered();
    await pause(clock, SETTLE_MS);
    const trouble = pick(random, TROUBLES);
    this.counts[trouble] = 1;
    const callers = CALLED.map((id) => this.world.violations.watch(this.#call(id)));
    const node = pick(random, this.#world.nodes);
    await {
      oneCannotCommit: () => this.#deny([node]),
      noneCanCommit: () => this.#deny(this.#world.nodes),
      stuckShard: () => this.#denyShard(),
      crashLoop: () => this.#crashRepeatedly(node),
      poison: () => this.#poison(),
      wrongClock: () => this.#skew(node),
    }[trouble]();
    this.#isOver = true;
    await Promise.all([...callers, ...this.#restarts]);
    for (const id of [...CALLED, ...WORKING, VICTIM]) {
      const actor = client.get('patient', id);
      if ((await actor.getSnapshot(NO_TIMEOUT)).status !== 'active') this.#evidence.failed.push(id);
      await actor.delete(NO_TIMEOUT);
    }
    assertInvariants(FLEET_INVARIANTS, this.#evidence);
  }

  kill(afterMs = 0, signal?: AbortSignal): void {
    const { node, clock } = this.#world.processes.current!;
    const kill = (): void => {
      if (this.#evidence.verdict !== undefined || signal?.aborted || !this.world.host.running.includes(node))
        return;
      this.#evidence.kills += 1;
      this.#restarts.push(this.world.violations.watch(this.#killAndRestart(node)));
    };
    if (afterMs === 0) kill();
    else clock.after(afterMs, kill);
  }

  beat(): void {
    this.#evidence.beatsMs.push(this.clock.now());
  }

  async #call(id: string): Promise<void> {
    while (!this.#isOver) {
      const startMs = this.clock.now();
      await this.client.get('patient', id).ask({ type: 'count' }, NO_TIMEOUT);
      this.#evidence.calls.push({ id, startMs, endMs: this.clock.now() });
      await pause(this.clock, this.random.next() * CALL_PAUSE_MS_MAX);
    }
  }

  async #deny(nodes: readonly string[]): Promise<void> {
    const { network, server, settings } = this.#world;
    const failsProbes = this.random.next() < 0.5;
    const moves = (): number => this.#world.counts.handovers! + this.#world.counts.takeovers!;
    const before = moves();
    const isOutage = nodes.length === this.#world.nodes.length;
    for (const node of nodes) network.denied.set(node, { failsProbes });
    await pause(this.clock, DENIED_LEASES * settings.leaseMs + (isOutage ? 0 : 2 * SETTLE_MS));
    network.denied.clear();
    if (!isOutage) return;
    const movesMax = server.tables.shards.length * (nodes.length - 1);
    this.#evidence.outage = { ids: CALLED, endMs: this.clock.now(), moves: moves() - before, movesMax };
  }

  async #denyShard(): Promise<void> {
    const { network, settings } = this.#world;
    const shardOf = (id: string): number => placeAmong(['patient', id], settings.shards);
    network.deniedShard = shardOf(pick(this.random, CALLED));
    const ids = CALLED.filter((id) => shardOf(id) === network.deniedShard);
    await pause(this.clock, DENIED_LEASES * settings.leaseMs + 2 * SETTLE_MS);
    network.deniedShard = undefined;
    this.#evidence.outage = { ids, endMs: this.clock.now(), moves: 0, movesMax: 0 };
  }

  async #crashRepeatedly(node: string): Promise<void> {
    const lifetimeMs = (0.3 + 1.5 * this.random.next()) * this.#evidence.leaseMs;
    for (let deaths = 0; deaths < LOOP.deathsMax; deaths++) {
      if (deaths === LOOP.toleratedDeaths)
        this.#evidence.loopKnownMs = this.clock.now() + this.#evidence.leaseMs;
      await this.#killAndRestart(node);
      await pause(this.clock, lifetimeMs);
    }
  }

  async #poison(): Promise<void> {
    const evidence = this.#evidence;
    const victim = this.client.get('patient', VICTIM);
    let error: unknown;
    const subscription = victim.subscribe({
      error(thrown) {
        error = thrown;
      },
    });
    const sent = victim.send(pick(this.random, POISONS), NO_TIMEOUT).catch(() => {});
    await until(this.clock, () => error !== undefined || evidence.kills > KILLS_MAX);
    subscription.unsubscribe();
    evidence.verdict = error === undefined ? 'no error' : String(callError(error).code);
    await sent;
    if (error !== undefined) await victim.retry(NO_TIMEOUT);
  }

  async #skew(node: string): Promise<void> {
    const { client, clock, random } = this;
    const { processes, nodes } = this.#world;
    const beating = await client.start('pulse', { id: 'p', input: { run: this.runName }, ...NO_TIMEOUT });
    const countOnce = async (): Promise<void> =>
      client.get('patient', VICTIM).send({ type: 'count' }, { idempotencyKey: 'once', ...NO_TIMEOUT });
    await countOnce();
    this.beat();
    processes.setClock(node, pick(random, SKEWS_MS));
    // The process then owns every shard for a while, and finally starts with the wrong clock.
    await Promise.all(nodes.map((other) => other !== node && this.#killAndRestart(other, 2 * SETTLE_MS)));
    await countOnce();
    this.#evidence.keyedCount = (await client.get('patient', VICTIM).getSnapshot(NO_TIMEOUT)).context.count;
    await this.#killAndRestart(node);
    await pause(clock, 6 * SETTLE_MS);
    this.beat();
    await beating.delete(NO_TIMEOUT);
    processes.setClock(node, 0);
    // Alarms notice within a second that the clock was set back.
    await pause(clock, SETTLE_MS);
    this.#evidence.hasWarnedOfClock = this.#world.counts.clockWarnings! > 0;
  }

  async #killAndRestart(node: string, absenceMs = this.random.next() * RESTART_MS_MAX): Promise<void> {
    // The group would let the current step finish first.
    void this.world.host.kill(node);
    await this.world.group.crash(Number(node));
    await pause(this.clock, absenceMs);
    await this.world.restart(node);
  }
}
