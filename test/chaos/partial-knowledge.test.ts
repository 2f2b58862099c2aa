import { expect } from 'chai';
import { openKeyValueStore } from '../../src/applications/key-value-store/client.ts';
import type { Cluster } from '../../src/cluster/cluster.ts';
import type { ProtocolName } from '../../src/cluster/protocols.ts';
import { rejectionOf } from '../errors.ts';
import { SimulatedSite } from './support/operator/simulated-site.ts';

/** Long enough for every reconnection, election and repair. */
const SETTLE_MS = 10_000;

const hostOf = (node: number): string => `host${node}:7400`;

/** A simulated cluster whose initial members are the first `size` nodes. */
class Site extends SimulatedSite {
  readonly #founders: readonly number[];

  constructor(protocol: ProtocolName, size: number, seed: number) {
    super(protocol, seed);
    this.#founders = Array.from({ length: size }, (_, node) => node);
  }

  async launch(...nodes: number[]): Promise<void> {
    for (const node of nodes) {
      const list = Object.fromEntries([...this.#founders, node].map((one) => [one, hostOf(one)]));
      this.start(hostOf(node), { node: String(node), list, joins: !this.#founders.includes(node) });
    }
    await this.pause(SETTLE_MS);
  }

  /** Starts a second process for an initial member, on the host of the unused number `host`. */
  startTwin(node: number, host: number): void {
    const list = Object.fromEntries(this.#founders.map((one) => [one, hostOf(one === node ? host : one)]));
    this.start(hostOf(host), { node: String(node), list });
  }

  async halt(...nodes: number[]): Promise<void> {
    for (const node of nodes) await this.stop(hostOf(node));
  }

  async wipe(node: number): Promise<void> {
    await this.halt(node);
    this.putBack(hostOf(node), undefined);
  }

  open(): Promise<Cluster> {
    return this.connect(this.#founders.map(hostOf), SETTLE_MS, () => {});
  }

  /** Writes through a new connection, and returns the value that the key had. */
  async swap(value: string): Promise<unknown> {
    await using cluster = await this.open();
    await using client = await cluster.client();
    const store = openKeyValueStore(client);
    const previous = await store.get('key');
    await store.put('key', value);
    return previous;
  }

  /** Starts the three initial members, and leaves node 3 as a learner that is down. */
  async launchWithDeadLearner(): Promise<void> {
    await this.launch(0, 1, 2, 3);
    await this.swap('first');
    await using cluster = await this.open();
    await this.pause(1000);
    this.slowDisks.set(hostOf(3), 60_000);
    await rejectionOf(cluster.addNode({ timeoutMs: 3000 }));
    await this.halt(3);
    expect((await cluster.report(0))?.leader.members?.learners).to.deep.equal(['3']);
  }

  logOf(node: number): string {
    const reports = this.reports.filter(({ host }) => host === hostOf(node));
    return reports.map(({ code, message }) => `${code}: ${message}`).join('\n');
  }
}

function simulate(
  protocol: ProtocolName,
  size: number,
  work: (site: Site) => Promise<void>,
  seed = 1,
): Promise<void> {
  const site = new Site(protocol, size, seed);
  return site.run(() => work(site));
}

describe('a learner that is down', () => {
  it('does not keep a client from connecting to two of three voters', () =>
    simulate('raft', 3, async (site) => {
      await site.launchWithDeadLearner();
      await site.halt(0);
      await site.pause(SETTLE_MS);
      expect(await site.swap('second')).to.equal('first');
    }));

  it('does not keep a wiped voter from rejoining', () =>
    simulate('raft', 3, async (site) => {
      await site.launchWithDeadLearner();
      await site.wipe(2);
      await site.launch(2);
      expect(site.logOf(2)).to.contain('It rejoins the cluster');
      expect(await site.swap('second')).to.equal('first');
    }));
});

describe('a client that has seen the removal of nodes', () => {
  it('uses these nodes again after a restore from a copy in which they are members', () =>
    simulate('raft', 3, async (site) => {
      await site.launch(0, 1, 2);
      await site.halt(0, 1, 2);
      const copies = [0, 1].map((node) => site.copy(hostOf(node)));
      await site.launch(0, 1, 2);
      await using cluster = await site.open();
      for (const node of [0, 1]) await cluster.removeNode(node);
      await site.pause(SETTLE_MS);
      // The client stops dialing the removed nodes at its next handshake.
      await site.halt(0, 1, 2);
      await site.launch(2);
      await site.halt(2);
      for (const [node, copy] of copies.entries()) site.putBack(hostOf(node), copy);
      await site.launch(0, 1);
      await using client = await cluster.client();
      await openKeyValueStore(client).put('key', 'restored');
      expect(await site.swap('next')).to.equal('restored');
    }));
});

for (const protocol of ['raft', 'paxos'] as const)
  describe(`a wiped ${protocol} node`, () => {
    it('is stopped by the only peer that had seen it, and that peer stays a member', () =>
      simulate(protocol, 3, async (site) => {
        await site.launch(0, 1);
        await site.halt(1);
        await site.launch(2);
        await site.halt(0);
        await site.wipe(2);
        await site.launch(1, 2);
        await site.launch(0);
        expect(site.logOf(2)).to.match(/SYNOD_OLD_COPY.*was wiped.*may be lost/);
        expect([0, 1, 2].map((node) => site.logOf(node)).join()).not.to.contain('does not belong');
        await site.halt(1);
        await site.swap('written by nodes 0 and 2');
      }));

    it('is accepted after its repair by a peer that alone had seen its last run', () =>
      simulate(protocol, 5, async (site) => {
        await site.launch(0, 1, 2, 3, 4);
        await site.swap('first');
        await site.halt(0, 1, 2, 3, 4);
        await site.launch(3, 4);
        await site.halt(3);
        await site.wipe(4);
        await site.launch(0, 1, 2, 4);
        await site.halt(1, 2);
        await site.launch(3);
        expect(site.logOf(4)).not.to.contain('older copy');
        expect(await site.swap('second')).to.equal('first');
      }));

    it('rejoins if it runs from a copy that was made between two repairs', () =>
      simulate(protocol, 3, async (site) => {
        await site.launch(0, 1, 2);
        await site.wipe(2);
        await site.launch(2);
        const copy = site.copy(hostOf(2));
        await site.wipe(2);
        await site.launch(2);
        await site.halt(2);
        site.putBack(hostOf(2), copy);
        await site.launch(2);
        expect(site.logOf(2)).to.match(/SYNOD_REJOINING.*older copy/);
      }));

    it('rejoins if it runs from such a copy, although the peers that saw the first repair were repaired too', () =>
      simulate(protocol, 5, async (site) => {
        await site.launch(0, 1, 2, 3, 4);
        await site.halt(3);
        await site.wipe(4);
        await site.launch(4);
        await site.halt(4);
        const copy = site.copy(hostOf(4));
        await site.launch(3);
        for (const node of [0, 1]) {
          await site.wipe(node);
          await site.launch(node);
        }
        await site.halt(2);
        await site.wipe(4);
        await site.launch(4);
        await site.halt(4);
        site.putBack(hostOf(4), copy);
        await site.launch(4);
        expect(site.logOf(4)).to.match(/SYNOD_REJOINING.*older copy/);
      }));

    it('does not count as having data until it is repaired, so an older copy of another node stays untouched', () =>
      simulate(protocol, 3, async (site) => {
        await site.launch(0, 1, 2);
        const copy = site.copy(hostOf(1));
        await site.swap('first');
        await site.wipe(2);
        site.slowDisks.set(hostOf(2), 60_000);
        await site.launch(2);
        await site.halt(1);
        site.putBack(hostOf(1), copy);
        await site.launch(1);
        expect(site.logOf(1)).to.match(/is missing node 2 .*is not repaired yet/);
        expect(site.copy(hostOf(1)).journal.size).to.equal(copy.journal.size);
      }));
  });

describe('a peer that has missed 32 repairs of a node', () => {
  it('does not make the cluster forget the more recent ones', () =>
    simulate('raft', 5, async (site) => {
      const repair = async (times: number): Promise<void> => {
        for (let count = 0; count < times; count++) {
          await site.wipe(4);
          site.startTwin(4, 4);
          while (site.recordOf(hostOf(4)) === undefined) await site.pause(100);
          await site.pause(1000);
        }
      };
      await site.launch(0, 1, 2, 3, 4);
      await repair(12);
      await site.halt(3);
      await repair(6);
      const copy = site.copy(hostOf(4));
      await repair(26);
      await site.wipe(4);
      await site.launch(3);
      await repair(1);
      await site.halt(4);
      site.putBack(hostOf(4), copy);
      await site.launch(4);
      expect(site.logOf(4)).to.match(/SYNOD_REJOINING.*older copy/);
    }));
});

describe('a node that crashes during the bootstrap, before it has met a peer', () => {
  /** Leaves node 0 with a roster that names only itself. Returns false if the seed leads to another roster. */
  async function crashFirst(site: Site): Promise<boolean> {
    const launched = site.launch(0, 1);
    while ([0, 1].some((node) => site.recordOf(hostOf(node)) === undefined)) await site.pause(1);
    await site.halt(0);
    await launched;
    return site.recordOf(hostOf(0))!.roster.nodes[1] === undefined;
  }

  function afterCrash(work: (site: Site) => Promise<void>): () => Promise<void> {
    return async () => {
      let hasCrashed = false;
      for (let seed = 1; !hasCrashed; seed++)
        await simulate(
          'raft',
          3,
          async (site) => {
            hasCrashed = await crashFirst(site);
            if (!hasCrashed) return;
            await site.launch(2);
            await site.swap('first');
            await work(site);
          },
          seed,
        );
    };
  }

  it(
    'returns to its cluster',
    afterCrash(async (site) => {
      await site.halt(1);
      await site.launch(0);
      expect(await site.swap('second')).to.equal('first');
    }),
  );

  it(
    'does not connect its cluster with another one that has the same members',
    afterCrash(async (site) => {
      await site.halt(1, 2);
      const ofFirstCluster = site.copy(hostOf(1));
      for (const node of [1, 2]) await site.wipe(node);
      await site.launch(1, 2);
      await site.launch(0);
      expect(site.logOf(0)).to.contain('does not belong to the cluster');
      await site.halt(1);
      site.putBack(hostOf(1), ofFirstCluster);
      await site.launch(1);
      expect(site.logOf(2)).not.to.contain('SYNOD_OLD_COPY');
      expect(await site.swap('second')).to.equal('first');
    }),
  );
});

describe('two processes that rejoin as one node at the same time', () => {
  it('do not both count as that node', async () => {
    let hasRaced = false;
    for (let seed = 1; !hasRaced; seed++)
      await simulate(
        'paxos',
        3,
        async (site) => {
          await site.launch(0, 1, 2);
          await site.swap('first');
          await site.halt(1);
          await site.wipe(2);
          site.startTwin(2, 9);
          await site.launch(2);
          await site.launch(1);
          if ([2, 9].some((host) => site.recordOf(hostOf(host)) === undefined)) return;
          hasRaced = true;
          await site.halt(9);
          await site.pause(SETTLE_MS);
          await site.halt(1);
          expect(await site.swap('second')).to.equal('first');
          await site.halt(0, 2);
          site.startTwin(2, 9);
          await site.launch(1);
          await rejectionOf(site.swap('written over the first value'));
        },
        seed,
      );
  });
});
