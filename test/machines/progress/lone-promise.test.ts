import { defineVariant } from 'synod/simulation';
import { seeds } from '../../seeds.ts';
import { controlsOf } from './slow-cluster.ts';

describe('a Flexible Paxos leader whose own promise is a quorum', () => {
  it('does not reuse its ballot after a crash that follows its first proposal', async () => {
    const protocol = defineVariant({
      name: 'lone',
      of: 'paxos',
      nodes: 3,
      quorums: { phase1: 1, phase2: 3 },
    });
    for (const seed of seeds(3, 100)) {
      await using system = protocol.create({
        seed,
        nodes: ['0', '1', '2'],
        faults: {},
        world: { seed, skipIdle: false },
        markedForCrash: new Set(),
        settings: {},
        instruments: [],
      });
      const { host } = system;
      const { finish, pass } = controlsOf(host);
      await finish(system.start());
      await finish(system.work());
      // The next leader inherits undecided slots, so it proposes immediately.
      host.dropMessages({ types: ['p2b'] });
      await pass(50);

      // Node 1 leads with a slow disk, and crashes when node 2 has its first proposal.
      host.dropMessages({ types: ['canvass'], receiver: '1' });
      host.changePace('1', { flushMsMax: 40 });
      for (const other of ['1', '2']) await host.link('0', other, false);
      const endMs = host.clock.now() + 3000;
      const isProposing = () =>
        host.pendingMessages.some(
          ({ to, from, message }) => message.type === 'p2a' && from.startsWith('1/') && to === '2/acceptor',
        );
      await host.runUntil(() => isProposing() || host.clock.now() > endMs, 4000);
      await pass(1);
      await finish(system.crash('1'));

      // Node 0 does not know the ballot.
      await host.link('1', '2', false);
      await host.link('0', '1', true);
      system.restart('1').catch(() => {});
      await pass(1500);
      system.violations.throwFirst();
    }
  });
});
