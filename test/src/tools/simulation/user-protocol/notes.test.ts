import { expect } from 'chai';
import { encode, persist, send, sendEarly, sendLazily } from 'synod/runtime';
import { type DefinedProtocol, experiment } from 'synod/simulation';
import { outcomeOf } from '../../../../../src/tools/simulation/record.ts';
import { examine } from '../../../../../src/tools/simulation/swarm/examine.ts';
import { rejectionOf } from '../../../../errors.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { define, explore, ok } from './verdicts.ts';

const respond = ({ event }: Any) => ok(event);
const doing = (action: unknown) => define({ on: { go: { actions: [action, respond] } } });
const storing = (key: Any) => doing(() => persist({ key, value: encode(1) }));
const notesOf = async (protocol: DefinedProtocol) => (await experiment({ protocol, seed: 1 })).notes?.join();

const reading = (finish: (end: Any) => void) =>
  define(
    { on: { go: { actions: respond } } },
    {
      model: 'register',
      async workload({ request, invoke }) {
        const end = invoke({ f: 'read' });
        await request('0/peer', { type: 'go' });
        finish(end);
      },
    },
  );

describe('a mistake that fails no run', () => {
  for (const [mistake, protocol, note] of [
    ['an action without an implementation', doing('savv'), /"savv" of peer does nothing/],
    ['a long key', storing(['k'.repeat(1977)]), /notes\.test.*over 1978 bytes/],
    ['an undefined part of a key', storing(['log', undefined]), /notes\.test.*neither a string/],
  ] as const)
    it(`gets a note from both tools if it is ${mistake}`, async () => {
      expect(await notesOf(protocol)).to.match(note);
      expect((await explore(protocol)).caveats.join()).to.match(note);
    });

  it('gets a note from the simulator if it is an unknown address, or a call that never ends', async () => {
    expect(await notesOf(doing(() => send('1/pear', { type: 'hello' })))).to.match(/notes\.test.*"1\/pear"/);
    expect(await notesOf(reading(() => {}))).to.include('no "read" of a run has ended');
  });

  it('is rejected if it is a result that the history would lack', async () => {
    const { code, message } = await rejectionOf(notesOf(reading((end) => end('ok', 99))));
    expect(`${code} ${message}`).to.match(/^SYNOD_BAD_PROTOCOL .*notes\.test.*\{ value \}/);
  });

  it('is not suspected in correct code', async () => {
    for (const protocol of [storing(['k'.repeat(1976)]), reading((end) => end('ok', { value: null }))])
      expect(await notesOf(protocol)).to.equal(undefined);
  });
});

describe('a collection that encoding would change', () => {
  it('is rejected in a record', () => {
    expect(() => encode({ rounds: [new Set([1])] })).to.throw('a record contains a Set');
  });

  it('is rejected in a message, whichever effect sends it', () => {
    for (const effect of [send, sendLazily, sendEarly])
      expect(() => effect('1/peer', { type: 'hello', clock: new Map([[0, 1]]) })).to.throw(
        'a message contains a Map',
      );
  });
});

describe('a history that is not linearizable', () => {
  it('has a note if its reads end without a `value`', async () => {
    const protocol = define(
      { on: { go: { actions: respond } } },
      {
        model: 'register',
        async workload({ request, invoke }) {
          invoke({ f: 'write', value: 1 })('ok');
          await request('0/peer', { type: 'go' });
          invoke({ f: 'read' })('ok', { result: 1 } as Any);
        },
      },
    );
    const { message } = await rejectionOf(experiment({ protocol, seed: 1 }));
    expect(message).to.match(/note: .*notes\.test.*"read" ends with \{ result \}/);
  });

  it('is reported at the time of its operations, instead of at the end of the run', async () => {
    const options = { protocol: reading((end) => end('ok', { value: 99 })), seed: 1 };
    const { message, lastSteps, occurredMs } = (await examine(options)).failure!;
    expect(occurredMs).to.be.within(0, 100);
    expect(message).to.include(`to ${occurredMs!.toFixed(1)} ms`);
    expect(lastSteps.at(-1)!.atMs).to.be.closeTo(occurredMs!, 1);
    expect(await outcomeOf(experiment(options))).to.include({ occurredMs });
  });
});
