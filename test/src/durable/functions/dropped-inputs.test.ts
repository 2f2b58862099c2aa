import { expect } from 'chai';
import { assign, createMachine, forwardTo } from 'xstate';
import { seededRandom } from '../../../../actors/core/world.ts';
import { fromSteps, type Steps } from '../../../../src/durable/logic/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { seeds } from '../../../seeds.ts';
import { type Any, type Body, never, started } from './harness.ts';
import { pick } from './programs.ts';

const SUPERVISED = { supervision: { restartsMax: 100, backOffMs: 10 } };

/** A state with an instance cannot be stored, which fails a macrostep after its steps have started. */
class Card {
  readonly #number = 1;
  get number(): number {
    return this.#number;
  }
}

/** Records the keys with which each payer is charged. */
class Charges {
  readonly #keys = new Map<string, Set<string>>();
  attempts = 0;

  run({ step }: Steps, payer: string): Promise<void> {
    return step('charge', ({ idempotencyKey }) => {
      this.attempts += 1;
      this.#keys.set(payer, (this.#keys.get(payer) ?? new Set<string>()).add(idempotencyKey));
    });
  }

  /** Asserts that exactly these payers were charged, each with one key of its own. */
  expectOneKeyEach(payers: readonly string[]): void {
    const counts = Object.fromEntries([...this.#keys].map(([payer, keys]) => [payer, keys.size]));
    expect(counts, 'keys of each payer').to.deep.equal(Object.fromEntries(payers.map((payer) => [payer, 1])));
    const distinct = new Set(this.#keys.values().flatMap((keys) => [...keys]));
    expect(distinct.size, 'distinct keys').to.equal(payers.length);
  }
}

/** Starts a function that charges the payer of each event. A test edits its code through the returned sets. */
async function till(options: object = {}) {
  const charges = new Charges();
  const [broken, ignored, screened] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const run = await started(async (steps) => {
    for (;;) {
      const { payer } = await steps.receive('payment', { type: 'pay' });
      if (screened.has(payer)) await steps.step('screen', () => {});
      if (ignored.has(payer)) continue;
      steps.setState(broken.has(payer) ? new Card() : null);
      await charges.run(steps, payer);
    }
  }, options);
  /** Queues the events together, so that the function receives all but the first after the result of a step. */
  const pay = async (...payers: string[]): Promise<void> => {
    await run.actor.pause();
    for (const payer of payers) await run.actor.send({ type: 'pay', payer });
    await run.actor.resume();
    await run.system.advance(100);
  };
  return { ...run, charges, broken, ignored, screened, pay };
}

describe('the idempotency keys of the steps that a failed macrostep has started', () => {
  it('stay with their events through any sequence of skips, retries, restarts, fixes and crashes', async () => {
    for (const seed of seeds(15, 500)) {
      const random = seededRandom(seed);
      const isSupervised = random.next() < 0.3;
      const { system, actor, charges, broken, ignored, screened, pay } = await till(
        isSupervised ? SUPERVISED : {},
      );
      const maybeCrash = async (): Promise<void> => {
        if (random.next() < 0.3) await system.crash();
      };
      const payers = ['a', 'b', 'c', 'd', 'e', 'f'];
      for (const payer of payers) {
        const remedy = pick(random, ['none', 'skip', 'repair', 'screen', 'ignore']);
        if (remedy !== 'none') broken.add(payer);
        await pay(payer);
        await maybeCrash();
        if (remedy === 'none' || isSupervised) continue;
        if (remedy !== 'skip') broken.delete(payer);
        if (remedy === 'screen') screened.add(payer);
        if (remedy === 'ignore') ignored.add(payer);
        await actor.retry({ skip: remedy === 'skip' });
        await system.advance(100);
        await maybeCrash();
      }
      charges.expectOneKeyEach(payers);
      await system.close();
    }
  });

  it('are not used for a waiting event, if a fix ignores the one that has failed', async () => {
    const { system, actor, charges, broken, ignored, pay } = await till();
    broken.add('alice');
    await pay('first', 'alice', 'bob');
    ignored.add('alice');
    await actor.retry();
    await system.advance(100);
    charges.expectOneKeyEach(['first', 'alice', 'bob']);
  });

  for (const fix of ['none', 'repair', 'ignore'])
    it(`stay with a waiting event, if a skip drops only the result before it (fix: ${fix})`, async () => {
      const { system, actor, charges, broken, ignored, pay } = await till();
      await system.crash();
      broken.add('alice');
      await pay('first', 'alice', 'bob');
      if (fix === 'none') await rejectionOf(actor.retry({ skip: true }));
      if (fix === 'ignore') ignored.add('alice');
      else broken.clear();
      await actor.retry({ skip: true });
      await system.advance(100);
      charges.expectOneKeyEach(['first', 'alice', 'bob']);
    });

  it('are not used for the next result after one has been skipped', async () => {
    const charges = new Charges();
    const payers = ['alice', 'bob'];
    const { system, actor } = await started(async (steps) => {
      let payer: string | undefined;
      while (payer === undefined) payer = await steps.step('find', () => payers.shift());
      if (payer === 'alice') steps.setState(new Card());
      await charges.run(steps, payer);
    });
    await actor.retry({ skip: true });
    await system.advance(100);
    charges.expectOneKeyEach(['alice', 'bob']);
  });

  it('stay if a fix inserts a step between two events that the macrostep had received', async () => {
    const { system, actor, charges, broken, ignored, screened, pay } = await till();
    ignored.add('alice');
    broken.add('bob');
    await pay('first', 'alice', 'bob');
    broken.clear();
    screened.add('alice');
    await actor.retry();
    await system.advance(100);
    charges.expectOneKeyEach(['first', 'bob']);
    expect(charges.attempts).to.equal(3);
  });

  it('are not used again after a skip in the statechart that has forwarded the event', async () => {
    const charges = new Charges();
    const child = fromSteps(async (steps: Steps<void, Any>) =>
      charges.run(steps as Any, (await steps.receive('payment', { type: 'pay' })).payer),
    );
    const parent = createMachine({
      invoke: { id: 'child', src: child },
      context: { card: null as Card | null },
      on: {
        pay: {
          actions: [
            forwardTo('child'),
            assign({ card: ({ event }) => (event.payer === 'alice' ? new Card() : null) }),
          ],
        },
      },
    });
    const { system } = await started(never, { machines: { parent } });
    const actor = await system.start('parent', { id: '1' });
    await actor.send({ type: 'pay', payer: 'alice' });
    await system.advance(100);
    await actor.retry({ skip: true });
    await actor.send({ type: 'pay', payer: 'bob' });
    await system.advance(100);
    charges.expectOneKeyEach(['alice', 'bob']);
  });

  const waits: Record<string, Body> = {
    result: ({ step }) => step('quote', () => {}),
    timer: ({ sleep }) => sleep('delay', 10),
  };
  for (const [input, wait] of Object.entries(waits))
    it(`stay if restarts repeat a ${input}, and a fix inserts a step`, async () => {
      const charges = new Charges();
      const { system, output } = await started(async (steps) => {
        await wait(steps);
        if (charges.attempts < 2) steps.setState(new Card());
        else await steps.step('screen', () => {});
        await charges.run(steps, 'alice');
      }, SUPERVISED);
      await system.advance(1000);
      await output();
      charges.expectOneKeyEach(['alice']);
      expect(charges.attempts).to.equal(3);
    });

  it('stay if a skip only starts the timer of a function again', async () => {
    const charges = new Charges();
    const { system, actor } = await started(async (steps) => {
      await steps.sleep('delay', 10);
      if (charges.attempts === 0) steps.setState(new Card());
      await charges.run(steps, 'alice');
    });
    await system.advance(100);
    await actor.retry({ skip: true });
    await system.advance(100);
    charges.expectOneKeyEach(['alice']);
    expect(charges.attempts).to.equal(2);
  });

  it('stay if a skip has failed, and a retry then repeats the input', async () => {
    const charges = new Charges();
    let edit = 'broken';
    const { system, actor } = await started(async (steps) => {
      await steps.receive(edit === 'renamed' ? 'other' : 'first', { type: 'go' });
      await steps.receive('second', { type: 'go' });
      if (edit === 'broken') steps.setState(new Card());
      await charges.run(steps, 'alice');
    });
    for (const _ of [1, 2]) await actor.send({ type: 'go' });
    await system.advance(100);
    edit = 'renamed';
    await rejectionOf(actor.retry({ skip: true }));
    edit = 'fixed';
    await actor.retry();
    await system.advance(100);
    charges.expectOneKeyEach(['alice']);
    expect(charges.attempts).to.equal(2);
  });

  it('are not used for an event that overtakes a result after a restart', async () => {
    const charges = new Charges();
    const { system, actor } = await started(async (steps) => {
      const payer = await Promise.race([
        steps.step('find', () => (charges.attempts === 0 ? 'alice' : never())),
        steps.receive('payment', { type: 'pay' }).then(() => 'bob'),
      ]);
      if (payer === 'alice') steps.setState(new Card());
      await charges.run(steps, payer);
    }, SUPERVISED);
    await system.advance(100);
    await actor.send({ type: 'pay' });
    await system.advance(100);
    charges.expectOneKeyEach(['alice', 'bob']);
  });
});
