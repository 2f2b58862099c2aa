import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import { isSynodError } from '../../../actors/support/errors.ts';
import { TimeoutError } from '../../../src/errors.ts';
import { Violation } from '../../../src/tools/simulation/violation.ts';
import { EXPECTED_HANG_MS, WAIT_MS_MAX } from '../../timeouts.ts';
import { type FaultProfile, ON_THREADS, planFaults } from './fault-plan.ts';
import { type Controls, Nemesis, sleep } from './nemesis.ts';

/** Options for creating a system under test. */
export interface ChaosSystemOptions {
  readonly seed: number;
  /** The name of a bug to plant in every node. */
  readonly bug?: string;
  /** Called when a node exits unexpectedly. */
  readonly onNodeEnded: (node: number, error: Error | undefined) => void;
}

/** A system under test: a cluster, its clients, and the checks of its guarantees. */
export interface ChaosSystem extends AsyncDisposable {
  readonly cluster: Controls;
  /** The faults that may be injected. Defaults to {@link ON_THREADS}. */
  readonly faults?: FaultProfile;
  /**
   * Runs concurrent clients until {@link stop} is called. Resolves when all their operations have finished.
   */
  work(): Promise<void>;
  stop(): void;
  /**
   * Checks the final state and the client history, after the workload has stopped and all faults are healed.
   * @throws Violation if a guarantee was broken.
   */
  verify(): Promise<void>;
  /** Operation counts, for the report. */
  readonly counts: Readonly<Record<string, number>>;
}

export interface ChaosOptions {
  readonly seed: number;
  readonly durationMs: number;
  readonly bug?: string;
}

/** How long the workload continues after all faults are healed. */
const COOLDOWN_MS = 500;

/**
 * Runs the workload while a seeded plan injects node and link faults. Then heals all faults, waits for
 * pending operations, and verifies the system.
 *
 * The seed determines the plan, the workload and the nodes' random numbers. It does not determine the order
 * of events, because threads race.
 *
 * @throws Error with the seed, the failure and the faults injected so far.
 */
export async function chaos(
  create: (options: ChaosSystemOptions) => Promise<ChaosSystem>,
  { seed, durationMs, bug }: ChaosOptions,
): Promise<ChaosSystem['counts']> {
  let fail: (error: unknown) => void = () => {};
  const failure = new Promise<never>((_, reject) => {
    fail = reject;
  });
  const onNodeEnded = (node: number, error: Error | undefined) =>
    fail(new Violation('nodes do not fail', `node ${node}: ${error?.stack ?? 'exited'}`));
  await using system = await create({ seed, onNodeEnded, ...(bug === undefined ? {} : { bug }) });
  const { cluster } = system;
  const random = derivedRandom(seed, 'nemesis');
  const plan = planFaults({ random, nodes: cluster.nodes }, durationMs, system.faults ?? ON_THREADS);
  const limitMs = bug === undefined ? WAIT_MS_MAX : EXPECTED_HANG_MS;
  const nemesis = new Nemesis(cluster, plan);
  try {
    const work = system.work().catch((error: unknown) => {
      // The workloads handle the errors that the faults may cause.
      throw isSynodError(error) ? new Violation('calls do not fail', error.stack!) : error;
    });
    work.catch(fail);
    await Promise.race([nemesis.run().then(() => sleep(COOLDOWN_MS)), failure]);
    system.stop();
    await Promise.race([within(work, 'pending operations', limitMs), failure]);
    await Promise.race([within(system.verify(), 'the final verification', limitMs), failure]);
    return system.counts;
  } catch (error) {
    const what = error instanceof Error ? (error instanceof Violation ? error.message : error.stack) : error;
    throw new Error(
      `seed ${seed}, ${durationMs} ms: ${what}\nfaults injected so far:\n${nemesis.report}\n` +
        `operations: ${JSON.stringify(system.counts)}`,
      { cause: error },
    );
  } finally {
    system.stop();
  }
}

/** Waits for work that starts after all faults are healed, when any timeout violates liveness. */
async function within(work: Promise<void>, what: string, limitMs: number): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const violation = new Violation('liveness', `${what} did not finish within ${limitMs} ms`);
    timer = setTimeout(() => reject(violation), limitMs).unref();
  });
  try {
    await Promise.race([work, late]);
  } catch (error) {
    if (!isSynodError(error)) throw error;
    throw new Violation(
      error instanceof TimeoutError ? 'liveness' : 'calls do not fail',
      `${what}: ${error.stack}`,
    );
  } finally {
    clearTimeout(timer);
  }
}
