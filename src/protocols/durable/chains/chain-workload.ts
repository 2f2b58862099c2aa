import { pause } from '../../../../actors/core/world.ts';
import type { ActorDescription } from '../../../durable/operating/types.ts';
import type { ActorReference } from '../../../durable/references/actor-reference.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick, takeRandom } from '../../../tools/simulation/pick.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { callError, type Failure } from '../recorder/history.ts';
import { OWNER } from '../worlds/actor-world.ts';
import {
  A_RETRY_REFLECTS_THE_PRESENT,
  CHAIN_INVARIANTS,
  descriptionsAreConsistent,
  descriptionsMatchTheSnapshots,
  slowFailuresEnd,
} from './invariants.ts';
import {
  type Bug,
  type ChainPlan,
  type Link,
  type LinkContext,
  type LinkEnvironment,
  linkIdOf,
  type Wait,
} from './link-machine.ts';

type ChainClient = Pick<Actors<{ readonly link: Link }>, 'start' | 'get'>;

const CHAINS = 3;
const WAITS = { min: 2, max: 3 };
const START_MS_MAX = 500;
const WORK_MS_MAX = 100;
const PAUSE_MS_MAX = 200;
/** How long a chain may take to finish once the faults are over. Each link may first use up its restarts. */
const PATIENCE_MS = 20_000;
/** A single link whose bug is never fixed. */
const HOPELESS: ChainPlan = { id: 'hopeless', waits: [], bug: 'promise', ms: 0, staysActive: false };
/** More than the ten seconds after which a failure on a caller's event resets the count of restarts. */
const SLOW_MS = 11_000;

/** Builds chains of waiting actors whose innermost one fails, and repairs them in a random order. */
export class ChainWorkload extends OptionalWorkload<ChainClient> implements LinkEnvironment {
  readonly counts = { escalations: 0, prematureRetries: 0, repairedChains: 0, slowFailures: 0 };
  readonly #plans = Array.from({ length: CHAINS }, (_, number) => this.#drawPlan(`chain-${number}`));
  readonly #fixed = new Set<string>();
  #slowUntilMs: number | undefined;

  hasBug(chain: string): boolean {
    return !this.#fixed.has(chain);
  }

  perform({ id, ms }: ChainPlan): Promise<void> {
    if (id !== HOPELESS.id) return pause(this.clock, ms);
    // One slow failure after a restart is enough to reset the count wrongly, and each more would prolong the run.
    const waitMs = Math.max(0, (this.#slowUntilMs ?? 0) - this.clock.now());
    this.#slowUntilMs ??= this.clock.now() + SLOW_MS;
    return pause(this.clock, waitMs);
  }

  /** Resolves when every chain has finished, or has had enough time since {@link stop}. */
  async run(): Promise<void> {
    const { mode, restartsMax } = this.world.settings;
    // Replicas would exchange heartbeats throughout a slow failure, which takes long to simulate.
    const failsSlowly = mode === 'durable' && restartsMax > 0;
    await Promise.all([...this.#plans.map((plan) => this.#repair(plan)), failsSlowly && this.#failSlowly()]);
  }

  /** @throws Violation if an invariant does not hold. */
  async check(): Promise<void> {
    for (const plan of this.#plans) {
      const links = await this.#describe(plan);
      assertInvariants(CHAIN_INVARIANTS, { plan, links });
      const snapshots = await Promise.all(
        links.map((_, depth) => this.#link(plan, depth).getSnapshot(NO_TIMEOUT)),
      );
      assertInvariants([descriptionsMatchTheSnapshots], { links, snapshots });
    }
  }

  async #repair(plan: ChainPlan): Promise<void> {
    const { random } = this;
    await pause(this.clock, random.integer(0, START_MS_MAX));
    await this.#start(plan, 0);
    // An impatient operator retries while the failure is still escalating.
    if (random.next() < 0.5) await this.#waitForFailure(plan);
    let roundsUntilFix = random.integer(0, 2);
    /** The links that were retried although nothing was left that could make them fail. */
    const cured = new Set<number>();
    for (; this.#isPatient; await pause(this.clock, random.integer(0, PAUSE_MS_MAX))) {
      const links = await this.#describe(plan);
      if (links.every(hasResult)) {
        this.counts.repairedChains += 1;
        return;
      }
      const failed = [...links.keys()].filter((depth) => links[depth]?.status === 'error');
      const relapsed = failed.find((depth) => cured.has(depth));
      if (relapsed !== undefined)
        throw new Violation(
          A_RETRY_REFLECTS_THE_PRESENT,
          `${linkIdOf(plan, relapsed)} was retried after the actor that it waits for had finished, but has failed: ${callError(links[relapsed]!.error).message}`,
        );
      if (failed.length > 0 && roundsUntilFix-- === 0) await this.#fix(plan);
      const retries: Promise<unknown>[] = [];
      while (failed.length > 0) {
        const depth = takeRandom(random, failed);
        if (hasResult(links[depth + 1])) cured.add(depth);
        else if (depth < plan.waits.length) this.counts.prematureRetries += 1;
        retries.push(this.#retry(plan, depth));
        if (random.next() < 0.5) await Promise.all(retries);
      }
      await Promise.all(retries);
    }
  }

  async #failSlowly(): Promise<void> {
    const { limits, reports } = this.world.history;
    const id = linkIdOf(HOPELESS, 0);
    const failures = (): Failure[] => reports.get(OWNER)!.otherFailures.filter(({ actor }) => actor === id);
    await this.#start(HOPELESS, 0);
    while (this.#isPatient && failures().every(({ restarts }) => restarts))
      await pause(this.clock, PAUSE_MS_MAX);
    assertInvariants([slowFailuresEnd], { failures: failures(), restartsMax: limits.restartsMax });
    this.counts.slowFailures += 1;
  }

  async #waitForFailure(plan: ChainPlan): Promise<void> {
    while (this.#isPatient && (await this.#link(plan, 0).describe(NO_TIMEOUT)).status !== 'error')
      await pause(this.clock, PAUSE_MS_MAX);
    this.counts.escalations += 1;
  }

  async #fix(plan: ChainPlan): Promise<void> {
    this.#fixed.add(plan.id);
    if (plan.bug === 'missing') await this.#start(plan, plan.waits.length);
  }

  #retry(plan: ChainPlan, depth: number): Promise<unknown> {
    // The second code is the cause if the link has failed on a missing actor.
    return this.#link(plan, depth)
      .retry(NO_TIMEOUT)
      .catch(ignoring('SYNOD_ACTOR_FAILED', 'SYNOD_NO_SUCH_ACTOR'));
  }

  /** Describes the links from the outermost to the innermost. A link that does not exist is undefined. */
  async #describe(plan: ChainPlan): Promise<(ActorDescription | undefined)[]> {
    const describe = (_: unknown, depth: number): Promise<ActorDescription | undefined> =>
      this.#link(plan, depth).describe(NO_TIMEOUT).catch(ignoring('SYNOD_NO_SUCH_ACTOR'));
    const links = await Promise.all(Array.from({ length: plan.waits.length + 1 }, describe));
    for (const link of links) if (link !== undefined) assertInvariants([descriptionsAreConsistent], link);
    return links;
  }

  #start(plan: ChainPlan, depth: number): Promise<unknown> {
    const input = { run: this.runName, plan, depth };
    return this.client.start('link', { id: linkIdOf(plan, depth), input, ...NO_TIMEOUT });
  }

  #link(plan: ChainPlan, depth: number): ActorReference<Link> {
    return this.client.get('link', linkIdOf(plan, depth));
  }

  get #isPatient(): boolean {
    return this.clock.now() < this.stoppedMs + PATIENCE_MS;
  }

  #drawPlan(id: string): ChainPlan {
    const { random } = this;
    // A supervised restart drops the notification of a `watch` like any other event, so the failure would not escalate.
    const kinds: Wait[] =
      this.world.history.limits.restartsMax === 0 ? ['output', 'request', 'watch'] : ['output', 'request'];
    const waits = Array.from({ length: random.integer(WAITS.min, WAITS.max) }, () => pick(random, kinds));
    const bugs: Bug[] = ['initialization', 'delay', 'promise', 'missing'];
    if (waits.at(-1) === 'request') bugs.push('request', 'request');
    return {
      id,
      waits,
      bug: pick(random, bugs),
      ms: random.integer(0, WORK_MS_MAX),
      staysActive: random.next() < 0.5,
    };
  }
}

function hasResult(link: ActorDescription | undefined): boolean {
  return (link?.context as LinkContext | undefined)?.result !== undefined;
}
