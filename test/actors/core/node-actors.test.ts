import { expect } from 'chai';
import type { Message } from '../../../actors/core/address.ts';
import { persist, persistBehind, send, sendEarly, spawn, stop } from '../../../actors/core/effects.ts';
import type { InspectionEvent } from '../../../actors/core/inspection/inspection.ts';
import { NodeActors } from '../../../actors/core/node-actors.ts';
import { RoleFailedError } from '../../../actors/support/errors.ts';
import { puppetNode, record } from './puppet-node.ts';

const types = (messages: readonly Message[]) => messages.map(({ type }) => type);

describe('NodeActors', () => {
  it('names the property that a program lacks', () => {
    const actors = new NodeActors('n', {} as never, {} as never);
    for (const [name, program] of Object.entries({ start: { roles: {} }, roles: { start: [] } }))
      expect(() => actors.load(program as never))
        .to.throw(`program().${name}: expected`)
        .with.property('code', 'SYNOD_BAD_OPTION');
  });

  describe('role failures', () => {
    it('rejects a record whose value is not bytes', () => {
      for (const value of [{ x: 1 }, 'hello', 7, null]) {
        const write = { key: ['log', 1], value: value as never };
        expect(() => persist(write)).to.throw(/\["log",1\].*encode/);
        expect(() => persistBehind(1, [write])).to.throw(/\["log",1\].*encode/);
      }
      expect(() => persist({ key: ['log', 1], value: undefined }, { clear: ['log'] })).not.to.throw();
    });

    it('fails the node with an error that names the actor and its state when a role throws', () => {
      const { receive, runTurns, failures } = puppetNode();
      receive({ type: 'wait' });
      receive({ type: 'fail' });
      runTurns();
      expect(failures).to.have.length(1);
      const [error] = failures;
      expect(error).to.be.instanceOf(RoleFailedError);
      expect(String(error))
        .to.include('n/puppet')
        .and.include('napping')
        .and.include('the invariant is broken');
      expect(error).to.have.property('code', 'SYNOD_ROLE_FAILED');
    });

    it("discards the failing turn's writes and messages, and the messages held by earlier turns", () => {
      const { turn, enqueue, receive, runTurns, sent, commits, failures, flush } = puppetNode();
      turn(record(1), send('b/x', { type: 'held' }));
      enqueue(record(2), sendEarly('b/x', { type: 'early' }), send('b/x', { type: 'later' }));
      receive({ type: 'fail' });
      runTurns();
      expect(failures).to.have.length(1);
      expect(commits).to.have.length(1);
      flush(0);
      turn(send('b/x', { type: 'again' }));
      expect([sent(), failures.length]).to.deep.equal([[], 1]);
    });

    it('names the child actor in the error when a child throws', () => {
      const { turn, receive, runTurns, failures } = puppetNode();
      turn(spawn('puppet', 'child', {}));
      receive({ type: 'fail' }, 'n/puppet/child');
      runTurns();
      expect(String(failures[0])).to.match(/n\/puppet\/child failed in state "?ready/);
    });

    it('fails the node when an actor spawns an unknown role', () => {
      const { turn, failures } = puppetNode();
      turn(spawn('nobody', 'child', {}));
      expect(String(failures[0])).to.include('no role "nobody"');
    });
  });

  describe('timers', () => {
    it('fires a timer on the injected clock when its named delay has elapsed', () => {
      const { receive, runTurns, received, pass } = puppetNode();
      receive({ type: 'wait' });
      runTurns();
      pass(49.9);
      expect(types(received)).to.deep.equal([]);
      pass(0.1);
      expect(types(received)).to.deep.equal(['rested']);
      pass(1000);
      expect(types(received)).to.deep.equal(['rested']);
    });

    it('cancels a timer when its state is exited, and restarts it on re-entry', () => {
      const { receive, runTurns, received, pass } = puppetNode();
      receive({ type: 'wait' });
      runTurns();
      pass(40);
      receive({ type: 'wake' });
      receive({ type: 'wait' });
      runTurns();
      pass(40);
      expect(types(received)).to.deep.equal([]);
      pass(10);
      expect(types(received)).to.deep.equal(['rested']);
    });

    it('processes a message before a timer that is due at the same time', () => {
      const { receive, runTurns, received, clock } = puppetNode();
      receive({ type: 'wait' });
      runTurns();
      while (clock.now() < 50) clock.step();
      receive({ type: 'wake' });
      runTurns();
      expect(types(received)).to.deep.equal([]);
    });

    it('fires a self-restarting 0 ms timer only once per turn', () => {
      const { turn, receive, runTurns, received, clock } = puppetNode();
      turn(spawn('puppet', 'clock', { delayMs: 0 }));
      receive({ type: 'tick' }, 'n/puppet/clock');
      runTurns();
      const before = received.length;
      clock.step();
      runTurns();
      expect(received).to.have.length(before + 1);
    });

    it('fires the timers of different actors in deadline order', () => {
      const { turn, receive, runTurns, received, pass } = puppetNode();
      const delays = { slow: 30, quick: 10, middle: 20 };
      for (const [key, delayMs] of Object.entries(delays)) turn(spawn('puppet', key, { delayMs }));
      for (const key of Object.keys(delays)) receive({ type: 'wait' }, `n/puppet/${key}`);
      runTurns();
      pass(15);
      expect(received).to.have.length(1);
      pass(10);
      expect(received).to.have.length(2);
      pass(10);
      expect(received).to.have.length(3);
    });

    it('aligns timers to multiples of beatMs, except timers shorter than beatMs', () => {
      const { turn, receive, runTurns, received, pass, clock } = puppetNode({}, { beatMs: 20 });
      for (const delayMs of [50, 19]) turn(spawn('puppet', String(delayMs), { delayMs }));
      pass(17);
      for (const key of ['50', '19']) receive({ type: 'wait' }, `n/puppet/${key}`);
      runTurns();
      const firedMs: number[] = [];
      for (let fired = 0; clock.nextMs !== undefined;) {
        pass(clock.nextMs - clock.now());
        for (; fired < received.length; fired++) firedMs.push(clock.now());
      }
      expect(firedMs).to.deep.equal([17 + 19, 60]);
    });

    it('does not align timers when beatMs is 0', () => {
      const { receive, runTurns, received, pass } = puppetNode({}, { beatMs: 0 });
      receive({ type: 'wait' });
      runTurns();
      pass(50);
      expect(types(received)).to.deep.equal(['rested']);
    });

    it('never fires the timers of a stopped actor', () => {
      const { turn, receive, runTurns, received, pass, clock } = puppetNode();
      turn(spawn('puppet', 'child', {}));
      receive({ type: 'wait' }, 'n/puppet/child');
      runTurns();
      turn(stop('puppet', 'child'));
      turn(spawn('puppet', 'child', {}));
      pass(1000);
      expect(types(received)).to.deep.equal([]);
      expect(clock.nextMs).to.equal(undefined);
    });
  });

  describe('child actors', () => {
    it('starts a child in the turn that spawns it, before delivering messages to it', () => {
      const { turn, sent } = puppetNode();
      turn(
        send('n/puppet/1', { type: 'do', effects: [send('b/x', { type: 'told' })] } as Message),
        spawn('puppet', '1', { first: [send('b/x', { type: 'born' })] }),
      );
      expect(sent()).to.deep.equal(['b: born told']);
    });

    it("finishes the parent's remaining actions when a child spawns its own child", () => {
      const { receive, runTurns, received, failures } = puppetNode();
      const effects = [spawn('puppet', '1', { first: [spawn('puppet', '2', {})] })];
      receive({ type: 'do and record', effects } as Message);
      receive({ type: 'hello' }, 'n/puppet/2');
      runTurns();
      expect([types(received), failures]).to.deep.equal([['do and record', 'hello'], []]);
    });

    it('never starts a child that is stopped in the macrostep that spawned it', () => {
      const { turn, sent } = puppetNode();
      turn(spawn('puppet', '1', { first: [send('b/x', { type: 'born' })] }), stop('puppet', '1'));
      expect(sent()).to.deep.equal([]);
    });

    it("sends a finished child's output to its parent and removes the child", () => {
      const { turn, receive, runTurns, received } = puppetNode();
      turn(spawn('puppet', '1', {}));
      receive({ type: 'finish', output: { chosen: 3 } } as Message, 'n/puppet/1');
      runTurns();
      expect(received).to.deep.equal([{ type: 'done', from: 'n/puppet/1', output: { chosen: 3 } }]);
      receive({ type: 'hello' }, 'n/puppet/1');
      runTurns();
      expect(received).to.have.length(1);
    });

    it('removes a stopped child without sending a done event', () => {
      const { turn, receive, runTurns, received, failures } = puppetNode();
      turn(spawn('puppet', '1', {}), spawn('puppet', '2', {}));
      turn(stop('puppet', '1'), stop('puppet', 'unknown'));
      receive({ type: 'hello' }, 'n/puppet/1');
      receive({ type: 'hi' }, 'n/puppet/2');
      runTurns();
      expect([types(received), failures]).to.deep.equal([['hi'], []]);
    });

    it('stops children together with their parent', () => {
      const { turn, receive, runTurns, received } = puppetNode();
      turn(spawn('puppet', 'parent', { first: [spawn('puppet', 'child', {})] }));
      receive({ type: 'hello' }, 'n/puppet/child');
      runTurns();
      expect(types(received)).to.deep.equal(['hello']);
      turn(stop('puppet', 'parent'));
      receive({ type: 'hello again' }, 'n/puppet/child');
      runTurns();
      expect(types(received)).to.deep.equal(['hello']);
    });

    it('fails the node when a child is spawned at an address that is in use', () => {
      const { turn, failures } = puppetNode();
      turn(spawn('puppet', '1', {}));
      turn(spawn('puppet', '1', {}));
      expect(String(failures[0])).to.include('n/puppet/1');
    });
  });

  describe('external messages', () => {
    it('drops external messages with reserved event types, with a warning', () => {
      const { receive, runTurns, received, failures, warnings } = puppetNode();
      receive({ type: 'wait' });
      runTurns();
      for (const type of ['done', 'persisted', 'xstate.after.napMs.puppet.napping', 'xstate.stop', '*']) {
        receive({ type }, 'n/puppet', 'clients/mallory');
      }
      runTurns();
      expect([types(received), failures]).to.deep.equal([[], []]);
      expect(warnings).to.have.length(5);
    });
  });

  describe('inspection', () => {
    /** Returns the inspection events that are emitted during `run`. */
    function inspected(run: (puppet: ReturnType<typeof puppetNode>) => void): InspectionEvent[] {
      const puppet = puppetNode();
      const events: InspectionEvent[] = [];
      puppet.listener.inspect = (event) => events.push(event);
      run(puppet);
      return events;
    }

    it('emits events in the format of the XState inspector', () => {
      const events = inspected(({ receive, runTurns }) => {
        receive({ type: 'wait' });
        runTurns();
      });
      for (const { rootId, actorRef } of events) {
        expect(rootId).to.equal('n');
        expect(actorRef).to.deep.equal({ sessionId: 'n/puppet', id: 'puppet', src: 'puppet', node: 'n' });
      }
      const [event, ...others] = events;
      expect(event).to.deep.include({
        type: '@xstate.event',
        sourceRef: { sessionId: 'peer/puppet' },
        event: { type: 'wait', from: 'peer/puppet' },
      });
      const microstep = others.find(({ type }) => type === '@xstate.microstep');
      expect(microstep)
        .to.have.property('_transitions')
        .that.deep.equals([{ eventType: 'wait', source: 'puppet', target: ['puppet.napping'] }]);
      const snapshot = others.at(-1);
      expect(snapshot).to.have.property('type', '@xstate.snapshot');
      expect(snapshot).to.have.property('snapshot').that.includes({ status: 'active', value: 'napping' });
    });

    it('reports spawned actors and their actions as plain data', () => {
      const events = inspected(({ turn }) => turn(spawn('puppet', '1', { first: [record(1)] })));
      const born = events.find(({ type }) => type === '@xstate.actor');
      expect(born?.actorRef).to.deep.equal({
        sessionId: 'n/puppet/1',
        id: '1',
        src: 'puppet',
        node: 'n',
        _parent: { sessionId: 'n/puppet' },
      });
      expect(
        events.flatMap((event) => (event.type === '@xstate.action' ? [event.action.type] : [])),
      ).to.include('begin');
      expect(structuredClone(events)).to.deep.equal(events);
    });

    it('lets inspection be enabled and disabled between turns', () => {
      const { turn, listener } = puppetNode();
      const events: InspectionEvent[] = [];
      listener.inspect = (event) => events.push(event);
      turn();
      expect(events.length).to.be.above(0);
      listener.inspect = undefined;
      events.length = 0;
      turn();
      expect(events).to.deep.equal([]);
    });

    it("does not read an actor's context while inspection is off", () => {
      const { turn, listener, reads } = puppetNode();
      turn();
      expect(reads()).to.equal(0);
      listener.inspect = () => {};
      turn();
      expect(reads()).to.be.above(0);
    });
  });
});
