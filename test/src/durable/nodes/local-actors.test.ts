import { expect } from 'chai';
import { createActor, createMachine, sendTo, setup } from 'xstate';
import { actorOf, referenceOf, watch } from '../../../../src/durable/logic/index.ts';
import { bank, customer, starter } from './addressing-machines.ts';

/** Runs a bank under the `systemId` that `actorOf(self, 'bank', 'b')` addresses. */
function startTown() {
  const town = setup({ actors: { bank, customer, starter } }).createMachine({
    invoke: [
      { src: 'bank', systemId: 'bank/b' },
      { src: 'customer', systemId: 'customer' },
      { src: 'starter', systemId: 'starter' },
    ],
  });
  const { system } = createActor(town).start();
  return { bank: system.get('bank/b'), customer: system.get('customer'), starter: system.get('starter') };
}

describe('synod/actor under plain createActor', () => {
  it('sends to the actor with the systemId MACHINE/ID, and drops events for other actors', () => {
    const town = startTown();
    for (const id of ['b', 'missing']) for (const type of ['greet', 'start']) town.starter.send({ type, id });
    expect(town.bank.getSnapshot().context.log).to.deep.equal(['hello', 'after']);
    expect(town.starter.getSnapshot().status).to.equal('active');
  });

  it('settles requests and outputs', () => {
    const town = startTown();
    town.customer.send({ type: 'request', id: 'missing', event: { type: 'echo' } });
    town.customer.send({ type: 'request', id: 'b', event: { type: 'hold', value: 'late' } });
    town.customer.send({ type: 'request', id: 'b', event: { type: 'echo', value: 1 } });
    town.customer.send({ type: 'await', id: 'b' });
    town.bank.send({ type: 'release' });
    town.bank.send({ type: 'close' });
    expect(town.customer.getSnapshot().context.results).to.deep.equal([
      'SYNOD_NO_SUCH_ACTOR',
      1,
      ['late', 1],
    ]);
  });

  it('watches a local actor, ignores a missing one, and addresses the root with referenceOf', () => {
    const machine = createMachine({
      invoke: { id: 'child', src: bank, systemId: 'bank/b' },
      initial: 'watching',
      states: {
        watching: {
          entry: ({ self }) => {
            for (const id of ['b', 'missing']) watch(self, actorOf(self, 'bank', id));
          },
          on: {
            close: { actions: sendTo('child', { type: 'close' }) },
            'xstate.done.actor.bank/b': { actions: ({ self }) => referenceOf(self).send({ type: 'closed' }) },
            closed: 'done',
          },
        },
        done: {},
      },
    });
    const actor = createActor(machine).start();
    actor.send({ type: 'close' });
    expect(actor.getSnapshot().value).to.equal('done');
  });
});
