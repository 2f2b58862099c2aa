import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type Clock, pause, type Random } from '../../../actors/core/world.ts';
import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import {
  checkWhenSettled,
  type SettleLimits,
} from '../../../src/protocols/durable/recorder/check-history.ts';
import { countSituations } from '../../../src/protocols/durable/recorder/count-situations.ts';
import { History, type Limits, type Listener } from '../../../src/protocols/durable/recorder/history.ts';
import { type ActorClient, Sender } from '../../../src/protocols/durable/recorder/sender.ts';
import { Workload } from '../../../src/protocols/durable/recorder/workload.ts';
import { moduleBeside } from '../../files.ts';
import { useSeed } from '../../seeds.ts';
import { WAIT_MS_MAX } from '../../timeouts.ts';
import { EFFECTS_FILE } from './recorder-machines.ts';

const LIMITS: Limits = { restartsMax: 2, backOffMs: 20, mailboxMax: 6 };

/** Options for `createActorSystem`, with limits low enough for the workload to reach. */
export const SYSTEM_OPTIONS = {
  machines: moduleBeside('./recorder-machines', import.meta.url),
  supervision: { restartsMax: LIMITS.restartsMax, backOffMs: LIMITS.backOffMs },
  mailboxMax: LIMITS.mailboxMax,
  idleMs: 30,
  inMemoryMax: 2,
};

/** Actors timestamp their side effects with the wall clock, because all threads and processes share it. */
const WALL_CLOCK: Clock = {
  now: () => Date.now(),
  soon: (run) => realClock.soon(run),
  after: (ms, run) => realClock.after(ms, run),
};
const TIMEOUTS: SettleLimits = { subscribersMs: WAIT_MS_MAX, reportsMs: WAIT_MS_MAX };
const ACTORS = 4;
const SENDERS = 3;
const CALLS_MAX = 600;
const CALM_MS_MAX = 700;

export interface RoundsOptions {
  /** The systems that the senders use, keyed by the names passed to {@link WorkloadRounds.listener}. */
  readonly systems: Readonly<Record<string, unknown>>;
  readonly durationMs: number;
  /** Whether the system holds elections. If so, a busy host can cause a failover at any time. */
  readonly hasElections: boolean;
  /** Crashes and restarts a part of the system. */
  readonly crash: (random: Random) => Promise<void>;
}

/**
 * Runs the simulator's workload on real systems and checks the resulting history. Each round includes one
 * crash, and has its own actors and history to keep the check fast.
 */
export class WorkloadRounds implements Disposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'synod-test-'));
  /** Listeners, keyed by system name and round number. */
  readonly #listeners = new Map<string, Listener>();
  /** Rounds are numbered across all calls of {@link run}, so that tests can share their systems. */
  #rounds = 0;

  /**
   * Returns the callbacks for a system. They route each report to the history of the round that the actor
   * belongs to.
   */
  listener(system: string): Listener {
    const listenerOf = ({ id }: { readonly id: string }): Listener =>
      this.#listeners.get(`${system} ${id.split('/')[0]}`)!;
    return {
      onDeadLetter: (actor, ...rest) => listenerOf(actor).onDeadLetter(actor, ...rest),
      onActorFailed: (actor, ...rest) => listenerOf(actor).onActorFailed(actor, ...rest),
    };
  }

  /**
   * Runs rounds until `durationMs` has elapsed, and at least two.
   * @throws Violation if a history violates an invariant.
   */
  async run(options: RoundsOptions): Promise<void> {
    const endMs = performance.now() + options.durationMs;
    const totals: Record<string, number> = {};
    for (let round = 0; round < 2 || performance.now() < endMs; round++) {
      const counts = countSituations(await this.#runRound(this.#rounds++, options));
      for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
    }
    for (const name of ['processed', 'asks', 'eventsBetweenActors', 'timers', 'promises', 'updates'])
      expect(totals[name], name).to.be.above(0);
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #runRound(round: number, { systems, hasElections, crash }: RoundsOptions): Promise<History> {
    const run = join(this.folder, `round-${round}`);
    mkdirSync(run);
    writeFileSync(join(run, EFFECTS_FILE), '');
    const history = new History(WALL_CLOCK, LIMITS);
    if (hasElections) history.noteDisruption();
    for (const name of Object.keys(systems)) this.#listeners.set(`${name} ${round}`, history.listener(name));
    const clients = Object.values(systems) as ActorClient[];
    const senders = Array.from(
      { length: SENDERS },
      (_, index) => new Sender(`s${index}`, clients[index % clients.length]!, history, run),
    );
    const random = derivedRandom(useSeed(), `workload ${round}`);
    const actors = Array.from({ length: ACTORS }, (_, index) => `${round}/${index}`);
    const workload = new Workload({ history, random, actors, pauseMsMax: 60, callsMax: CALLS_MAX });
    try {
      await workload.startActors(senders[0]!);
      for (const sender of senders) workload.add(sender);
      await pause(WALL_CLOCK, random.integer(CALM_MS_MAX / 2, CALM_MS_MAX));
      history.noteDisruption();
      await crash(random);
      await pause(WALL_CLOCK, random.integer(0, CALM_MS_MAX));
      await workload.stop();
      await checkWhenSettled(history, senders[0]!, TIMEOUTS, () => {
        // Skip the last line, which is either empty or still being written.
        const lines = readFileSync(join(run, EFFECTS_FILE), 'utf8').split('\n').slice(0, -1);
        history.effects.push(...lines.slice(history.effects.length).map((line) => JSON.parse(line)));
      });
      return history;
    } finally {
      for (const sender of senders) sender.close();
    }
  }
}
