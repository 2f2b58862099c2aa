import { deepStrictEqual } from 'node:assert';
import { expect } from 'chai';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Distance } from '../acceptance-machines.ts';
import { describeModes, MACHINES, type Machines, MODES } from '../harness.ts';

/**
 * Imports the class dynamically. When tests run from source, a static import would be a different copy of the
 * module from the one that the system loads.
 */
const loadMoney = async () => ((await import(MACHINES.href)) as Machines).Money;

function awkwardValues(): Record<string, unknown> {
  const shared = { count: 1 };
  const cycle: Record<string, unknown> = {};
  cycle.self = cycle;
  return {
    buffer: Buffer.from('00ff', 'hex'),
    bytes: Uint8Array.of(0, 255),
    map: new Map([[{ key: 1 }, new Set([1n << 70n])]]),
    date: new Date(-1),
    numbers: [-0, Number.NaN, Number.NEGATIVE_INFINITY, 2 ** 53],
    missing: undefined,
    loneSurrogate: 'cut \ud83d',
    protoKey: JSON.parse('{ "__proto__": { "admin": true } }'),
    toJSONField: { toJSON: 'only data' },
    manyFields: Object.fromEntries(Array.from({ length: 300 }, (_, n) => [`f${n}`, n])),
    pair: [shared, shared],
    cycle,
  };
}

describeModes(
  'values in actors',
  [...MODES, 'postgres'],
  { idleMs: 10, hasElections: true },
  ({ mode, harness }) => {
    const start = (id: string) => harness().system.start('vault', { id });

    const interruptions: Record<string, () => Promise<void>> = {
      'while the actor is in memory': async () => {},
      ...(mode !== 'in-memory' && {
        async 'after an eviction'() {
          await harness().allEvicted();
        },
        'after a crash': () => harness().crashAndRestart(),
      }),
    };

    for (const [when, interrupt] of Object.entries(interruptions))
      describe(when, () => {
        const vault = (name: string) => harness().system.get('vault', `${name} ${when}`);

        before(async () => {
          const Money = await loadMoney();
          await Promise.all(['plain', 'buffer', 'money', 'error'].map((name) => start(`${name} ${when}`)));
          await Promise.all([
            vault('plain').ask({ type: 'put', values: awkwardValues() }, PATIENT),
            vault('buffer').ask({ type: 'make', kind: 'buffer', name: 'token' }, PATIENT),
            vault('money').ask({ type: 'put', values: { sent: new Money(100) } }, PATIENT),
            vault('money').ask({ type: 'make', kind: 'money', name: 'made' }, PATIENT),
            vault('error').ask({ type: 'make', kind: 'validationError', name: 'error' }, PATIENT),
          ]);
          await interrupt();
        });

        it('preserves binaries, collections, special numbers, unusual keys and shared references', async () => {
          const { values } = (await vault('plain').ask({ type: 'put', values: {} }, PATIENT)).context;
          deepStrictEqual(values, awkwardValues());
          const [first, second] = values.pair as object[];
          expect(first).to.equal(second);
        });

        it("restores a Buffer in the machine's context as a Buffer", async () => {
          expect((await vault('buffer').ask({ type: 'use' }, PATIENT)).context.text).to.equal('c0ffee');
        });

        it('preserves a class that has a codec in events, contexts and snapshots', async () => {
          const { text, values } = (await vault('money').ask({ type: 'use' }, PATIENT)).context;
          expect(text).to.equal('100 cents, 250 cents');
          expect(values.made)
            .to.be.instanceOf(await loadMoney())
            .with.property('cents', 250);
        });

        it('preserves an Error whose `errors` is not an array', async () => {
          const { error } = (await vault('error').ask({ type: 'put', values: {} }, PATIENT)).context.values;
          expect(error).to.be.instanceOf(Error).with.property('message', 'invalid user');
          expect(error).to.have.deep.property('errors', { email: { kind: 'required' } });
        });
      });

    it('rejects an event that contains a symbol with SYNOD_DATA_LOSS', async () => {
      const vault = await start('symbol in an event');
      expect(await codeOf(vault.send({ type: 'put', values: { id: Symbol('id') } }))).to.equal(
        'SYNOD_DATA_LOSS',
      );
      expect((await vault.getSnapshot()).context.values).to.deep.equal({});
    });

    if (mode === 'in-memory') return;

    it('fails an actor with SYNOD_DATA_LOSS and the path if its context contains a symbol', async () => {
      const vault = await start('symbol');
      await rejectionOf(vault.ask({ type: 'make', kind: 'symbol', name: 'secret' }));
      await until(() => harness().failuresOf('symbol').length > 0);
      const { error } = harness().failuresOf('symbol')[0]!;
      expect(error.code).to.equal('SYNOD_DATA_LOSS');
      expect(error.message).to.include('context.values.secret');
    });
  },
);

describeModes('values that cannot be stored', ['in-memory', 'durable'], {}, ({ harness }) => {
  const start = (id: string) => harness().system.start('vault', { id });

  it('rejects a call whose event or input would lose a value, and names the path', async () => {
    const vault = await start('caller');
    const error = await rejectionOf(vault.send({ type: 'put', values: { distance: new Distance() } }));
    expect(error.code).to.equal('SYNOD_DATA_LOSS');
    expect(error.message).to.include('values.distance');
    const input = { delayMs: 1, callback: () => {} };
    expect(await codeOf(harness().system.start('timer', { id: 'input', input }))).to.equal('SYNOD_DATA_LOSS');
    expect((await vault.getSnapshot()).context.values).to.deep.equal({});
  });

  for (const kind of ['function', 'instance'] as const)
    it(`fails an actor whose context would lose a value: ${kind}`, async () => {
      await rejectionOf((await start(kind)).ask({ type: 'make', kind, name: 'lost' }));
      await until(() => harness().failuresOf(kind).length > 0);
      const { error } = harness().failuresOf(kind)[0]!;
      expect(error.code).to.equal('SYNOD_DATA_LOSS');
      expect(error.message).to.include('context.values.lost');
    });

  it('accepts a class that has a codec', async () => {
    const Money = await loadMoney();
    const vault = await start('codec');
    await vault.send({ type: 'put', values: { price: new Money(7) } });
    expect((await vault.ask({ type: 'use' })).context.text).to.equal('7 cents');
  });
});
