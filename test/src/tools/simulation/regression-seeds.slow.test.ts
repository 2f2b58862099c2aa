import { SIMULATED_PROTOCOLS } from '../../../../src/protocols/index.ts';
import type { SimulatedProtocolName } from '../../../../src/tools/built-in-protocols.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { inspectCommandFor } from '../../../../src/tools/simulation/swarm/commands.ts';

/** Fixed bugs, each with the seed that exposed it. */
const REGRESSIONS: readonly (readonly [protocol: SimulatedProtocolName, seed: number, what: string])[] = [
  ['2pc', 48, 'a follower counted as idle while its store had yet to mark journal records as written'],
  [
    '2pc',
    6869,
    'a joining node received no state because its source missed that all earlier groups had ended',
  ],
  [
    'raft',
    4274,
    'a removed node that kept running without its state counted as a member that had lost state',
  ],
  ['raft', 500684, 'a leader gave out a member id again after an uncommitted configuration had dropped it'],
  ['raft', 700402, 'the idle check began before the nodes had noticed the last cut links'],
  ['raft', 700215, 'a simulated store write had so many parts that a repair seemed to hang'],
  ['eventual', 700468, 'a short timeout dropped a neighbour whose hello was slightly late'],
  ['eventual', 275, 'a route was checked before all servers knew that a link was up again'],
  ['paxos-commit', 700077, 'a new client never left a first node that was down'],
  ['paxos-commit', 800901, 'the surveys of a deposed leader kept its successor from handing over'],
  ['paxos-commit', 800512, 'the check of a bare majority wrote a key that a group had locked'],
  ['paxos-commit', 900759, 'an isolated leader kept aborting the transactions of its clients'],
  ['paxos-commit', 900778, 'the outage that a check caused counted against the time limit of all checks'],
  ['paxos', 500148, 'a restarted replica took the reply to an earlier probe for a lost request'],
  ['paxos-commit', 324, 'the cluster never settled after a follower missed the last mark'],
  [
    'paxos-commit',
    2806,
    'a decision counted although only one node knew it, and lost it with an unflushed acceptance',
  ],
  ['eventual', 7639, 'a deleted and collected key came back from a server that had lost only its journal'],
  [
    'eventual',
    30186,
    'a server ignored its store after crashing before its journal recorded that the store existed',
  ],
  [
    'eventual',
    5570,
    'a server that was bootstrapped alone and lost its journal did not know that it had peers',
  ],
  [
    'eventual',
    3998,
    'a server that lost its journal and then its store did not know that it had had a store',
  ],
  [
    'eventual',
    302667,
    'a server that had lost its state treated a newer member named by a session as unknown',
  ],
  [
    'eventual',
    304958,
    'a server that had lost its state treated a newer member named by a waiting read as unknown',
  ],
  ['eventual', 400128, 'a server whose journal still held all writes was treated as having lost its store'],
  [
    'paxos',
    60001264,
    'a node was crashed before its recovery was on disk, after another node had lost its files',
  ],
  ['paxos-commit', 9652, 'an acceptor was expected to release slots that no leader had used'],
  ['raft', 73001276, 'a log stayed full of entries that the store already held from before a crash'],
];

describe('regression seeds', () => {
  for (const [protocol, seed, bug] of REGRESSIONS)
    it(`no longer reproduces: ${bug} (${protocol}, seed ${seed})`, async () => {
      // These seeds exposed their bugs in runs that started without faults.
      const simulated = { ...SIMULATED_PROTOCOLS[protocol], faultsAtStart: [] };
      await experiment({ protocol: simulated, seed }).catch((error: unknown) => {
        throw new Error(`to inspect: ${inspectCommandFor({ protocol }, seed)}`, { cause: error });
      });
    });
});
