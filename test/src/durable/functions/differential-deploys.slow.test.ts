import { expect } from 'chai';
import { assign, createMachine } from 'xstate';
import { type Random, seededRandom } from '../../../../actors/core/world.ts';
import { fromSteps, type StepContext, type Steps } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { isLong } from '../../../long.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import { addedStep, EDITS, edited, withDistinctNames } from './edits.ts';
import {
  EVENT_TYPES,
  hasDroppedStep,
  interpret,
  model,
  type Observation,
  type Program,
  performerOf,
  pick,
  programOf,
  removeFinalReplay,
} from './programs.ts';

const SEEDS = isLong ? 5000 : 70;
const DECLARATIONS = ['none', 'none', 'patched', 'previous', 'added'] as const;
const TURN_MS = 400;
const RUNS_MAX = 24;

const sink = createMachine({
  context: { notes: [] as { from: string; label: string }[] },
  on: { note: { actions: assign({ notes: ({ context, event }) => [...context.notes, event as never] }) } },
});

/** One actor, and what its function has done. */
class Run {
  /** One trace for each time that the function has run from its start. */
  readonly traces: Observation[][] = [];
  readonly starts: { label: string; key: string }[] = [];
  running: (() => void)[] = [];
  events = 0;
  status: 'active' | 'done' | 'stranded' = 'active';
  readonly random: Random;

  constructor(seed: number) {
    this.random = seededRandom(seed);
  }

  attempt({ label }: Observation, { idempotencyKey: key }: StepContext, isNew: boolean): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const number = this.starts.push({ label, key });
      const result = isNew ? { number, receipt: { id: number } } : { number };
      const mayFail = !label.startsWith('step new');
      this.running.push(() =>
        mayFail && this.random.next() < 0.2 ? reject(new Error(`failure ${number}`)) : resolve(result),
      );
    });
  }
}

const resultsOf = (trace: readonly Observation[]) =>
  trace.flatMap(({ label, result }) => (result && result.value !== 'lost' ? { label, result } : []));

/**
 * Starts the same run once in each turn, so that a deploy finds one at each of its waiting points. Returns how many runs
 * have continued, and how many were stranded.
 */
async function check(seed: number): Promise<{ kind: string; continued: number; stranded: number }> {
  const random = seededRandom(seed);
  const declaration = DECLARATIONS[seed % DECLARATIONS.length]!;
  const [editName, edit] =
    declaration === 'added'
      ? ['insertion', addedStep]
      : Object.entries(EDITS)[seed % Object.keys(EDITS).length]!;
  let before: Program;
  let after: Program | undefined;
  do {
    before = withDistinctNames(programOf(random));
    after = edited(before, edit, random, declaration === 'patched');
  } while (after === undefined);

  const runs = new Map<string, Run>();
  const bodyOf = (program: Program, text: string) => {
    const body = (steps: Steps) => {
      const run = runs.get(steps.self.id)!;
      run.traces.push([]);
      const perform = performerOf(steps, (call, context) => run.attempt(call, context, program === after));
      return interpret(program, perform, run.traces.at(-1)!, steps.patched);
    };
    return Object.assign(body, { toString: () => text });
  };
  const old = fromSteps(bodyOf(before, 'before'));
  const next = fromSteps(
    bodyOf(after, 'after'),
    declaration === 'previous' ? { version: '2', previous: [old] } : {},
  );
  const moduleOf = (run: typeof old) => ({ run, sink });
  const ignore = (): void => {};
  await using system = await createTestSystem({
    machines: moduleOf(old),
    seed,
    idleMs: 2 * TURN_MS,
    realWaitMs: 0,
    onDeadLetter: ignore,
    onActorFailed: ignore,
    onWarning: ignore,
  });
  const notes = await system.start('sink', { id: '1' });
  const active = () => [...runs].filter(([, { status }]) => status === 'active');
  const describe = (id: string) => system.get('run', id).describe();
  const update = async (): Promise<void> => {
    for (const [id, run] of active()) {
      const { status, isStranded, error, output } = await describe(id);
      removeFinalReplay(run.traces, output);
      if (error !== undefined && !hasDroppedStep(error, run.traces.at(-1)!, run.starts)) throw error;
      run.status = isStranded ? 'stranded' : error === undefined ? (status as Run['status']) : 'done';
    }
  };
  const takeTurn = async (): Promise<void> => {
    for (const [id, run] of active()) {
      const { running } = run;
      if (running.length > 0 && run.random.next() < 0.7)
        running.splice(run.random.integer(0, running.length - 1), 1)[0]!();
      else
        await system
          .get('run', id)
          .send({ type: pick(run.random, EVENT_TYPES), number: run.events++ })
          .catch((error) => expect(error.code).to.be.oneOf(['SYNOD_ACTOR_ENDED', 'SYNOD_ACTOR_UNREADABLE']));
    }
    await system.advance(TURN_MS);
    await update();
  };
  const restart = async (how: () => Promise<unknown>): Promise<void> => {
    for (const run of runs.values()) run.running = [];
    await how();
    await system.advance(0);
    await update();
  };
  const finish = async (): Promise<void> => {
    for (let turn = 0; active().length > 0; turn++) {
      expect(turn, 'turns').to.be.below(1000);
      if (random.next() < 0.1) await restart(() => system.crash());
      await takeTurn();
    }
  };

  while (runs.size < RUNS_MAX && runs.get('0')?.status !== 'done') {
    await takeTurn();
    const id = String(runs.size);
    runs.set(id, new Run(seed));
    await system.start('run', { id });
    await system.advance(0);
    await update();
  }
  const waiting = [];
  for (const [id, run] of active()) {
    const stored = (await describe(id)).steps!.map(
      ({ kind, name, number = 1 }) => `${kind} ${name} ${number}`,
    );
    waiting.push({
      id,
      run,
      stored,
      past: run.traces.at(-1)!,
      loads: run.traces.length,
      starts: run.starts.length,
    });
  }
  await restart(() => system.deploy({ machines: moduleOf(next) }));
  await finish();
  const stranded = waiting.filter(({ run }) => run.status === 'stranded');
  if (declaration === 'patched' || declaration === 'previous')
    expect(
      stranded.map(({ id }) => id),
      'stranded runs',
    ).to.deep.equal([]);

  for (const { id, run, stored, past, loads } of waiting.filter(({ run }) => run.status === 'done')) {
    const last = run.traces.at(-1)!;
    for (const trace of run.traces.slice(loads))
      expect(last.slice(0, trace.length), `the replays of run ${id}`).to.deep.equal(trace);
    const [earlier, later] = [resultsOf(past), resultsOf(last)];
    const endsOnAdded = declaration === 'added' && later.at(-1)?.label.includes(' new ');
    if (!endsOnAdded)
      expect(
        last.map(({ label }) => label),
        `the calls of run ${id}`,
      ).to.include.members(stored);
    for (const { label, result } of earlier)
      expect(
        later.find((other) => other.label === label)?.result ?? result,
        `${label} of run ${id}`,
      ).to.deep.equal(result);
    if (declaration === 'patched' || declaration === 'previous')
      expect(later.slice(0, earlier.length), `the results of run ${id}`).to.deep.equal(earlier);
    if (declaration === 'previous') expect(last).to.deep.equal((await model(before, last)).trace);
  }

  if (declaration === 'none' && stranded.length > 0) {
    for (const { id, run, starts } of stranded) {
      expect(run.starts.slice(starts), `the attempts of the stranded run ${id}`).to.deep.equal([]);
      run.status = 'active';
    }
    await restart(() => system.deploy({ machines: moduleOf(old) }));
    await finish();
    for (const { id, run } of stranded) {
      expect(run.status, `run ${id} after the rollback`).to.equal('done');
      expect(run.traces.at(-1)).to.deep.equal((await model(before, run.traces.at(-1)!)).trace);
    }
  }

  const sent = (await notes.getSnapshot()).context.notes;
  for (const [id, { starts }] of runs) {
    const effects = [
      ...new Map(starts.map(({ label, key }) => [key, label])).values(),
      ...sent.filter(({ from }) => from === id).map(({ label }) => label),
    ];
    expect(effects, `the effects of run ${id}`).to.deep.equal([...new Set(effects)]);
  }
  return {
    kind: `${declaration} ${editName}`,
    continued: waiting.length - stranded.length,
    stranded: stranded.length,
  };
}

describe('generated edits of durable functions', () => {
  it('repeat and bypass no effect, and strand no run under `patched` or `previous`', async () => {
    const totals: Record<string, { continued: number; stranded: number }> = {};
    for (const seed of seeds(SEEDS)) {
      const { kind, continued, stranded } = await check(seed);
      totals[kind] ??= { continued: 0, stranded: 0 };
      totals[kind].continued += continued;
      totals[kind].stranded += stranded;
    }
    if (isLong) console.log(totals);
    if (!hasTypicalSeeds) return;
    const undeclared = Object.entries(totals).flatMap(([kind, counts]) =>
      kind.startsWith('none') ? counts : [],
    );
    for (const outcome of ['continued', 'stranded'] as const)
      expect(
        undeclared.filter((counts) => counts[outcome] > 0).length,
        `kinds of edit with ${outcome} runs`,
      ).to.be.above(3);
  });
});
