import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { Processes } from '../members/processes.ts';

const CLUSTERS = [
  ['paxos', {}],
  ['2pc', {}],
  ['2pc', { coordinator: 'replicated' }],
] as const;

/** A busy machine can delay a single response, so the tight limit applies to the fastest of several. */
const FIRST_HEALTH_MS_MAX = 2000;
const FASTEST_HEALTH_MS_MAX = 250;

describe('the metrics of nodes in separate processes', () => {
  for (const [protocol, options] of CLUSTERS)
    it(`report one leader, and then its loss without delaying /health: ${[protocol, ...Object.values(options)].join(', ')}`, async () => {
      const addresses = [await freeAddress(), await freeAddress(), await freeAddress()];
      await using processes = await Processes.start(protocol, 3, {
        optionsOf: (node) => ({ ...options, listenMetrics: addresses[node] }),
      });
      const metricOf = async (node: number, name: string): Promise<number> => {
        const text = await (await fetch(`http://${addresses[node]}/metrics`)).text();
        return Number(new RegExp(`^synod_${name} (\\S+)$`, 'm').exec(text)?.[1]);
      };
      const untilMetric = async (
        name: string,
        holds: (values: number[]) => boolean,
        nodes = [0, 1, 2],
      ): Promise<number[]> => {
        for (; ; await pause(20)) {
          const values = await Promise.all(nodes.map((node) => metricOf(node, name)));
          if (holds(values)) return values;
        }
      };
      await untilMetric('serving', (values) => values.every((value) => value === 1));
      if (protocol !== '2pc') {
        await untilMetric('term', (terms) => terms.every((term) => term > 0 && term === terms[0]));
        await untilMetric('log_behind', (values) => values.every((value) => value === 0));
      }
      const leader = (
        await untilMetric('is_leader', (values) => values.toSorted().join() === '0,0,1')
      ).indexOf(1);
      const [follower, other] = [(leader + 1) % 3, (leader + 2) % 3];
      processes.signal(leader, 'SIGSTOP');
      processes.signal(other, 'SIGSTOP');
      const timeHealth = async (): Promise<number> => {
        const startMs = performance.now();
        await (await fetch(`http://${addresses[follower]}/health`)).text();
        return performance.now() - startMs;
      };
      // The follower has not noticed yet, so a request to its leader would wait until the connection times out.
      expect(await timeHealth(), 'with frozen peers').to.be.below(FIRST_HEALTH_MS_MAX);
      await untilMetric('serving', ([value]) => value === 0, [follower]);
      const timesMs = [await timeHealth(), await timeHealth(), await timeHealth()];
      expect(Math.min(...timesMs), 'without a quorum').to.be.below(FASTEST_HEALTH_MS_MAX);
      expect(await metricOf(follower, 'log_behind')).to.be.NaN;
      const health = await fetch(`http://${addresses[follower]}/health`);
      expect(health.status).to.equal(503);
      expect(await health.text()).to.contain('leader');
    });
});
