import { expect } from 'chai';
import { assign, createMachine, forwardTo } from 'xstate';
import { seededRandom } from '../../../../actors/core/world.ts';
import { fromSteps, type StepContext } from '../../../../src/durable/logic/index.ts';
import { CrashRun } from '../../../../src/durable/testing/crashes/crash-run.ts';
import type { TestSystem } from '../../../../src/durable/testing/index.ts';
import { isLong } from '../../../long.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import {
  EVENT_TYPES,
  hasDroppedStep,
  interpret,
  isCancellation,
  model,
  type Observation,
  type Perform,
  performerOf,
  pick,
  programOf,
  removeFinalReplay,
} from './programs.ts';

const SEEDS = isLong ? 5000 : 250;
const CANCELLED_SEEDS = isLong ? 500 : 15;
const IDLE_MS = 1000;

const sink = createMachine({
  context: { labels: [] as string[] },
  on: { note: { actions: assign({ labels: ({ context, event }) => [...context.labels, event.label] }) } },
});

/**
 * Runs one generated function under crashes and evictions, and compares it with the model.
 * @param cancelTurn The turn of the test at which to cancel the function.
 */
async function check(seed: number, cancelTurn?: number) {
  const random = seededRandom(seed);
  const program = programOf(random);
  /** One trace for each time that the function has run from its start. */
  const traces: Observation[][] = [];
  const starts: (Observation & { key: string })[] = [];
  const repeated: string[] = [];
  let running: (() => void)[] = [];
  /** The attempts whose code has not ended, each with the execution that has started it. */
  const unended = new Map<AbortSignal, Observation[]>();
  const outcomes = new Map<string, { outcome: string; output: unknown }>();
  const overtaken: string[] = [];
  const successes = new Set<string>();
  let turns = 0;
  const attempt = (call: Observation, { idempotencyKey: key, signal }: StepContext) =>
    new Promise((resolve, reject) => {
      if (
        traces.flat().some(({ label, result }) => label === call.label && result && result.value !== 'lost')
      )
        repeated.push(call.label);
      // No two attempts have the same result, so a result that was lost changes all later states.
      const number = starts.push({ ...call, key });
      unended.set(signal, traces.at(-1)!);
      running.push(() => {
        unended.delete(signal);
        if (random.next() < 0.2) return reject(new Error(`failure ${number}`));
        successes.add(call.label);
        resolve({ number });
      });
    });
  const body = fromSteps((steps) => {
    traces.push([]);
    const [trace, performer] = [traces.at(-1)!, performerOf(steps, attempt)];
    steps.signal.addEventListener('abort', () => {
      for (const [signal, execution] of unended)
        if (execution === trace && (!signal.aborted || signal.reason.code === 'SYNOD_CANCELLED'))
          overtaken.push('a step');
    });
    const perform: Perform = (leaf, call, signal) => {
      const result = performer(leaf, call, signal);
      result.catch((error) => error.outcome && outcomes.set(call.label, error));
      return result;
    };
    return interpret(program, perform, trace);
  });
  const parent = createMachine({
    context: {},
    initial: 'working',
    states: {
      working: {
        invoke: {
          id: 'body',
          src: body,
          onDone: { target: 'done', actions: assign({ output: ({ event }) => event.output }) },
        },
        on: Object.fromEntries(
          [...EVENT_TYPES, 'synod.cancel'].map((type) => [type, { actions: forwardTo('body') }]),
        ),
      },
      done: { type: 'final' },
    },
    output: ({ context }) => context.output,
  });
  const sent: { type: string; number: number }[] = [];
  let isDropped = false;
  let actual!: { output: unknown; labels: string[]; trace: Observation[] };

  const test = async (system: TestSystem): Promise<void> => {
    const notes = await system.start('sink', { id: '1' });
    const actor = await system.start('run', { id: '1' });
    const finish = (): void => running.splice(random.integer(0, Math.max(0, running.length - 1)), 1)[0]?.();
    const send = async (): Promise<void> => {
      const event = { type: pick(random, EVENT_TYPES), number: sent.length };
      sent.push(event);
      await actor.send(event).catch((error) => expect(error.code).to.equal('SYNOD_ACTOR_ENDED'));
    };
    const crash = async (): Promise<void> => {
      running = [];
      await system.crash();
    };
    const wait = () => system.advance(pick(random, [0, 100, 400, 3 * IDLE_MS]));
    for (; (await actor.describe()).status === 'active'; turns++) {
      expect(turns, 'turns').to.be.below(2000);
      if (turns === cancelTurn) await actor.cancel();
      // Several results often reach the actor together.
      for (let count = random.integer(0, 2); count > 0; count--) finish();
      await pick(random, [send, send, wait, wait, wait, wait, wait, crash])();
    }
    await system.advance(0);
    const { output, error } = await actor.describe();
    removeFinalReplay(traces, output);
    isDropped = error !== undefined && hasDroppedStep(error, traces.at(-1)!, starts);
    if (error !== undefined && !isDropped) throw error;
    actual = { output, labels: (await notes.getSnapshot()).context.labels, trace: traces.at(-1)! };
  };
  const options = {
    machines: { run: seed % 3 === 0 ? parent : body, sink },
    seed,
    idleMs: IDLE_MS,
    onDeadLetter() {},
    onActorFailed() {},
  };
  const { failure, hasCrashed } = await new CrashRun(options, random.integer(1, 60)).run(test, 60_000);
  if (failure !== undefined) throw failure.error;

  const expected = await model(program, actual.trace);
  expect(actual.trace).to.deep.equal(expected.trace);
  expect(actual.output).to.deep.equal(isDropped ? undefined : expected.output);
  expect(repeated, 'steps that ran after the function had their result').to.deep.equal([]);
  const calls = expected.trace.filter(({ result }) => result === undefined);
  const states = new Map(calls.map(({ label, state }) => [label, state]));
  for (const { label, state } of starts)
    expect(state, `the results before ${label}`).to.equal(states.get(label));
  const count = (values: string[]) => new Set(values).size;
  const labels = count(starts.map(({ label }) => label));
  expect([
    count(starts.map(({ key }) => key)),
    count(starts.map(({ label, key }) => label + key)),
  ]).to.deep.equal([labels, labels]);
  const notes = calls
    .map(({ label }) => label)
    .filter((label) => label.startsWith('send') && outcomes.get(label)?.outcome !== 'notStarted');
  // A run that fails keeps the events of its last turn for a retry.
  expect(actual.labels).to.deep.equal(isDropped ? notes.slice(0, actual.labels.length) : notes);
  expect(overtaken, 'work that a cleanup has overtaken').to.deep.equal([]);
  for (const [label, { outcome, output }] of outcomes) {
    if (!label.startsWith('step')) continue;
    if (outcome === 'notStarted') expect(starts.map(({ label }) => label)).not.to.include(label);
    if (outcome === 'failed') expect([...successes], 'steps that have taken effect').not.to.include(label);
    if (outcome === 'succeeded')
      expect(starts[(output as { number: number }).number - 1]!.label).to.equal(label);
  }
  const isCancelled = actual.trace.some(({ result }) => isCancellation(result));
  const ended = new Set(actual.trace.flatMap(({ label, result }) => (result ? label : [])));
  const lost = calls.filter(({ label }) => !ended.has(label) && !/^(receive|end)/.test(label));
  if (isCancelled) expect(lost, 'cleanups that were lost').to.deep.equal([]);
  for (const type of EVENT_TYPES) {
    const received = expected.trace.flatMap(({ label, result }) =>
      label.startsWith(`receive ${type}`) && result?.isError === false ? (result.value ?? []) : [],
    );
    expect(received).to.deep.equal(sent.filter((event) => event.type === type).slice(0, received.length));
  }
  return {
    executions: traces.length,
    hasCrashed,
    turns,
    outcomes: [...outcomes.values()].map(({ outcome }) => outcome),
  };
}

describe('generated durable functions', () => {
  it('end as they could without crashes and evictions, and start no step on a result that is lost', async () => {
    const totals = { executions: 0, crashPoints: 0 };
    for (const seed of seeds(SEEDS)) {
      const { executions, hasCrashed } = await check(seed);
      totals.executions += executions;
      totals.crashPoints += Number(hasCrashed);
    }
    if (isLong) console.log(totals);
    if (hasTypicalSeeds) expect(totals.executions).to.be.at.least(2 * SEEDS);
  });

  it('clean up only after their work has ended, and lose no cleanup, wherever they are cancelled', async () => {
    const seen = new Set<string>();
    for (const seed of seeds(CANCELLED_SEEDS)) {
      const { turns } = await check(seed);
      for (let turn = 0; turn < turns; turn++) {
        const { outcomes } = await check(seed, turn).catch((error) => {
          throw Object.assign(error, {
            message: `turn ${turn}: ${error.message}`,
          });
        });
        for (const outcome of outcomes) seen.add(outcome);
      }
    }
    if (hasTypicalSeeds) expect([...seen]).to.have.members(['notStarted', 'failed', 'succeeded', 'unknown']);
  });
});
