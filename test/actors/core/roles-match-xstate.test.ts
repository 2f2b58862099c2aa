import { expect } from 'chai';
import { createMachine } from 'xstate';
import { seededRandom } from '../../../actors/core/world.ts';
import { RoleUnsupportedError } from '../../../actors/support/errors.ts';
import fc from '../../fast-check.ts';
import { isLong } from '../../long.ts';
import { seeds } from '../../seeds.ts';
import { randomStates, specimenOf } from '../../src/durable/nodes/random-machines.ts';
import { type Specimen, takeNotes, WAITS_MS } from '../../src/durable/nodes/side-by-side.ts';
import { SPECIMENS } from '../../src/durable/nodes/specimens/index.ts';
import { asActor, asRole, noteLog, type Subject } from './lone-role.ts';
import { ROLE_SPECIMENS } from './role-specimens.ts';

const STEPS = 16;
const SEEDS = isLong ? 50 : 4;

/** Returns the state and the recorded calls after each random event or pause. */
function historyOf(start: () => Subject, { events, waitsMs = WAITS_MS }: Specimen, seed: number): unknown[] {
  const random = seededRandom(seed);
  const { log } = console;
  console.log = noteLog;
  try {
    takeNotes();
    const subject = start();
    return Array.from({ length: STEPS }, (_, step) => {
      if (step % 2 === 0) subject.pass(waitsMs[random.integer(0, waitsMs.length - 1)]!);
      else subject.send(events[random.integer(0, events.length - 1)]!);
      subject.pass(0);
      return { state: subject.state(), calls: takeNotes() };
    });
  } finally {
    console.log = log;
  }
}

/** Returns false if the node rejects the role. Otherwise asserts that the role behaves as the actor does. */
function compare(specimen: Specimen, seed: number): boolean {
  const { machine, input } = specimen;
  let role: ReturnType<typeof asRole> | undefined;
  let actual: unknown[];
  try {
    // Inspection turns off the interpreter's fast path.
    actual = historyOf(() => (role = asRole(machine, input, seed % 4 === 3)), specimen, seed);
  } catch (error) {
    if (error instanceof RoleUnsupportedError) return false;
    throw error;
  }
  if (role?.failures[0] instanceof RoleUnsupportedError) return false;
  expect(actual, `seed ${seed}`).to.deep.equal(historyOf(() => asActor(machine, input), specimen, seed));
  return true;
}

/** Replaces the children of a random machine with features that roles support. */
function withoutChildren<States>(states: States): States {
  const replacements: Record<string, string> = { spawn: 'raiseLater', stop: 'cancel', tell: 'say' };
  return JSON.parse(JSON.stringify(states), (key, value) => {
    if (key === 'child') return 'none';
    return key === 'kind' ? (replacements[value] ?? value) : value;
  });
}

/** Gives each custom action a name, because only named actions take the interpreter's fast path. */
function withNamedActions(specimen: Specimen): Specimen {
  const actions: Record<string, () => void> = {};
  const named = (value: unknown, key: string): unknown => {
    if (Array.isArray(value)) return value.map((item) => named(item, key));
    if (typeof value === 'object' && value !== null)
      return Object.fromEntries(Object.entries(value).map(([inner, item]) => [inner, named(item, inner)]));
    if (typeof value !== 'function' || key === 'guard' || 'resolve' in value) return value;
    const name = `action ${Object.keys(actions).length}`;
    actions[name] = value as () => void;
    return name;
  };
  return { ...specimen, machine: createMachine(named(specimen.machine.config, '') as never, { actions }) };
}

describe('roles compared with createActor', () => {
  for (const [name, specimen] of Object.entries(ROLE_SPECIMENS)) {
    it(`behave the same with ${name}`, () => {
      for (const seed of seeds(5 * SEEDS)) expect(compare(specimen, seed)).to.equal(true);
    });
  }

  it('behave the same for each specimen of the actor system, or are rejected', () => {
    let supported = 0;
    for (const [name, specimen] of Object.entries(SPECIMENS)) {
      try {
        if (Array.from({ length: SEEDS }, (_, seed) => seed).every((seed) => compare(specimen, seed)))
          supported++;
      } catch (error) {
        (error as Error).message += ` (${name})`;
        throw error;
      }
    }
    expect(supported).to.be.at.least(25);
  });

  it('behave the same for random machines', async () => {
    await fc.assert(
      fc.property(randomStates.map(withoutChildren), fc.nat(), (states, seed) =>
        compare(withNamedActions(specimenOf(states)), seed),
      ),
      { numRuns: isLong ? 1000 : 60 },
    );
  });
});
