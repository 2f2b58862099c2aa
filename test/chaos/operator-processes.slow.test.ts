import { seededRandom } from '../../actors/core/world.ts';
import { inLongRuns, isLong } from '../long.ts';
import { Operator } from './support/operator/operator.ts';
import { ProcessSite } from './support/operator/process-site.ts';

describe('an operator who makes random mistakes with real processes', () => {
  for (const protocol of ['raft', ...inLongRuns('paxos')] as const)
    for (const seed of [1, ...inLongRuns(2, 3, 4)])
      it(`never loses a ${protocol} write without an error that names the cause, with seed ${seed}`, async () => {
        await using site = new ProcessSite(protocol);
        await new Operator(site, seededRandom(seed)).run(isLong ? 3 : 1);
      });
});
