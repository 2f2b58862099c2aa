/* The oracle of these tests is XState's `createActor`, which shares no code with a node. */
import assert from 'node:assert/strict';
import { expect } from 'chai';
import { send, spawn } from 'synod/runtime';
import { type ClusterState, experiment } from 'synod/simulation';
import { assign, createActor, createMachine } from 'xstate';
import { derivedRandom } from '../../../../../actors/hosts/simulated/seed.ts';
import { seeds } from '../../../../seeds.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { does } from './classics.ts';
import { protocolOf } from './given-program.ts';
import { every, expectLoop, explore, go, ok } from './verdicts.ts';

const TYPES = ['a', 'b', 'c'];

/** A machine with nested, transient and final states, whose context records its path. */
function generatedRole(seed: number, entered = new Set<string>()) {
  const random = derivedRandom(seed, 'role');
  const note = (path: string) =>
    assign(({ context }: Any) => entered.add(path) && { trail: `${context.trail} ${path}`.slice(-12) });
  const level = (prefix: string): Any => {
    const states = [0, 1, 2, 3].map((index) => {
      const entry = note(`${prefix}s${index}`);
      const later = `s${random.integer(Math.min(index + 1, 3), 3)}`;
      if (index === 3 || (index === 2 && random.next() < 0.3)) return { entry, type: 'final' };
      if (random.next() < 0.15) return { entry, always: later };
      const on = Object.fromEntries(
        TYPES.filter(() => random.next() < 0.7).map((type) => [type, `s${random.integer(0, 3)}`]),
      );
      return {
        entry,
        on,
        ...(prefix === '' && random.next() < 0.3 && { ...level(`s${index}.`), onDone: later }),
      };
    });
    return { initial: 's0', states: Object.fromEntries(states.map((state, index) => [`s${index}`, state])) };
  };
  return createMachine({ context: { trail: '' }, ...level('') });
}

function snapshotAfter(machine: Any, types: readonly string[]): Any {
  const actor = createActor(machine).start();
  for (const type of types) if (actor.getSnapshot().status === 'active') actor.send({ type });
  return actor.getSnapshot();
}

/** The role runs once from `start` and once spawned. A peer passes events on to both. */
function hosting(subject: Any, config: object, changes: object) {
  const peer = createMachine({
    context: () => ({ types: [] }),
    entry: () => spawn('subject', 'child', {}),
    ...config,
  });
  const start = ['subject', 'peer'].map((role) => ({ role, input: {} }));
  return protocolOf(() => ({ roles: { peer, subject }, start }), {
    sizes: [1],
    keepsDone: ['subject'],
    ...changes,
  });
}

const toSubjects = (type: string) => ['0/subject', '0/subject/child'].map((to: Any) => send(to, { type }));

describe('a generated role', () => {
  it('looks to the properties of both tools as it does under createActor', async () => {
    const statuses = new Set<string>();
    for (const seed of seeds(25, 500)) {
      const entered = new Set<string>();
      const plain = generatedRole(seed, entered);
      const pass = does((self, event) => [self.types.push(event.pass), ...toSubjects(event.pass), ok(event)]);
      const protocol = hosting(
        generatedRole(seed),
        { on: { go: pass } },
        {
          faults: ['crash', 'duplication', 'reordering'],
          operations: TYPES.map((pass) => ({ ...go(), message: { type: 'go', pass } })),
          workload: ({ request, random }: Any) =>
            request('0/peer', { type: 'go', pass: TYPES[random.integer(0, 2)] }),
          invariants: {
            same({ actors }: ClusterState) {
              for (const peer of actors<Any>('peer')) {
                const { value, context, status } = snapshotAfter(plain, peer.context.types);
                statuses.add(status);
                assert.deepEqual(
                  actors('subject').map((actor) => [actor.value, actor.context]),
                  Array(2).fill([value, context]),
                );
              }
            },
          },
        },
      );
      const { found, neverEntered } = await explore(protocol, { surprises: 1 });
      expect(found?.story).to.equal(undefined);
      const all = Object.values(plain.states)
        .flatMap((state) => [state, ...Object.values(state.states)])
        .map(({ path }) => path.join('.'));
      expect(neverEntered.subject ?? []).to.have.members(all.filter((path) => !entered.has(path)));
      await experiment({ protocol, seed, faultPhaseMs: 100 });
    }
    expect([...statuses]).to.have.members(['active', 'done']);
  });

  it('fails to finish exactly if it does under createActor, and then on a loop that repeats', async () => {
    const verdicts = new Set<boolean>();
    for (const seed of seeds(40, 1000)) {
      const machine = generatedRole(seed);
      const finishes = snapshotAfter(machine, Array(30).fill(['a', 'b']).flat()).status === 'done';
      const protocol = hosting(
        machine,
        every(
          10,
          does(() => ['a', 'b'].flatMap(toSubjects)),
        ),
        {
          operations: [],
          eventually: {
            done: ({ actors }: ClusterState) =>
              actors('subject').every(({ value }) => machine.states[String(value)]?.type === 'final'),
          },
        },
      );
      const result = await explore(protocol, { timers: 1 });
      expect(result.found === undefined).to.equal(finishes);
      if (!finishes) await expectLoop(protocol, result, ['subject']);
      verdicts.add(finishes);
    }
    expect(verdicts.size).to.equal(2);
  });
});
