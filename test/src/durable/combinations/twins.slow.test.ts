import { expect } from 'chai';
import { pause } from '../../../../actors/core/world.ts';
import fc from '../../../fast-check.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import type { Any } from '../functions/harness.ts';
import { Deployment, WAIT } from './deployment.ts';
import { idsFor } from './jobs.ts';
import { Operator } from './operator.ts';
import { Runs } from './runs.ts';
import { type Action, type Scenario, scenarios } from './scenarios.ts';
import { Tally } from './tally.ts';
import { type TwinInput, twinsOf } from './twin-machines.ts';
import { type Mode, useMachines } from './worlds.ts';

/**
 * By then, both twins have done all that an action has allowed. That includes storing the start of an attempt, which
 * takes a little over a second. A fault at that moment would count as an interruption of only one twin.
 */
const SETTLE_MS = 1500;
const CONDUCTS: readonly TwinInput['conduct'][] = ['returns', 'throws', 'stumbles', 'hangs', 'throws'];
/** All twins share a shard and an executor, so that each fault hits both or neither. */
const IDS = new Map(Object.keys(twinsOf(1)).map((machine) => [machine, idsFor(machine, 40)]));

/** The actions that concern one run, and a machine or the queue. `Operator` performs the others. */
const ON_RUNS: Partial<Record<Action, (actor: Any, system: Any) => Promise<unknown>>> = {
  cancel: (actor) => actor.cancel(WAIT),
  'send a cancellation': (actor) => actor.send({ type: 'synod.cancel' }, WAIT),
  'pause and cancel': (actor) => Promise.all([actor.pause(WAIT), actor.cancel(WAIT)]),
  retry: (actor) => actor.retry(WAIT),
  'retry a callee': (actor) => actor.retry(WAIT),
  skip: (actor) => actor.retry({ ...WAIT, skip: true }),
  pause: (actor) => actor.pause(WAIT),
  resume: (actor) => actor.resume(WAIT),
  go: (actor) => actor.send({ type: 'go' }, WAIT),
  delete: (actor) => actor.delete(WAIT),
  'await the output': (actor) => actor.output({ timeoutMs: SETTLE_MS }),
  'wait for the end': async (actor) =>
    (await actor.waitFor(({ status }: Any) => status === 'done', { timeoutMs: SETTLE_MS })).context,
  subscribe: async (actor) => (await actor.waitFor(() => true, WAIT)).context,
  settle: async (actor) => (await actor.getSnapshot(WAIT)).context,
  'cancel all': ({ machine }, system) => system.cancel({ machine }, WAIT),
  'retry all': ({ machine }, system) => system.retry({ machine }, WAIT),
  'pause the queue': (_, system) => system.queue('twins').pause(WAIT),
  'resume the queue': (_, system) => system.queue('twins').resume(WAIT),
};

/** Removes what differs between any two actors: their names, incarnations, times and stack traces. An eviction changes `order`. */
function anonymous(value: unknown): unknown {
  const text = JSON.stringify([value], (name, part) => {
    if (/^(at|since|stack|order)$|At$/.test(name)) return typeof part;
    // A job has a single step, which needs no digest to distinguish it from others.
    if (name === 'codeDigest') return undefined;
    if (name === 'idempotencyKey') return part.replace(/@[^/]+/, '');
    return part instanceof Error ? (Reflect.get(part, 'code') ?? part.message) : part;
  });
  return JSON.parse(text.replace(/(Left|Right)(-\d+)?/g, ''));
}

type Pair = readonly { readonly machine: string; readonly id: string }[];

class Twins {
  readonly #deployment: Deployment;
  readonly #operator: Operator;
  readonly #pairs: Pair[] = [];
  readonly #done: Action[] = [];
  readonly #reached: Set<string>;

  constructor(deployment: Deployment, reached: Set<string>) {
    this.#deployment = deployment;
    this.#operator = new Operator(deployment, new Runs(deployment), undefined);
    this.#reached = reached;
  }

  async run({ script }: Scenario): Promise<void> {
    await this.#deployment.world.start();
    for (const [index, { actions, target, isBlind }] of script.entries()) {
      // Most actions meet jobs that have never been loaded.
      await this.#deployment.system.queue('twins')[index % 3 === 2 ? 'resume' : 'pause'](WAIT);
      await this.#perform('enqueue', target, []);
      const pair = this.#pairs.at(isBlind || target > 7 ? target % this.#pairs.length : -1)!;
      for (const action of actions) await this.#perform(action, target, pair);
    }
    for (const action of ['resume the queue', 'repair', 'deploy', 'retry all'] as const)
      await this.#perform(action, 0, this.#pairs[0] ?? []);
  }

  async #perform(action: Action, number: number, pair: Pair): Promise<void> {
    this.#done.push(action);
    if (action === 'enqueue') await this.#enqueue(number);
    else if (action in ON_RUNS) await this.#compare(pair, ON_RUNS[action]!);
    else await this.#operator.disrupt([action]);
    await this.#deployment.recovered();
    await pause(this.#deployment.ledger.clock, SETTLE_MS);
    await Promise.all(this.#pairs.map((each) => this.#compare(each, (actor) => this.#observe(actor))));
  }

  async #enqueue(number: number): Promise<void> {
    const kind = number % 2 === 0 ? 'plain' : 'keyed';
    const pair = [`${kind}Left`, `${kind}Right`].map((machine) => ({
      machine,
      id: IDS.get(machine)![this.#pairs.length]!,
    }));
    const input = { tenant: `tenant ${number}`, conduct: CONDUCTS[number % CONDUCTS.length] };
    this.#pairs.push(pair);
    await this.#compare(pair, ({ machine, id }, system) => system.enqueue(machine, [{ id, input }], WAIT));
  }

  async #observe(actor: Any): Promise<unknown> {
    const effects = this.#deployment.ledger.twinEffects.filter(({ id }) => id === actor.id);
    const description = await actor.describe(WAIT).catch((error: Error) => error);
    const history = await Array.fromAsync(actor.history(WAIT)).catch((error) => error);
    const keys = new Set(effects.map(({ idempotencyKey }) => idempotencyKey)).size;
    const [step] = description.steps ?? [];
    this.#reached.add(step?.phase ?? step?.status);
    return { effects, keys, description, history };
  }

  async #compare(pair: Pair, act: (actor: Any, system: Any) => Promise<unknown>): Promise<void> {
    const { system } = this.#deployment;
    const [left, right] = await Promise.all(
      pair.map(({ machine, id }) => act(system.get(machine, id), system).catch((error) => error)),
    );
    expect(anonymous(left), `${pair[0]?.id} after ${this.#done.join(', ')}`).to.deep.equal(anonymous(right));
  }
}

describe('a job and its equivalent function', () => {
  useMachines(twinsOf(1));

  for (const mode of ['durable', 'postgres', 'raft'] satisfies Mode[])
    it(`have the same effects, keys, results and descriptions under all actions: ${mode}`, async () => {
      const reached = new Set<string>();
      for (const seed of seeds(10, 100)) {
        const scenario = {
          ...(await fc.sample(scenarios, { seed, numRuns: 1, plugins: [fc.unbiased()] }))[0]!,
          doneMs: undefined,
        };
        const deployment = new Deployment(scenario, mode, seed, new Tally(mode));
        await using world = deployment.world;
        await world.host.runWhile(new Twins(deployment, reached).run(scenario), 3_600_000);
        world.violations.throwFirst();
      }
      if (hasTypicalSeeds)
        expect([...reached]).to.include.members(['waiting', 'running', 'done', 'error', 'cancelled']);
    });
});
