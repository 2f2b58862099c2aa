// Checks the model of `testRaces` against real systems, which must have no outcome that the search cannot reach.
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { DeadlockError } from 'synod/testing';
import type { Random } from '../../../../../actors/core/world.ts';
import { derivedRandom } from '../../../../../actors/hosts/simulated/seed.ts';
import { isLong } from '../../../../long.ts';
import { usePostgres } from '../../../../postgres-server.ts';
import { useTemporaryFolder } from '../../../../temporary-folder.ts';
import { PATIENT } from '../../../../timeouts.ts';
import { until } from '../../../../until.ts';
import { linesOf, untilBalanced } from '../../harness.ts';
import { Deployment } from '../../postgres/deployment.ts';
import { listening } from '../../web/listening.ts';
import { testRaces } from '../patient.ts';
import { type AnyRace, races, type Service, type Variant, writeMachines } from './remote-services.ts';

const ROUNDS = isLong ? 16 : 1;
/** For each race and variant. All trials of a round run concurrently, and with many more, queueing would hide the delays. */
const TRIALS_PER_ROUND = 5;
/** The default of `testRaces`. */
const DELAY_MS_MAX = 1000;
/** The only timeout of the fixtures that the default delays cannot exceed, but that a stalled host can. */
const STALL_MS = 5000;
const DEADLOCK = 'deadlock';
const VARIANTS = ['racy', 'fixed'] as const;

type Caller = Pick<ActorSystem, 'start' | 'get'>;
type Actor = ReturnType<Caller['get']>;

interface Backend {
  readonly callers: readonly Caller[];
  readonly beforeRound?: (random: Random) => Promise<void>;
}

/** Short and long delays are both frequent, because most races need a long one next to a short one. */
function drawDelayMs(random: Random, maxMs: number): number {
  return [0, 20 * random.next(), maxMs * random.next(), maxMs][random.integer(0, 3)]!;
}

/** Returns those of the outcomes that `testRaces` does not reach. */
async function missedBySearch(race: AnyRace, variant: Variant, outcomes: Iterable<string>, settings = {}) {
  const missed = new Set(outcomes);
  const complete = new Error('the remaining runs cannot change the result');
  const options = () =>
    missed.size > 0 ? { machines: race[variant], ...settings } : Promise.reject(complete);
  try {
    await testRaces(options, async (system) => {
      missed.delete(JSON.stringify(await race.scenario(system, 'searched')));
    });
  } catch (error) {
    // A deadlock ends the search early, which can only make the comparison stricter.
    if ((error as Error).cause instanceof DeadlockError) missed.delete(DEADLOCK);
    else if (error !== complete) throw error;
  }
  return [...missed];
}

function isWrong(race: AnyRace, outcome: string): boolean {
  if (outcome === DEADLOCK) return true;
  try {
    race.check(JSON.parse(outcome));
    return false;
  } catch {
    return true;
  }
}

/** Whether some actors wait for each other. An actor that has replied does not count: its reply may be on its way. */
async function isDeadlocked(actors: readonly Actor[]): Promise<boolean> {
  const waits = new Map<string, string>();
  for (const actor of actors) {
    const { invocations, steps = [] } = await actor.describe(PATIENT);
    const awaited = [...invocations, ...steps].find(({ waitsFor }) => waitsFor)?.waitsFor;
    if (awaited && !steps.some(({ kind }) => kind === 'reply'))
      waits.set(`${actor.machine}/${actor.id}`, `${awaited.machine}/${awaited.id}`);
  }
  return [...waits].some(([waiter, awaited]) => waits.get(awaited) === waiter);
}

/** Runs a scenario on a real system with delayed calls, and returns its outcome as JSON. */
async function runTrial(race: AnyRace, id: string, { callers }: Backend, isIdle: () => boolean) {
  const random = derivedRandom(1, id);
  const started: Actor[] = [];
  // No scenario has two calls in flight from one caller to one actor, so the delays keep the order that Synod keeps.
  const delay = () => sleep(drawDelayMs(random, 400));
  const delayed = (actor: Actor) => ({
    id: actor.id,
    send: (event: never) => delay().then(() => actor.send(event, PATIENT)),
    ask: (event: never) => delay().then(() => actor.ask(event, PATIENT)),
    waitFor: (predicate: never) => delay().then(() => actor.waitFor(predicate, PATIENT)),
    output: () => delay().then(() => actor.output(PATIENT)),
    getSnapshot: () => delay().then(() => actor.getSnapshot(PATIENT)),
  });
  let clients = random.integer(0, callers.length - 1);
  const client = (): object => {
    const caller = callers[clients++ % callers.length]!;
    return {
      client,
      advance: () => until(isIdle),
      get: (machine: string, id: string) => delayed(caller.get(machine, id)),
      async start(machine: string, options: { id: string }) {
        await delay();
        const actor = await caller.start(machine, { ...options, ...PATIENT });
        started.push(actor);
        return delayed(actor);
      },
    };
  };
  const outcome = race.scenario(client() as never, id).then((value) => JSON.stringify(value));
  for (;;) {
    const result = await Promise.race([outcome, sleep(2000, undefined, { ref: false })]);
    if (result !== undefined) return result;
    if (await isDeadlocked(started)) return DEADLOCK;
  }
}

describe('testRaces reaches every outcome that the classic races show under random delays', () => {
  const folder = useTemporaryFolder();

  async function compare(open: (machines: string) => Promise<Backend>): Promise<void> {
    const responses = new Map<string, number>();
    const random = derivedRandom(1, 'services');
    using server = await listening(async (request, response) => {
      const { name, method, id, args } = (await json(request)) as Record<string, string> & { args: [] };
      const totalMs = drawDelayMs(random, DELAY_MS_MAX);
      const beforeMs = drawDelayMs(random, totalMs);
      await sleep(beforeMs);
      const result = await (races[name!]!.service as Service)[method!]!(id!, ...args);
      await sleep(Math.max(0, totalMs - beforeMs));
      responses.set(id!, (responses.get(id!) ?? 0) + 1);
      // A request on a reused connection can fail if the server is just closing it.
      response.setHeader('Connection', 'close').end(JSON.stringify({ result }));
    });
    const isIdle = (id: string) => linesOf(join(folder(), id)).length === (responses.get(id) ?? 0);
    const backends = {
      racy: await open(writeMachines('racy', server.url, folder())),
      fixed: await open(writeMachines('fixed', server.url, folder())),
    };
    const cases = Object.entries(races).flatMap(([name, race]) =>
      VARIANTS.map((variant) => ({ name, race, variant, shortestMs: new Map<string, number>() })),
    );

    for (let round = 0; round < ROUNDS; round++) {
      for (const variant of VARIANTS) await backends[variant].beforeRound?.(derivedRandom(1, 'round', round));
      const trials = cases.flatMap(({ name, race, variant, shortestMs }) =>
        Array.from({ length: TRIALS_PER_ROUND }, async (_, trial) => {
          const id = `${variant}-${name}-${round}-${trial}`;
          const startMs = performance.now();
          const outcome = await runTrial(race, id, backends[variant], () => isIdle(id));
          const ms = Math.ceil(performance.now() - startMs);
          shortestMs.set(outcome, Math.min(ms, shortestMs.get(outcome) ?? ms));
          await until(() => isIdle(id));
        }),
      );
      await Promise.all(trials);
    }

    for (const { name, race, variant, shortestMs } of cases)
      for (const outcome of await missedBySearch(race, variant, shortestMs.keys())) {
        // No delay of a trial is longer than the trial.
        const delayMsMax = shortestMs.get(outcome)!;
        const isExplained =
          delayMsMax >= STALL_MS &&
          (await missedBySearch(race, variant, [outcome], { delayMsMax })).length === 0;
        expect(isExplained, `the search misses the outcome ${outcome} of the ${variant} ${name}`).to.equal(
          true,
        );
      }
    const shown = cases.filter(({ race, shortestMs }) =>
      [...shortestMs.keys()].some((outcome) => isWrong(race, outcome)),
    );
    expect(shown.length, 'the number of races that have occurred').to.be.at.least(3);
  }

  it('on three threads of a durable system', async () => {
    const systems: ActorSystem[] = [];
    await using _ = {
      [Symbol.asyncDispose]: async () => void (await Promise.all(systems.map((system) => system.close()))),
    };
    await compare(async (machines) => {
      const system: ActorSystem = await createActorSystem({
        machines,
        dataDir: `${machines}.data`,
        threads: 3,
      });
      systems.push(system);
      async function beforeRound(random: Random): Promise<void> {
        for (const from of system.nodes)
          for (const to of system.nodes)
            await system.degrade(from, to, { delayMs: Math.round(drawDelayMs(random, 600)), oneWay: true });
      }
      return { callers: [system], beforeRound };
    });
  });

  describe('on PostgreSQL', () => {
    const server = usePostgres();

    it('with two members and a separate client', async () => {
      await using racy = new Deployment(server());
      await using fixed = new Deployment(server());
      const deployments = [racy, fixed];
      await compare(async (machines) => {
        const deployment = deployments.shift()!;
        const options = { machines, threads: 1 };
        const members = [await deployment.open(options), await deployment.open(options)];
        await untilBalanced(members[0]!, members.length);
        return { callers: [...members, await deployment.connect({ machines })] as unknown as Caller[] };
      });
    });
  });
});
