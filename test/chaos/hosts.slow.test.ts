import { inLongRuns } from '../long.ts';
import { needs } from '../requirements.ts';
import { itSurvivesChaos } from './support/define.ts';
import { Forwarders } from './support/hosts/forwarders.ts';
import { HostSystem } from './support/hosts/host-system.ts';
import { Namespaces } from './support/hosts/namespaces.ts';

const DURATIONS_MS = { ci: 8_000, long: 60_000 };

for (const protocol of ['raft', ...inLongRuns('paxos')] as const) {
  describe(`a ${protocol} cluster on three hosts in network namespaces`, () => {
    before(async function () {
      const obstacle = await Namespaces.obstacle();
      needs(this, `network namespaces (${obstacle})`, obstacle === undefined);
    });

    itSurvivesChaos((options) => HostSystem.start(protocol, Namespaces.open, options), DURATIONS_MS);
  });
}

// The forwarders are for machines without namespaces. They inject the same faults, so they get the other protocol.
describe('a paxos cluster on three hosts behind forwarders', () => {
  itSurvivesChaos((options) => HostSystem.start('paxos', Forwarders.open, options), DURATIONS_MS);
});
