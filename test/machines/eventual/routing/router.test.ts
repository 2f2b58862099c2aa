import { expect } from 'chai';
import type { Message } from '../../../../actors/core/address.ts';
import type { Effect } from '../../../../actors/core/effects.ts';
import type { Forward, Hello, LinkStates, PeerMessage } from '../../../../machines/eventual/messages.ts';
import { router } from '../../../../machines/eventual/routing/router.ts';
import { EVENTUAL_DEFAULTS } from '../../../../machines/eventual/settings.ts';
import { early, RoleDriver, receivers, sent } from '../../role-driver.ts';
import { warnings } from '../replica/replica-driver.ts';

const { helloMs, neighbourTimeoutMs, linkStateRefreshMs, linkStateTimeoutMs, hopsMax } = EVENTUAL_DEFAULTS;
const MEMBERS = [0, 1, 2, 3];
const PROBE: PeerMessage = { type: 'probe', sender: 0, members: MEMBERS, number: 1 };

/** Starts the router of server 0. */
function routerOfZero(settings = EVENTUAL_DEFAULTS, isWitness = false) {
  const role = new RoleDriver(router, '0/router', {
    server: 0,
    members: MEMBERS,
    settings,
    isWitness,
  });
  const from = (server: number, message: Message & Record<string, unknown>) =>
    role.receive({ sender: server, members: MEMBERS, ...message }, `${server}/router`);
  const hello = (server: number, ...receivedFrom: readonly number[]) =>
    from(server, { type: 'hello', receivedFrom });
  const says = (server: number, ...states: readonly (readonly [number, number, ...number[]])[]) =>
    from(server, { type: 'linkStates', states });
  const post = (to: readonly number[], when = 'durable') =>
    role.receive({ type: 'post', to, message: PROBE, when } as Message, '0/replica');
  return { role, from, hello, says, post };
}

/** Returns a router that knows the chain 0 - 1 - 2 - 3. */
function inChain() {
  const driver = routerOfZero();
  driver.hello(1, 0);
  driver.says(1, [1, 1, 0, 2], [2, 1, 1, 3], [3, 1, 2]);
  return driver;
}

const topologies = (effects: readonly Effect[]) =>
  sent(effects, 'topology').map(([, message]) =>
    Object.fromEntries((message as unknown as { routes: [number, number][] }).routes),
  );

describe('the link-state router', () => {
  it('relays writes only after a flush if the peers rely on its journal to detect a rollback', () => {
    const entries = { type: 'entries', sender: 2, members: MEMBERS, runs: [] };
    const relayed = (isWitness: boolean, message: object) => {
      const { hello, says, from } = routerOfZero(EVENTUAL_DEFAULTS, isWitness);
      hello(1, 0);
      says(1, [1, 1, 0]);
      const effects = from(2, { type: 'forward', to: [1], hops: 2, message });
      return [effects.map(({ effect }) => effect), early(effects).length];
    };
    expect(relayed(true, entries)).to.deep.equal([['persist', 'send'], 0]);
    expect(relayed(true, PROBE)).to.deep.equal([['send'], 1]);
    expect(relayed(false, entries)).to.deep.equal([['send'], 1]);
  });

  it('sends every member a hello that lists its recent senders, without waiting for a flush', () => {
    const { role, hello } = routerOfZero();
    expect(receivers(role.started, 'hello')).to.deep.equal(['1/router', '2/router', '3/router']);
    hello(2);
    const effects = role.pass(helloMs);
    const [, first] = sent(effects, 'hello')[0]!;
    expect((first as Hello).receivedFrom).to.deep.equal([2]);
    expect(early(effects)).to.deep.equal(['hello', 'hello', 'hello']);
  });

  it('makes a server a neighbour once hellos pass in both directions, and sends it the known link states', () => {
    const { hello, says } = routerOfZero();
    const first = hello(1);
    expect(topologies(first), 'the link is still one-way').to.deep.equal([]);
    expect(receivers(first, 'hello'), 'the first hello gets an immediate reply').to.deep.equal(['1/router']);
    expect(hello(1), 'once').to.deep.equal([]);
    const effects = hello(1, 0);
    const states = sent(effects, 'linkStates').map(
      ([to, message]) => [to, (message as LinkStates).states] as const,
    );
    expect(states[0]).to.deep.equal(['1/router', [[0, 1, 1]]]);
    expect(topologies(effects), 'no route until both ends advertise the link').to.deep.equal([]);
    expect(topologies(says(1, [1, 1, 0]))).to.deep.equal([{ 1: 1 }]);
  });

  it('drops a silent neighbour and all routes through it', () => {
    const { role, hello } = inChain();
    role.pass(neighbourTimeoutMs - helloMs);
    hello(1, 0);
    expect(topologies(role.pass(neighbourTimeoutMs - helloMs))).to.deep.equal([]);
    const effects = role.pass(helloMs);
    expect(topologies(effects)).to.deep.equal([{}]);
  });

  it('immediately drops a neighbour whose hello no longer lists this server', () => {
    const { hello } = inChain();
    expect(topologies(hello(1))).to.deep.equal([{}]);
  });

  it('floods a new link state to its other neighbours exactly once', () => {
    const { hello, says } = routerOfZero();
    hello(1, 0);
    hello(2, 0);
    const effects = says(1, [1, 4, 0], [3, 2, 2]);
    expect(receivers(effects, 'linkStates')).to.deep.equal(['2/router']);
    expect(receivers(says(2, [1, 4, 0], [3, 2, 2]), 'linkStates')).to.deep.equal([]);
    expect(early(effects)).to.include('linkStates');
  });

  it('responds to a stale link state with the newer one, and continues its own sequence from before a restart', () => {
    const { hello, says } = routerOfZero();
    hello(1, 0);
    says(1, [1, 57, 0], [2, 9, 1]);
    const [[to, message]] = sent(says(1, [1, 1], [2, 9, 1]), 'linkStates') as [readonly [string, LinkStates]];
    expect(to).to.equal('1/router');
    expect(message.states).to.deep.equal([[1, 57, 0]]);
    const own = sent(says(1, [0, 30, 1, 2]), 'linkStates').map(([, own]) => (own as LinkStates).states[0]);
    expect(own).to.deep.equal([[0, 31, 1]]);
  });

  it('refreshes its own link state periodically, and expires those that other servers do not refresh', () => {
    const { role, hello } = inChain();
    let refreshes = 0;
    let lost: unknown;
    for (let ms = 0; ms < linkStateTimeoutMs + helloMs; ms += helloMs) {
      const effects = role.pass(helloMs);
      refreshes += sent(effects, 'linkStates').length;
      lost ??= topologies(effects)[0];
      hello(1, 0);
    }
    expect(refreshes).to.be.within(3, linkStateTimeoutMs / linkStateRefreshMs + 1);
    expect(lost).to.deep.equal({});
  });

  it('keeps its routes if linkStateTimeoutMs is shorter than two hello intervals', () => {
    const { role, hello, says } = routerOfZero({
      ...EVENTUAL_DEFAULTS,
      linkStateRefreshMs: helloMs / 4,
      linkStateTimeoutMs: helloMs / 2,
    });
    hello(1, 0);
    expect(topologies(says(1, [1, 1, 0]))).to.deep.equal([{ 1: 1 }]);
    for (let sequence = 2; sequence < 10; sequence++) {
      // The neighbour refreshes with each of its hellos, and one may arrive just after the next interval has begun.
      const effects = [
        ...role.pass((1 + (sequence % 2)) * helloMs),
        ...hello(1, 0),
        ...says(1, [1, sequence, 0]),
      ];
      expect(topologies(effects)).to.deep.equal([]);
    }
  });

  it("sends a message for a neighbour directly to that neighbour's replica", () => {
    const { post } = inChain();
    for (const when of ['durable', 'early'] as const) {
      const effects = post([1], when);
      expect(effects).to.deep.equal([{ effect: 'send', to: '1/replica', message: PROBE, when }]);
    }
  });

  it('sends one copy of a message per next hop, however many destinations share that hop', () => {
    const { post } = inChain();
    const [[to, message], ...others] = sent(post([1, 2, 3])) as [readonly [string, Forward]];
    expect(others).to.deep.equal([]);
    expect(to).to.equal('1/router');
    expect(message).to.deep.include({ type: 'forward', to: [1, 2, 3], message: PROBE });
    expect(post([9]), 'no route to server 9').to.deep.equal([]);
  });

  it('delivers a forwarded message to the local replica and relays it to the other destinations', () => {
    const { from } = inChain();
    const forward = { type: 'forward', to: [0, 3], hops: 5, message: PROBE };
    const effects = from(1, forward);
    expect(sent(effects, 'probe').map(([to]) => to)).to.deep.equal(['0/replica']);
    const [[to, message]] = sent(effects, 'forward') as [readonly [string, Forward]];
    expect([to, message.to, message.hops]).to.deep.equal(['1/router', [3], 4]);
    expect(early(effects), 'already durable at its source').to.deep.equal(['forward']);
  });

  it('drops a looping message after hopsMax hops', () => {
    const { from } = inChain();
    let hops = hopsMax;
    for (let round = 0; ; round++) {
      const [passed] = sent(from(1, { type: 'forward', to: [3], hops, message: PROBE }), 'forward');
      if (passed === undefined) {
        expect(round).to.equal(hopsMax);
        return;
      }
      hops = (passed[1] as Forward).hops;
    }
  });

  it('notifies the replica when a hello lists unknown members', () => {
    const { from, role } = routerOfZero();
    const effects = from(9, { type: 'hello', receivedFrom: [], members: [...MEMBERS, 9] });
    expect(sent(effects, 'meet')).to.deep.equal([['0/replica', { type: 'meet', members: [...MEMBERS, 9] }]]);
    role.receive({ type: 'knownMembers', members: [...MEMBERS, 9] } as Message, '0/replica');
    expect(receivers(role.pass(helloMs), 'hello')).to.include('9/router');
    expect(
      sent(from(9, { type: 'hello', receivedFrom: [], members: [...MEMBERS, 9] }), 'meet'),
    ).to.deep.equal([]);
  });

  it('ignores malformed messages and messages with a forged sender', () => {
    const { from, role } = inChain();
    for (const message of [
      { type: 'hello', receivedFrom: [-1] },
      { type: 'linkStates', states: [[1, -1]] },
      { type: 'forward', to: [0], hops: 1, message: { type: 'write' } },
      { type: 'forward', to: [0], hops: 1, message: { type: 'done', sender: 1, members: [] } },
      { type: 'hello', receivedFrom: [0], sender: 3 },
    ]) {
      const effects = from(1, message);
      expect(warnings(effects), JSON.stringify(message)).to.deep.equal(['SYNOD_BAD_GOSSIP']);
      expect(effects).to.have.length(1);
    }
    expect(
      role.receive({ type: 'post', to: [1], message: PROBE, when: 'early' } as Message, '1/replica'),
    ).to.deep.equal([]);
  });
});
