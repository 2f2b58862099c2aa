import { pause } from '../../../../actors/core/world.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { eventsAreProcessedExactlyOnce } from '../invariants/events-are-processed-exactly-once.ts';
import { NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import type { ReplicatedWorld } from '../worlds/replicated-world.ts';
import { BALANCED, imbalanceOf } from './invariants.ts';
import type { LeaseWatch } from './lease-watch.ts';
import { COLLECTOR, PROBE, type Probe } from './probe-machine.ts';

type ProbeClient = Pick<Actors<{ readonly probe: Probe }>, 'start' | 'get'>;

const PROBES: readonly string[] = Array.from({ length: 5 }, (_, index) => `probe-${index}`);
const PAUSE_MS_MAX = 1200;
const BURST_MS_MAX = 3;
const POLL_MS = 100;
/** Long enough for the lease of a node that has left to expire, and for an election. */
const BALANCE_MS_MAX = 8000;

/** Sends events to actors that stay in memory while their partitions move. */
export class ProbeWorkload extends OptionalWorkload<ProbeClient> {
  /** The number of actors. */
  readonly size: number = PROBES.length + 1;
  declare protected readonly world: ReplicatedWorld;
  readonly #visits = new Map(PROBES.map((id) => [id, 0]));
  /** The probes whose last visit has not returned. They get no further one, so their mailboxes never fill. */
  readonly #pending = new Map<string, Promise<void>>();

  /** Starts the actors, and then visits them in the background. */
  async start(): Promise<void> {
    const start = async (id: string): Promise<void> => {
      const probe = await this.client.start(PROBE, { id, input: { run: this.runName, id }, ...NO_TIMEOUT });
      await probe.getSnapshot(NO_TIMEOUT);
    };
    await Promise.all([...PROBES, COLLECTOR].map(start));
    void this.world.violations.watch(this.#run());
  }

  /** Visits all probes. Resolves while these visits are in flight, so that a fault can hit them. */
  async burst(): Promise<void> {
    for (const id of PROBES) this.#visit(id);
    await pause(this.clock, this.random.next() * BURST_MS_MAX);
  }

  /** Resolves when the visits that are in flight have returned. */
  async finish(): Promise<void> {
    await Promise.all(this.#pending.values());
  }

  /** Waits until the partitions are balanced and every probe runs, or until `limitMs` have passed. */
  async imbalanceAfter(limitMs: number): Promise<string | undefined> {
    const { clock } = this;
    for (const untilMs = clock.now() + limitMs; ; await pause(clock, POLL_MS)) {
      const isOver = clock.now() > untilMs;
      // Asking every node for its status costs far more than this test.
      if (!isOver && !this.#hasAllLeases()) continue;
      const imbalance = await this.#findImbalance();
      if (imbalance === undefined || isOver) return imbalance;
    }
  }

  /**
   * @param patienceMs How long the report of a dead letter may take.
   * @throws Violation if the partitions do not become balanced, or an event between them is lost or repeated.
   */
  async check(patienceMs: number): Promise<void> {
    let imbalance = await this.imbalanceAfter(BALANCE_MS_MAX);
    // A shard that has warned about a suspect holds back its code on purpose.
    const trialsMs = this.world.trialsEndMs - this.clock.now();
    if (imbalance !== undefined && trialsMs > 0) imbalance = await this.imbalanceAfter(trialsMs);
    if (imbalance !== undefined) throw new Violation(BALANCED, imbalance);
    await this.eventually(patienceMs, () => this.#checkReports(), 5 * POLL_MS);
  }

  get #leases(): LeaseWatch {
    return this.world.leases!;
  }

  async #checkReports(): Promise<void> {
    const { context } = await this.client.get(PROBE, COLLECTOR).getSnapshot(NO_TIMEOUT);
    const arrived = [...context.reported, ...this.world.history.overflows];
    for (const [id, visits] of this.#visits)
      for (let visit = 1; visit <= visits; visit++) {
        const { length } = arrived.filter((other) => other === `${id}.${visit}`);
        if (length !== 1)
          throw new Violation(
            eventsAreProcessedExactlyOnce.name,
            `the report of visit ${id}.${visit} arrived ${length} times`,
          );
      }
  }

  #hasAllLeases(): boolean {
    const { host, executors } = this.world;
    return host.running.every((node) => this.#leases.leasesOn(node).length === executors);
  }

  async #findImbalance(): Promise<string | undefined> {
    const { host, executors: threads } = this.world;
    const { partitions, invocations } = this.#leases;
    const executors = await this.world.executorStatuses();
    const imbalance = imbalanceOf(executors, { executors: host.running.length * threads, partitions });
    const misplaced = PROBES.find((id) => invocations.get(id)?.length !== 1);
    return imbalance ?? (misplaced && `${misplaced} runs ${invocations.get(misplaced)?.length} times`);
  }

  async #run(): Promise<void> {
    while (!this.isStopped) {
      this.#visit(pick(this.random, PROBES));
      await pause(this.clock, this.random.next() * PAUSE_MS_MAX);
    }
  }

  #visit(id: string): void {
    if (this.isStopped || this.#pending.has(id)) return;
    const expected = this.#visits.get(id)! + 1;
    this.#visits.set(id, expected);
    const asked = this.client.get(PROBE, id).ask({ type: 'visit', id: `${id}.${expected}` }, NO_TIMEOUT);
    const checked = asked.then(({ context: { visits } }) => {
      this.#pending.delete(id);
      if (visits !== expected)
        throw new Violation(
          eventsAreProcessedExactlyOnce.name,
          `${id} counted ${visits} of ${expected} visits`,
        );
    });
    this.#pending.set(id, this.world.violations.watch(checked));
  }
}
