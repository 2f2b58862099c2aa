import { expect } from 'chai';
import { protocol as actors } from '../../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../../src/tools/simulation/experiment.ts';
import { ACTOR_BUGS } from '../support/actor-bugs.ts';
import { DEPLOY_BUGS } from '../support/deploy-bugs.ts';
import { OPERATOR_BUGS } from '../support/operator-bugs.ts';
import { RECOVERY_BUGS } from '../support/recovery-bugs.ts';
import { RETRY_BUGS } from '../support/retry-bugs.ts';
import { firstViolation } from '../support/seek-seeds.ts';

/** These workloads run only for the bugs that select them. */
const WITHOUT = { deploys: false, operator: false, partitioned: false, chains: false, restores: false };

describe('unguided simulation of actors finds the planted bug:', () => {
  for (const bug of [...ACTOR_BUGS, ...RETRY_BUGS, ...DEPLOY_BUGS, ...OPERATOR_BUGS, ...RECOVERY_BUGS]) {
    it(bug.what, async () => {
      const run = (seed: number) =>
        experiment({ protocol: actors, seed, settings: { ...WITHOUT, ...bug.settings } });
      const { violation } = await firstViolation({ suite: 'actors', ...bug }, run);
      expect(violation.invariant, violation.message).to.be.oneOf(bug.invariants);
    });
  }
});
